/** The tree of znodes, and details of the selected one. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { SessionState } from '../../client/session.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { invalidPathReason } from '../../lib/wire/paths.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { useObservable } from '../browser/observable.ts'
import type { PageSession } from '../browser/zk.ts'
import { ZnodeSearch } from '../browser/znode-search.ts'
import { ZnodeTree } from '../browser/znode-tree.ts'
import type { LiveEnsembleState } from '../state/live.ts'
import { urlHashOf } from '../state/route.ts'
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

export function ZnodesView({ live, link, session, path }: ZnodesProps): JSX.Element {
  const zk = session.client
  const { user } = session
  const [, redraw] = useState({})
  useEffect(() => {
    // The client's connection state may have changed between the rendering and this effect.
    redraw({})
    return zk.on('state', () => redraw({}))
  }, [zk])
  const [isLogin, setLogin] = useState(false)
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
            if (invalidPathReason(words) !== undefined) return
            select(words)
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
            onInput={event => setWords(event.currentTarget.value)}
          />
          <button disabled={words === ''}>{words.startsWith('/') ? 'Go' : 'Search all'}</button>
          {user === undefined && (
            <button type="button" onClick={() => setLogin(true)}>
              Log in
            </button>
          )}
        </form>
        {user !== undefined && (
          <p class="tools">
            <span>
              Logged in as <strong>{escapeName(user)}</strong>
            </span>
            <button
              type="button"
              onClick={() => {
                session.logOut()
                redraw({})
              }}
            >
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
      {isLogin && <LoginDialog session={session} path={path} onClose={() => setLogin(false)} />}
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
