/** The dialog that changes the ACL of a znode. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { hasErrorCode } from '../../client/retry.ts'
import { isDigestHidden } from '../../client/subtree/read.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { useDraft } from '../browser/drafts.ts'
import { lockOutQuestion } from '../state/lock-out.ts'
import { PERMISSION_NAMES } from '../state/znode-text.ts'
import { Dialog, Fault } from './dialog.tsx'

/** An example of an id, by scheme. */
const SCHEMES: Readonly<Record<string, string>> = {
  world: 'anyone',
  auth: 'the logged-in user',
  digest: 'user:hash',
  sasl: 'user',
  ip: '10.0.0.0/8',
  x509: 'CN=name',
}

const FAULTS = {
  badVersion: 'Another client has changed this ACL. Open the dialog again to see it.',
  noAuth: 'You are not allowed to change this ACL. Log in as a user with admin permission.',
  invalidAcl:
    'The server rejected this ACL. Check the format of each id. The auth scheme needs a login, and the sasl and x509 schemes need their authProvider on every server.',
} as const

interface AclProps {
  readonly zk: ZkClient
  readonly path: string
  readonly onClose: () => void
  readonly onDone: () => void
}

interface Base {
  readonly acl: readonly AclEntry[]
  readonly version: number
}

/**
 * The dialog for editing an ACL. Saving fails if another client has changed the ACL since the
 * dialog read it.
 */
export function AclDialog({ zk, path, onClose, onDone }: AclProps): JSX.Element {
  const [base, setBase] = useState<Base | undefined>(undefined)
  const [acl, setAcl] = useState<readonly AclEntry[]>([])
  const [fault, setFault] = useState<string | undefined>(undefined)
  useEffect(() => {
    // Read the ACL again. Watches don't report changes of an ACL, so the one on the page may be
    // outdated.
    zk.getAcl(path).then(
      ({ acl, stat }) => {
        setBase({ acl, version: stat.aversion })
        setAcl(acl)
        if (acl.some(isDigestHidden)) setFault(FAULTS.noAuth)
      },
      (error: unknown) => setFault(errorMessageOf(error)),
    )
  }, [zk, path])
  useDraft(base !== undefined && acl !== base.acl)
  const save = async (): Promise<void> => {
    const question = lockOutQuestion(base?.acl ?? [], acl, await zk.whoAmI())
    if (question !== undefined && !confirm(question)) throw new Error('Nothing was changed.')
    try {
      await zk.setAcl(path, acl, { version: base?.version })
    } catch (error) {
      if (!hasErrorCode(error, 'badVersion', 'noAuth', 'invalidAcl')) throw error
      throw new Error(FAULTS[error.code as keyof typeof FAULTS], { cause: error })
    }
    onDone()
  }
  const hasAdmin = acl.some(({ perms }) => (perms & Perms.admin) !== 0)
  return (
    <Dialog
      title={`ACL of ${escapeName(path)}`}
      action="Save"
      isDangerous={!hasAdmin}
      isReady={acl.length > 0 && fault === undefined}
      onAction={save}
      onClose={onClose}
    >
      <Fault text={fault} />
      {acl.map((entry, i) => (
        <EntryFields
          key={i}
          name={`Entry ${i + 1}`}
          entry={entry}
          onChange={changed => setAcl(changed ? acl.with(i, changed) : acl.toSpliced(i, 1))}
        />
      ))}
      <p>
        <button
          type="button"
          disabled={base === undefined}
          onClick={() => setAcl([...acl, { scheme: 'auth', id: '', perms: 31 }])}
        >
          Add entry
        </button>
      </p>
      {acl.length > 0 && !hasAdmin && (
        <p class="fault">
          No entry has admin permission, so only a super user can change this ACL again.
        </p>
      )}
      <p class="hint">Children keep their own ACLs.</p>
    </Dialog>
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
