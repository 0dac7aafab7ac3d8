/** The fields in which the user edits the entries of an ACL. */
import type { JSX } from 'preact'
import { type AclEntry, CREATOR_ONLY } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { PERMISSION_NAMES } from '../state/znode-text.ts'

/** An example of an id, by scheme. */
const SCHEMES: Readonly<Record<string, string>> = {
  world: 'anyone',
  auth: 'the logged-in user',
  digest: 'user:hash',
  sasl: 'user',
  ip: '10.0.0.0/8',
  x509: 'CN=name',
}

interface AclFieldsProps {
  readonly acl: readonly AclEntry[]
  readonly onChange: (acl: readonly AclEntry[]) => void
}

export function hasAdminEntry(acl: readonly AclEntry[]): boolean {
  return acl.some(({ perms }) => (perms & Perms.admin) !== 0)
}

export function AclFields({ acl, onChange }: AclFieldsProps): JSX.Element {
  return (
    <>
      {acl.map((entry, i) => (
        <EntryFields
          key={i}
          name={`Entry ${i + 1}`}
          entry={entry}
          onChange={changed => onChange(changed ? acl.with(i, changed) : acl.toSpliced(i, 1))}
        />
      ))}
      <p>
        <button type="button" onClick={() => onChange([...acl, ...CREATOR_ONLY])}>
          Add entry
        </button>
      </p>
      {acl.length > 0 && !hasAdminEntry(acl) && (
        <p class="fault">
          No entry has admin permission, so only a super user can change this ACL again.
        </p>
      )}
    </>
  )
}

interface EntryProps {
  readonly name: string
  readonly entry: AclEntry
  /** Called with the changed entry, or with undefined if it is removed. */
  readonly onChange: (entry: AclEntry | undefined) => void
}

function EntryFields({ name, entry, onChange }: EntryProps): JSX.Element {
  const { scheme, id, perms } = entry
  return (
    <fieldset class="acl-entry" aria-label={name}>
      <select
        aria-label="Scheme"
        value={scheme}
        onChange={({ currentTarget: { value } }) => {
          onChange({ perms, scheme: value, id: value === 'world' ? 'anyone' : '' })
        }}
      >
        {[...new Set([...Object.keys(SCHEMES), scheme])].map(each => (
          <option key={each} value={each}>
            {escapeName(each)}
          </option>
        ))}
      </select>
      <input
        aria-label="Id"
        spellcheck={false}
        autocapitalize="off"
        required
        disabled={scheme === 'world' || scheme === 'auth'}
        // A digest id must look like `user:hash`. If someone entered a password instead of the
        // hash, they would lock themselves out, and the password would be visible in the ACL.
        pattern={scheme === 'digest' ? '[^:]*:[A-Za-z0-9+\\/=]{28,}' : undefined}
        title={
          scheme === 'digest' ? 'user:hash. For a password, log in and choose auth' : undefined
        }
        placeholder={SCHEMES[scheme]}
        value={id}
        onInput={event => onChange({ ...entry, id: event.currentTarget.value })}
      />
      <button type="button" onClick={() => onChange(undefined)}>
        Remove
      </button>
      <p>
        {PERMISSION_NAMES.map((word, bit) => (
          <label key={word} class="check">
            <input
              type="checkbox"
              checked={(perms & (1 << bit)) !== 0}
              onChange={() => onChange({ ...entry, perms: perms ^ (1 << bit) })}
            />
            {word}
          </label>
        ))}
      </p>
    </fieldset>
  )
}
