/** The dialog that lists subtrees, and then deletes exactly the listed znodes. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import type { ProgressCallback } from '../../client/subtree/job.ts'
import { deleteListed, listSubtrees, type SubtreeListing } from '../../client/subtree/listing.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { useDraft } from '../browser/drafts.ts'
import { whileConnected } from '../browser/znode-write.ts'
import { faultText } from '../state/faults.ts'
import { type ActionControl, Dialog, progressText } from './dialog.tsx'

const SHOWN_MAX = 200

interface DeleteProps {
  readonly zk: ZkClient
  /** The znodes to delete, with all their descendants. */
  readonly paths: readonly string[]
  readonly onClose: () => void
  readonly onDone: () => void
}

export function DeleteDialog({ zk, paths: tops, onClose, onDone }: DeleteProps): JSX.Element {
  const [listing, setListing] = useState<SubtreeListing | undefined>(undefined)
  const [state, setState] = useState('Listing the subtree…')
  // Each failed attempt lists the znodes again, because they have probably changed.
  const [failures, setFailures] = useState(0)
  const [isDeleting, setDeleting] = useState(false)
  useDraft(isDeleting)
  useEffect(() => {
    const closed = new AbortController()
    const progress: ProgressCallback = (what, done, total) => {
      closed.signal.throwIfAborted()
      setState(progressText(what, done, total))
    }
    listSubtrees({ zk, progress }, tops).then(setListing, (error: unknown) => {
      if (!closed.signal.aborted) setState(`${faultText(error)} Open this dialog again.`)
    })
    return () => closed.abort()
  }, [zk, failures])

  const remove = async ({ progress }: ActionControl): Promise<void> => {
    setDeleting(true)
    try {
      await whileConnected(zk, connected => {
        const report: ProgressCallback = (...figures) => {
          connected.throwIfAborted()
          progress(...figures)
        }
        return deleteListed({ zk, progress: report }, listing!)
      })
      onDone()
    } catch (error) {
      setListing(undefined)
      setState('Listing the subtree…')
      setFailures(failures + 1)
      throw error
    } finally {
      setDeleting(false)
    }
  }

  const count = listing?.znodes.size ?? 0
  const shown = useMemo(() => [...(listing?.znodes.keys() ?? [])].slice(0, SHOWN_MAX), [listing])
  const [first = ''] = tops
  return (
    <Dialog
      title={`Delete ${tops.length === 1 ? escapeName(first) : 'all search results'}`}
      action={count > 1 ? `Delete ${formatCount(count)} znodes` : 'Delete'}
      isDangerous
      isReady={count > 0}
      cancel="stops"
      onAction={remove}
      onClose={onClose}
    >
      {listing === undefined ? (
        <p>{escapeName(state)}</p>
      ) : (
        <p>{count > 0 ? 'These znodes will be deleted permanently:' : 'No znode is left.'}</p>
      )}
      <ul class="paths">
        {shown.map(each => (
          <li key={each}>{escapeName(each)}</li>
        ))}
        {count > shown.length && <li>and {formatCount(count - shown.length)} more</li>}
      </ul>
    </Dialog>
  )
}
