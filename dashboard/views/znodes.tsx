/** The tree of znodes, and details of the selected one. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import type { SessionState } from '../../client/session.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { invalidPathReason } from '../../lib/wire/paths.ts'
import { hasDraft } from '../browser/drafts.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { useObservable } from '../browser/observable.ts'
import type { PageSession } from '../browser/zk.ts'
import { ZnodeSearch } from '../browser/znode-search.ts'
import { ZnodeTree } from '../browser/znode-tree.ts'
import type { LiveEnsembleState } from '../state/live.ts'
import { urlHashOf } from '../state/route.ts'
import { DiscardDialog, Fault } from './dialog.tsx'
import { LoginDialog } from './login.tsx'
import { ZnodeDetails } from './znode-details.tsx'
import { ZnodeRows } from './znode-rows.tsx'
import { SearchResults } from './znode-search.tsx'

export interface ZnodesProps {
  readonly live: LiveEnsembleState
  readonly link: LiveLink
  readonly session: PageSession
  readonly path: string
}

export function ZnodesView(props: ZnodesProps): JSX.Element {
  const { session, path } = props
  const zk = session.client
  const [, redraw] = useState({})
  useEffect(() => {
    // The client's connection state may have changed between the rendering and this effect.
    redraw({})
    return zk.on('state', () => redraw({}))
  }, [zk])
  const [dialog, setDialog] = useState<'login' | 'logout' | undefined>(undefined)
  const close = (): void => setDialog(undefined)
  const logOut = async (): Promise<void> => {
    session.logOut()
    redraw({})
  }
  return (
    <>
      {/* The key discards all state of the panels, so that nothing of a login outlasts it. */}
      <Panels
        {...props}
        key={session.endedLogins}
        zk={zk}
        onLogIn={() => setDialog('login')}
        onLogOut={() => (hasDraft() ? setDialog('logout') : void logOut())}
      />
      {dialog === 'login' && <LoginDialog session={session} path={path} onClose={close} />}
      {dialog === 'logout' && <DiscardDialog path={path} onDiscard={logOut} onClose={close} />}
    </>
  )
}

interface PanelsProps extends ZnodesProps {
  readonly zk: ZkClient
  readonly onLogIn: () => void
  readonly onLogOut: () => void
}

function Panels({ live, link, session, path, zk, onLogIn, onLogOut }: PanelsProps): JSX.Element {
  const { user } = session
  const [pathFault, setPathFault] = useState<string | undefined>(undefined)
  const [words, setWords] = useState('')
  const [search, setSearch] = useState<ZnodeSearch | undefined>(undefined)
  useEffect(() => () => search?.stop(), [search])
  // Build a new tree for each session, because another user may have different read permissions.
  const tree = useMemo(() => new ZnodeTree(zk), [zk])
  useEffect(() => () => tree.end(), [tree])
  useEffect(() => setSearch(undefined), [zk])
  const select = (chosen: string): void => void (location.hash = urlHashOf('znodes', chosen))
  const gap = gapOf(zk.state, useObservable(tree.tree).folders.size > 0)
  return (
    <div class="znodes">
      <section class="panel" aria-label="Tree">
        <form
          class="tools"
          onSubmit={event => {
            event.preventDefault()
            if (!words.startsWith('/')) {
              search?.stop()
              setSearch(words === '' ? undefined : new ZnodeSearch(zk, words))
              return
            }
            const wanted = words.replace(/(?<=.)\/$/, '')
            const reason = invalidPathReason(wanted)
            if (reason !== undefined) return setPathFault(`This is not a valid path: ${reason}.`)
            select(wanted)
            setWords('')
          }}
        >
          <input
            type="search"
            value={words}
            placeholder="Name or /path"
            aria-label="Name to filter by, or a path to go to"
            spellcheck={false}
            autocapitalize="off"
            onInput={event => {
              setWords(event.currentTarget.value)
              setPathFault(undefined)
            }}
          />
          <button disabled={words === ''}>{words.startsWith('/') ? 'Go' : 'Search all'}</button>
          {user === undefined && (
            <button type="button" onClick={onLogIn}>
              Log in
            </button>
          )}
        </form>
        <Fault text={pathFault} />
        {user !== undefined && (
          <p class="tools">
            <span>
              Logged in as <strong>{escapeName(user)}</strong>
            </span>
            <button type="button" onClick={onLogOut}>
              Log out
            </button>
          </p>
        )}
        {gap !== undefined && (
          <p class="gap" role="status">
            {gap}
          </p>
        )}
        {search === undefined ? (
          <ZnodeRows
            tree={tree}
            selected={path}
            filter={words.startsWith('/') ? '' : words}
            onSelect={select}
          />
        ) : (
          <SearchResults
            key={search}
            zk={zk}
            search={search}
            selected={path}
            isWritable={live.isWritable}
            onClose={() => {
              setSearch(undefined)
              setWords('')
            }}
          />
        )}
      </section>
      <ZnodeDetails
        key={path}
        zk={zk}
        link={link}
        path={path}
        isWritable={live.isWritable}
        onSelect={select}
      />
    </div>
  )
}

/**
 * Returns a notice that says why the displayed znodes may be outdated or missing. Returns undefined
 * while the session is connected.
 */
function gapOf(state: SessionState, hasRows: boolean): string | undefined {
  if (state === 'connected') return undefined
  if (state === 'read-only') return 'This member is read-only. Its znodes may be outdated.'
  return hasRows
    ? 'This member is not serving clients right now. The znodes below may be outdated.'
    : 'No data: waiting for a session with this member.'
}
