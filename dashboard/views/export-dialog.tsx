/** The dialog that saves a subtree as a file for `zk import`. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { printExport } from '../../client/subtree/export-file.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { readZnodes } from '../../client/subtree/read.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { baseNameOf } from '../../lib/wire/paths.ts'
import { faultText } from '../state/faults.ts'
import { formatFigure } from '../state/load.ts'
import { Dialog, Fault } from './dialog.tsx'

const NOTES_MAX = 200
/**
 * How long the blob URL of the exported file stays valid. It can't be revoked at once, because the
 * browser reads the file only after the download link has been clicked.
 */
const KEEP_MS = 60_000

interface ExportProps {
  readonly zk: ZkClient
  readonly path: string
  readonly onClose: () => void
}

interface Exported {
  readonly file: Blob
  /** Notes on what was left out of the file. */
  readonly notes: readonly string[]
}

export function ExportDialog({ zk, path, onClose }: ExportProps): JSX.Element {
  const [exported, setExported] = useState<Exported | undefined>(undefined)
  const [state, setState] = useState('Reading…')
  const [fault, setFault] = useState<string | undefined>(undefined)
  useEffect(() => {
    const closed = new AbortController()
    const progress: SubtreeJob['progress'] = (what, done) => {
      closed.signal.throwIfAborted()
      setState(`${done.toLocaleString('en')} znodes, ${what}…`)
    }
    exportOf(zk, path, progress).then(setExported, (error: unknown) => setFault(faultText(error)))
    return () => closed.abort()
  }, [zk, path])
  const { file, notes = [] } = exported ?? {}
  return (
    <Dialog
      title={`Export ${escapeName(path)}`}
      action="Download"
      isReady={file !== undefined}
      onAction={async () => file && download(file, `${baseNameOf(path) || 'root'}.json`)}
      onClose={onClose}
    >
      <Fault text={fault} />
      {fault === undefined && (
        <p role="status">
          {file === undefined
            ? state
            : `${formatFigure(file.size, 'bytes')} with data and ACLs, for zk import.`}
        </p>
      )}
      {notes.length > 0 && <p class="fault">The export is incomplete:</p>}
      <ul class="paths">
        {notes.slice(0, NOTES_MAX).map(note => (
          <li key={note}>{escapeName(note)}</li>
        ))}
        {notes.length > NOTES_MAX && <li>and {notes.length - NOTES_MAX} more</li>}
      </ul>
    </Dialog>
  )
}

async function exportOf(
  zk: ZkClient,
  top: string,
  progress: SubtreeJob['progress'],
): Promise<Exported> {
  const notes: string[] = []
  const note = (line: string): void => void notes.push(line)
  const skip: SubtreeJob['skip'] = (path, reason = 'you may not read it') =>
    note(`${path}: ${reason}`)
  const znodes = readZnodes({ zk, progress, note, skip }, top, path => note(`${path}: ephemeral`))
  // Collect the parts as blobs, because browsers can move large blobs from memory to disk.
  const parts: Blob[] = []
  for await (const part of printExport(top, znodes)) parts.push(new Blob([part]))
  return { file: new Blob(parts, { type: 'application/json' }), notes }
}

function download(file: Blob, name: string): void {
  const href = URL.createObjectURL(file)
  Object.assign(document.createElement('a'), { href, download: name }).click()
  setTimeout(() => URL.revokeObjectURL(href), KEEP_MS)
}
