/** The results of a search so far. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { useObservable } from '../browser/observable.ts'
import type { ZnodeSearch } from '../browser/znode-search.ts'
import { urlHashOf } from '../state/route.ts'
import { topmostPaths } from '../state/tree.ts'
import { DeleteDialog } from './znode-delete-dialog.tsx'

interface SearchProps {
  readonly zk: ZkClient
  readonly search: ZnodeSearch
  readonly selected: string
  readonly isWritable: boolean
  readonly onClose: () => void
}

export function SearchResults(props: SearchProps): JSX.Element {
  const { zk, search, selected, isWritable, onClose } = props
  const { words, isRunning, found, seen, hidden, fault } = useObservable(search.search)
  const [isDeleting, setDeleting] = useState(false)
  const tops = topmostPaths(found)
  return (
    <>
      <p role="status">
        {found.length.toLocaleString('en')} found in {seen.toLocaleString('en')} znodes
        {isRunning ? '…' : fault === undefined ? '.' : ' so far. The search is incomplete.'}
        {hidden > 0 && ` ${hidden.toLocaleString('en')} skipped for lack of permission.`}
      </p>
      {fault !== undefined && <p class="hint">{escapeName(fault)}</p>}
      <p class="buttons">
        {isRunning ? (
          <button type="button" onClick={() => search.stop()}>
            Stop
          </button>
        ) : (
          <button type="button" onClick={onClose}>
            Back to the tree
          </button>
        )}
        {isWritable && !isRunning && tops.length > 0 && (
          <button type="button" class="danger" onClick={() => setDeleting(true)}>
            Delete all results
          </button>
        )}
      </p>
      <ul class="found" aria-label={`Znodes with ${words} in their name`}>
        {found.map(path => (
          <li key={path}>
            <a href={urlHashOf('znodes', path)} aria-current={path === selected || undefined}>
              {escapeName(path)}
            </a>
          </li>
        ))}
      </ul>
      {isDeleting && (
        <DeleteDialog zk={zk} paths={tops} onClose={() => setDeleting(false)} onDone={onClose} />
      )}
    </>
  )
}
