/** The selected znode: its data, stat and ACL, and buttons to change it. */

import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { hasErrorCode } from '../../client/retry.ts'
import type { ZnodeData } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { CONFIG_PATH, QUOTA_PATH, SYSTEM_PATH } from '../../lib/wire/paths.ts'
import { forgetDrafts } from '../browser/drafts.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { followZnode, POLL_MS, type ZnodeFacts } from '../browser/znode-follow.ts'
import { faultText } from '../state/faults.ts'
import { addToHistory, type PastValue } from '../state/history.ts'
import { clockTime } from '../state/load.ts'
import { requestMaxBytes } from '../state/sizes.ts'
import { parentFolderOf } from '../state/tree.ts'
import { AclDialog } from './acl-dialog.tsx'
import { Fault } from './dialog.tsx'
import { ExportDialog } from './export-dialog.tsx'
import { CreateDialog } from './znode-create-dialog.tsx'
import { ZnodeData as DataView } from './znode-data.tsx'
import { DeleteDialog } from './znode-delete-dialog.tsx'
import { ZnodeEditor } from './znode-editor.tsx'
import { ZnodeHistory } from './znode-history.tsx'
import { ZnodeStat } from './znode-stat.tsx'

export interface DetailsProps {
  readonly zk: ZkClient
  readonly link: LiveLink
  readonly path: string
  readonly isWritable: boolean
  readonly onSelect: (path: string) => void
}

const REFUSED = 'This znode’s ACL does not let you read it. Log in as a user with read permission.'

type Doing = 'edit' | 'create' | 'delete' | 'acl' | 'export' | undefined

export function ZnodeDetails(props: DetailsProps): JSX.Element {
  const { zk, link, path, isWritable, onSelect } = props
  // Counts the user's ACL changes, so that the znode is read again right after each.
  const [aclChanges, setAclChanges] = useState(0)
  const { facts, readAtMs, last, past, fault } = useZnode(zk, path, aclChanges)
  const { znode, access } = facts ?? {}
  const [doing, setDoing] = useState<Doing>(undefined)
  const stop = (): void => setDoing(undefined)
  const goTo = (next: string): void => {
    forgetDrafts()
    onSelect(next)
  }
  const isSystem = ['/', SYSTEM_PATH, CONFIG_PATH, QUOTA_PATH].includes(path)
  const button = (what: Doing, text: string): JSX.Element => (
    <button type="button" class={what === 'delete' ? 'danger' : ''} onClick={() => setDoing(what)}>
      {text}
    </button>
  )
  return (
    <section class="panel details" aria-label="Selected znode">
      <header class="tools">
        <h1>{escapeName(path)}</h1>
        {facts?.exists === true && doing !== 'edit' && (
          <p class="buttons">
            {isWritable && znode !== undefined && button('edit', 'Edit')}
            {isWritable && access !== undefined && button('acl', 'Change ACL')}
            {isWritable && button('create', 'New znode')}
            {znode !== undefined && button('export', 'Export')}
            {isWritable && access !== undefined && !isSystem && button('delete', 'Delete')}
          </p>
        )}
      </header>
      <Fault text={fault} />
      {facts === undefined && fault === undefined && <p class="hint">No data yet.</p>}
      {facts !== undefined && <Age zk={zk} readAtMs={readAtMs} />}
      {/* The editor stays open when the znode is deleted or hidden, to keep the user's text. */}
      {doing === 'edit' && last !== undefined && (
        <ZnodeEditor
          zk={zk}
          path={path}
          latest={last}
          requestMaxBytes={() => requestMaxBytes(link.live.value.members)}
          onClose={stop}
        />
      )}
      {doing !== 'edit' && znode !== undefined && <DataView data={znode.data} />}
      {znode !== undefined && <ZnodeHistory past={past} />}
      {access !== undefined && (
        <ZnodeStat stat={znode?.stat ?? access.stat} acl={access.acl} link={link} />
      )}
      {access !== undefined && !isWritable && (
        <p class="hint">
          The dashboard is read-only. Set dashboard.writable=true to allow changes.
        </p>
      )}
      {doing === 'create' && (
        <CreateDialog zk={zk} path={path} parentAcl={access?.acl} onClose={stop} onDone={goTo} />
      )}
      {doing === 'acl' && (
        <AclDialog
          zk={zk}
          path={path}
          onClose={stop}
          onChange={() => setAclChanges(count => count + 1)}
        />
      )}
      {doing === 'export' && <ExportDialog zk={zk} path={path} onClose={stop} />}
      {doing === 'delete' && (
        <DeleteDialog
          zk={zk}
          paths={[path]}
          onClose={stop}
          onDone={() => goTo(parentFolderOf(path))}
        />
      )}
    </section>
  )
}

/** Says how old the facts are, unless they are current. */
function Age({
  zk,
  readAtMs,
}: {
  readonly zk: ZkClient
  readonly readAtMs: number
}): JSX.Element | null {
  const [lateForMs, setLateForMs] = useState<number | undefined>(undefined)
  useEffect(() => {
    const timer = setTimeout(() => setLateForMs(readAtMs), 2 * POLL_MS)
    return () => clearTimeout(timer)
  }, [readAtMs])
  if (zk.state === 'connected' && lateForMs !== readAtMs) return null
  return (
    <p class="gap" role="status">
      This znode was last read at {clockTime(readAtMs)}, and may be outdated.
    </p>
  )
}

interface Followed {
  readonly facts: ZnodeFacts | undefined
  readonly readAtMs: number
  /** The current znode, or its last state if it was deleted or has become unreadable. */
  readonly last: ZnodeData | undefined
  readonly past: readonly PastValue[]
  readonly fault: string | undefined
}

const UNKNOWN: Followed = {
  facts: undefined,
  readAtMs: 0,
  last: undefined,
  past: [],
  fault: undefined,
}

/** The present state of the znode. */
function useZnode(zk: ZkClient, path: string, aclChanges: number): Followed {
  const [followed, setFollowed] = useState(UNKNOWN)
  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    const follow = async (): Promise<void> => {
      for await (const facts of followZnode(zk, path, signal)) {
        if (signal.aborted) return
        setFollowed(before => withFacts(before, facts))
      }
    }
    follow().catch((error: unknown) => {
      // A login closes the old session, and the next effect follows the znode in the new one.
      if (signal.aborted || hasErrorCode(error, 'closing')) return
      setFollowed(({ last }) => ({ ...UNKNOWN, last, fault: faultText(error) }))
    })
    return () => controller.abort()
  }, [zk, path, aclChanges])
  return followed
}

function withFacts({ last, past }: Followed, facts: ZnodeFacts): Followed {
  const { exists, znode } = facts
  const now = { facts, readAtMs: Date.now(), last: znode ?? last }
  if (exists && znode === undefined) return { ...now, past: [], fault: REFUSED }
  const fault = exists ? undefined : 'There is no such znode.'
  return { ...now, past: addToHistory(past, pastOf(znode)), fault }
}

function pastOf(znode: ZnodeData | undefined): PastValue {
  const { version = null, mzxid = 0n } = znode?.stat ?? {}
  return { atMs: Date.now(), version, mzxid, data: znode?.data ?? null }
}
