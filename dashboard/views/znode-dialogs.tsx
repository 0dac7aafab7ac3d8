/** Dialogs that create and delete znodes. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { childPathOf } from '../../client/chroot.ts'
import type { ZkClient } from '../../client/client.ts'
import { deleteSubtree } from '../../client/subtree/delete.ts'
import { readSubtree, subtreePaths } from '../../client/subtree/paths.ts'
import { ignoreDeletedZnode, mapConcurrently } from '../../client/subtree/requests.ts'
import { CREATOR_ONLY, type CreateOptions, OPEN } from '../../client/znodes.ts'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { Dialog } from './dialog.tsx'

export interface ChangeProps {
  readonly zk: ZkClient
  readonly path: string
  readonly onClose: () => void
  /** Called with the path to show next. */
  readonly onDone: (path: string) => void
}

const KINDS: readonly (readonly [string, CreateOptions])[] = [
  ['Persistent', {}],
  ['Persistent, sequential', { sequential: true }],
  ['Container: deleted after its last child is gone', { mode: 'container' }],
  ['Ephemeral: deleted when you close this page', { mode: 'ephemeral' }],
]

export function CreateDialog({ zk, path, onClose, onDone }: ChangeProps): JSX.Element {
  const [name, setName] = useState('')
  const [data, setData] = useState('')
  const [kind, setKind] = useState(0)
  const [isOwn, setOwn] = useState(false)
  const options = KINDS[kind]?.[1] ?? {}
  return (
    <Dialog
      title={`New znode below ${escapeName(path)}`}
      action="Create"
      isReady={name !== '' || options.sequential === true}
      onAction={async () => {
        const acl = isOwn ? CREATOR_ONLY : OPEN
        const created = await zk.create(childPathOf(path, name), data, { ...options, acl })
        onDone(created.path)
      }}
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
      <label>
        Data
        <textarea
          rows={5}
          spellcheck={false}
          value={data}
          onInput={event => setData(event.currentTarget.value)}
        />
      </label>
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
      <label class="check">
        <input
          type="checkbox"
          checked={isOwn}
          onChange={event => setOwn(event.currentTarget.checked)}
        />
        Allow access only to the logged-in user
      </label>
    </Dialog>
  )
}

/**
 * The maximum number of znodes that are read for a preview. If there are more, the preview shows
 * only the number of znodes and the first level of children.
 */
const READ_MAX = 5000
const SHOWN_MAX = 200

interface Preview {
  readonly count: number
  readonly paths: readonly string[]
}

async function previewOf(zk: ZkClient, tops: readonly string[]): Promise<Preview> {
  const counts = await mapConcurrently(tops, top =>
    ignoreDeletedZnode(zk.getAllChildrenNumber(top)),
  )
  const there = tops.filter((_, i) => counts[i] !== undefined)
  const count = counts.reduce<number>(
    (sum, below) => sum + (below === undefined ? 0 : below + 1),
    0,
  )
  if (there.length > 1 && count === there.length) return { count, paths: there.slice(0, SHOWN_MAX) }
  const paths: string[] = []
  for (const top of there) {
    if (paths.length >= SHOWN_MAX) break
    const depth = count > READ_MAX ? 1 : undefined
    const branch = await ignoreDeletedZnode(readSubtree({ zk, skip: () => {} }, top, { depth }))
    if (branch !== undefined) paths.push(...subtreePaths(branch).slice(0, SHOWN_MAX))
  }
  return { count, paths: paths.slice(0, SHOWN_MAX) }
}

interface DeleteProps {
  readonly zk: ZkClient
  /** The znodes to delete, with all their descendants. */
  readonly paths: readonly string[]
  readonly onClose: () => void
  readonly onDone: () => void
}

export function DeleteDialog({ zk, paths: tops, onClose, onDone }: DeleteProps): JSX.Element {
  const [preview, setPreview] = useState<Preview | undefined>(undefined)
  const [fault, setFault] = useState<string | undefined>(undefined)
  const { count = 0, paths = [] } = preview ?? {}
  const [first = ''] = tops
  useEffect(() => {
    previewOf(zk, tops).then(setPreview, (error: unknown) => setFault(errorMessageOf(error)))
  }, [zk])
  return (
    <Dialog
      title={`Delete ${tops.length === 1 ? escapeName(first) : 'all search results'}`}
      action={count > 1 ? `Delete ${count.toLocaleString('en')} znodes` : 'Delete'}
      isDangerous
      isReady={preview !== undefined}
      onAction={async () => {
        const now = await previewOf(zk, tops)
        if (now.count !== count) {
          setPreview(now)
          throw new Error('Other clients changed this subtree. Check the list again.')
        }
        for (const top of tops) await ignoreDeletedZnode(deleteSubtree({ zk }, top))
        onDone()
      }}
      onClose={onClose}
    >
      <p>
        {fault ??
          (preview === undefined
            ? 'Listing the subtree…'
            : 'These znodes will be deleted permanently:')}
      </p>
      <ul class="paths">
        {paths.map(each => (
          <li key={each}>{escapeName(each)}</li>
        ))}
        {count > paths.length && <li>and {(count - paths.length).toLocaleString('en')} more</li>}
      </ul>
    </Dialog>
  )
}
