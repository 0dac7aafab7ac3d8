/** The dialog that changes the ACL of a znode, or of its whole subtree. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { isDigestHidden } from '../../client/subtree/read.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { saveAcl } from '../browser/acl-save.ts'
import { useDraft } from '../browser/drafts.ts'
import type { ZnodeAccess } from '../browser/znode-follow.ts'
import { whileConnected } from '../browser/znode-write.ts'
import { faultText } from '../state/faults.ts'
import { lockOutQuestion } from '../state/lock-out.ts'
import { AclFields, hasAdminEntry } from './acl-fields.tsx'
import { type ActionControl, Dialog, Fault } from './dialog.tsx'

const NO_ADMIN = 'You are not allowed to change this ACL. Log in as a user with admin permission.'

interface AclProps {
  readonly zk: ZkClient
  readonly path: string
  readonly onClose: () => void
  /** Called after each attempt to save, because even a failed one may have changed ACLs. */
  readonly onChange: () => void
}

/**
 * The dialog for editing an ACL. Saving fails if another client has changed the ACL since the
 * dialog read it.
 */
export function AclDialog({ zk, path, onClose, onChange }: AclProps): JSX.Element {
  const [base, setBase] = useState<ZnodeAccess | undefined>(undefined)
  const [acl, setAcl] = useState<readonly AclEntry[]>([])
  const [isDeep, setDeep] = useState(false)
  const [fault, setFault] = useState<string | undefined>(undefined)
  useEffect(() => {
    // Read the ACL again, because the one on the page may be a few seconds old.
    zk.getAcl(path).then(
      found => {
        setBase(found)
        setAcl(found.acl)
        if (found.acl.some(isDigestHidden)) setFault(NO_ADMIN)
      },
      (error: unknown) => setFault(faultText(error)),
    )
  }, [zk, path])
  useDraft(base !== undefined && (acl !== base.acl || isDeep))
  const save = async ({ signal, progress }: ActionControl): Promise<void> => {
    if (base === undefined) return
    const identities = await whileConnected(zk, connected => zk.whoAmI({ signal: connected }))
    const question = lockOutQuestion(base.acl, acl, identities)
    if (question !== undefined && !confirm(question)) throw new Error('Nothing was changed.')
    const onTopChanged = (): void =>
      setBase({ acl, stat: { ...base.stat, aversion: base.stat.aversion + 1 } })
    const change = { path, base: base.stat, acl, isDeep, onTopChanged }
    await saveAcl({ zk, signal, progress }, change).finally(onChange)
  }
  return (
    <Dialog
      title={`ACL of ${escapeName(path)}`}
      action="Save"
      isDangerous={!hasAdminEntry(acl)}
      isReady={acl.length > 0 && fault === undefined}
      cancel={isDeep ? 'stops' : undefined}
      onAction={save}
      onClose={onClose}
    >
      <Fault text={fault} />
      {base !== undefined && <AclFields acl={acl} onChange={setAcl} />}
      {base !== undefined && base.stat.numChildren > 0 && (
        <>
          <label class="check">
            <input
              type="checkbox"
              checked={isDeep}
              onChange={event => setDeep(event.currentTarget.checked)}
            />
            Apply to the whole subtree
          </label>
          <p class="hint">
            {isDeep
              ? 'The ACLs of all znodes below this one are replaced.'
              : 'The znodes below this one keep their own ACLs. Those that are open stay open to anyone who knows their path.'}
          </p>
        </>
      )}
    </Dialog>
  )
}
