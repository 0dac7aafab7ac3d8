/** The dialog that creates a znode. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { childPathOf } from '../../client/chroot.ts'
import type { ZkClient } from '../../client/client.ts'
import { ignoreDeletedZnode } from '../../client/subtree/requests.ts'
import { plainContent } from '../../client/values/compression.ts'
import type { AclEntry, CreateOptions } from '../../client/znodes.ts'
import { isSameBytes } from '../../lib/base/bytes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { useDraft } from '../browser/drafts.ts'
import { dataToSave, type EnteredValue } from '../browser/znode-save.ts'
import { confirmWrite, whileConnected } from '../browser/znode-write.ts'
import { proposedAcl } from '../state/proposed-acl.ts'
import { AclFields } from './acl-fields.tsx'
import { Dialog } from './dialog.tsx'
import { ValueField } from './value-field.tsx'

export interface CreateProps {
  readonly zk: ZkClient
  /** The parent of the new znode. */
  readonly path: string
  readonly parentAcl: readonly AclEntry[] | undefined
  readonly onClose: () => void
  /** Called with the path of the new znode. */
  readonly onDone: (path: string) => void
}

const KINDS: readonly (readonly [string, CreateOptions])[] = [
  ['Persistent', {}],
  ['Persistent, sequential', { sequential: true }],
  ['Container: deleted after its last child is gone', { mode: 'container' }],
  ['Ephemeral: deleted when you close this page', { mode: 'ephemeral' }],
]

const NO_BYTES = new Uint8Array(0)
const EMPTY = { data: NO_BYTES, content: plainContent(NO_BYTES) }

export function CreateDialog({ zk, path, parentAcl, onClose, onDone }: CreateProps): JSX.Element {
  const [name, setName] = useState('')
  const [kind, setKind] = useState(0)
  const [proposed] = useState(() => proposedAcl(parentAcl))
  const [acl, setAcl] = useState(proposed)
  const reader = useRef<(() => EnteredValue) | undefined>(undefined)
  const [hasData, setHasData] = useState(false)
  useDraft(name !== '' || hasData || acl !== proposed)
  const options = KINDS[kind]?.[1] ?? {}
  const create = async (): Promise<void> => {
    const data = await dataToSave(EMPTY, reader.current!())
    let child = childPathOf(path, name)
    const { lastZxid } = zk
    const write = whileConnected(zk, async signal => {
      child = (await zk.create(child, data, { ...options, acl, signal })).path
    })
    const isCreated = async (): Promise<boolean> => {
      const found = await ignoreDeletedZnode(zk.getData(child))
      return found !== undefined && found.stat.czxid > lastZxid && isSameBytes(found.data, data)
    }
    // Only the lost reply would have had the name of a sequential znode, so it can't be looked up.
    await (options.sequential === true ? write : confirmWrite(zk, write, isCreated))
    onDone(child)
  }
  return (
    <Dialog
      title={`New znode below ${escapeName(path)}`}
      action="Create"
      isReady={(name !== '' || options.sequential === true) && acl.length > 0}
      onAction={create}
      onClose={onClose}
    >
      <label>
        Name
        <input
          autoFocus
          spellcheck={false}
          autocapitalize="off"
          value={name}
          onInput={event => setName(event.currentTarget.value)}
        />
      </label>
      <ValueField content={EMPTY.content} reader={reader} isFocused={false} onEdit={setHasData} />
      <label>
        Kind
        <select value={kind} onChange={event => setKind(Number(event.currentTarget.value))}>
          {KINDS.map(([text], i) => (
            <option key={text} value={i}>
              {text}
            </option>
          ))}
        </select>
      </label>
      <p>ACL</p>
      <AclFields acl={acl} onChange={setAcl} />
    </Dialog>
  )
}
