/** The selected znode: its data, stat and ACL, and buttons to change it. */

import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { hasErrorCode } from '../../client/retry.ts'
import type { ZnodeData } from '../../client/znodes.ts'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { CONFIG_PATH, QUOTA_PATH, SYSTEM_PATH } from '../../lib/wire/paths.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { followZnode, type ZnodeWithAcl } from '../browser/znode-follow.ts'
import { addToHistory, type PastValue } from '../state/history.ts'
import { requestMaxBytes } from '../state/sizes.ts'
import { parentFolderOf } from '../state/tree.ts'
import { AclDialog } from './acl-dialog.tsx'
import { Fault } from './dialog.tsx'
import { ExportDialog } from './export-dialog.tsx'
import { ZnodeData as DataView } from './znode-data.tsx'
import { CreateDialog, DeleteDialog } from './znode-dialogs.tsx'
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
  // Counts the user's ACL changes, so that the znode is read again after each. Watches don't report
  // a new ACL.
  const [aclChanges, setAclChanges] = useState(0)
  const { found, last, past, fault } = useZnode(zk, path, aclChanges)
  const [doing, setDoing] = useState<Doing>(undefined)
  // While editing, show the last known state, so that the user's text stays if the znode is
  // deleted.
  const shown = doing === 'edit' ? last : found
  const stop = (): void => setDoing(undefined)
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
        {found !== undefined && doing !== 'edit' && (
          <p class="buttons">
            {isWritable && button('edit', 'Edit')}
            {isWritable && button('acl', 'Change ACL')}
            {isWritable && button('create', 'New znode')}
            {button('export', 'Export')}
            {isWritable && !isSystem && button('delete', 'Delete')}
          </p>
        )}
      </header>
      <Fault text={fault} />
      {shown === undefined && fault === undefined && <p class="hint">No data yet.</p>}
      {shown !== undefined && (
        <>
          {doing === 'edit' ? (
            <ZnodeEditor
              zk={zk}
              path={path}
              latest={shown.znode}
              requestMaxBytes={() => requestMaxBytes(link.live.value.members)}
              onClose={stop}
            />
          ) : (
            <DataView data={shown.znode.data} />
          )}
          <ZnodeHistory past={past} />
          <ZnodeStat stat={shown.znode.stat} acl={shown.acl} link={link} />
          {!isWritable && (
            <p class="hint">
              The dashboard is read-only. Set dashboard.writable=true to allow changes.
            </p>
          )}
        </>
      )}
      {doing === 'create' && <CreateDialog zk={zk} path={path} onClose={stop} onDone={onSelect} />}
      {doing === 'acl' && (
        <AclDialog
          zk={zk}
          path={path}
          onClose={stop}
          onDone={() => setAclChanges(aclChanges + 1)}
        />
      )}
      {doing === 'export' && <ExportDialog zk={zk} path={path} onClose={stop} />}
      {doing === 'delete' && (
        <DeleteDialog
          zk={zk}
          paths={[path]}
          onClose={stop}
          onDone={() => onSelect(parentFolderOf(path))}
        />
      )}
    </section>
  )
}

/** The present state of the znode, updated by a watch. */
function useZnode(
  zk: ZkClient,
  path: string,
  aclChanges: number,
): {
  readonly found: ZnodeWithAcl | undefined
  /** The current znode, or its last state if it was deleted. */
  readonly last: ZnodeWithAcl | undefined
  readonly past: readonly PastValue[]
  readonly fault: string | undefined
} {
  const [past, setPast] = useState<readonly PastValue[]>([])
  const [found, setFound] = useState<ZnodeWithAcl | undefined>(undefined)
  const [last, setLast] = useState<ZnodeWithAcl | undefined>(undefined)
  const [fault, setFault] = useState<string | undefined>(undefined)
  useEffect(() => {
    const controller = new AbortController()
    const { signal } = controller
    const follow = async (): Promise<void> => {
      for await (const now of followZnode(zk, path, signal)) {
        if (signal.aborted) return
        setPast(before => addToHistory(before, pastOf(now?.znode)))
        setFound(now)
        setLast(before => now ?? before)
        setFault(now === undefined ? 'There is no such znode.' : undefined)
      }
    }
    follow().catch((error: unknown) => {
      if (signal.aborted) return
      setFault(hasErrorCode(error, 'noAuth') ? REFUSED : errorMessageOf(error))
      // After a logout, data that only the logged-in user may read must not stay on the page.
      if (hasErrorCode(error, 'noAuth')) setFound(undefined)
    })
    return () => controller.abort()
  }, [zk, path, aclChanges])
  return { found, last, past, fault }
}

function pastOf(znode: ZnodeData | undefined): PastValue {
  const { version = null, mzxid = 0n } = znode?.stat ?? {}
  return { atMs: Date.now(), version, mzxid, data: znode?.data ?? null }
}
