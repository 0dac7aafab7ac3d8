/** The frame around the views, with the state of the connection. */
import type { JSX } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { capitalize } from '../../lib/verdicts/findings/finding.ts'
import { hasDraft } from '../browser/drafts.ts'
import { dashboardUrlOf } from '../browser/fallback.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { useObservable } from '../browser/observable.ts'
import type { PageSession } from '../browser/zk.ts'
import { fallbackMembers } from '../state/ensemble.ts'
import { liveFindings, memberNameOf } from '../state/findings.ts'
import type { LiveEnsembleState } from '../state/live.ts'
import { parseRoute, type Route, urlHashOf, VIEWS } from '../state/route.ts'
import { Alerts } from './alerts.tsx'
import { DiscardDialog } from './dialog.tsx'
import { EnsembleView } from './ensemble.tsx'
import { LoadView } from './load.tsx'
import { ProtectedView } from './protected-view.tsx'
import { SessionsView } from './sessions.tsx'
import { TopView } from './top.tsx'
import { ZnodesView } from './znodes.tsx'

export interface AppProps {
  readonly link: LiveLink
  readonly session: PageSession
}

export function App({ link, session }: AppProps): JSX.Element {
  const live = useObservable(link.live)
  const isLoggedOut = useObservable(link.isLoggedOut)
  const { route, wanted, stay, leave } = useRoute()
  return (
    <>
      <header class="bar">
        <a class="brand" href={urlHashOf('ensemble')}>
          zkcluster
        </a>
        <nav aria-label="Views">
          {VIEWS.map(view => (
            <a
              key={view}
              href={urlHashOf(view)}
              aria-current={view === route.view ? 'page' : undefined}
            >
              {capitalize(view)}
            </a>
          ))}
        </nav>
        {!isLoggedOut && <LinkState live={live} />}
      </header>
      <Moved route={route} live={live} />
      {isLoggedOut && (
        <p class="notice" role="status">
          The dashboard's password has changed. Copy any unsaved input, and{' '}
          <a href="./">log in again</a>.
        </p>
      )}
      {live.link === 'lost' && !isLoggedOut && <FallbackLinks live={live} />}
      {/* After a logout, only the view of znodes stays, because it may hold unsaved input. */}
      <main hidden={isLoggedOut && route.view !== 'znodes'}>
        {live.link === 'waiting' && <p class="gap late">{NO_LINK}</p>}
        {route.view !== 'ensemble' && <Alerts live={live} hasAdvice={false} />}
        {route.view === 'ensemble' && <EnsembleView live={live} />}
        {route.view === 'load' && <LoadView live={live} />}
        {route.view === 'top' && (
          <ProtectedView link={link} session={session}>
            <TopView link={link} isLive={live.link === 'live'} awaited={live.awaited} />
          </ProtectedView>
        )}
        {route.view === 'znodes' && (
          <ZnodesView live={live} link={link} session={session} path={route.path} />
        )}
        {route.view === 'sessions' && (
          <ProtectedView link={link} session={session}>
            <SessionsView
              key={route.path}
              link={link}
              isLive={live.link === 'live'}
              session={route.path.slice(1).toLowerCase()}
            />
          </ProtectedView>
        )}
      </main>
      {wanted !== undefined && <DiscardDialog path={route.path} onDiscard={leave} onClose={stay} />}
    </>
  )
}

const NO_LINK =
  'No data: the page cannot open its WebSocket. If you use a proxy, it must forward the Upgrade and Host headers.'

interface Routing {
  readonly route: Route
  /**
   * The address that the user wants to go to. It is set while the user is asked whether to discard
   * unsaved input.
   */
  readonly wanted: string | undefined
  readonly stay: () => void
  readonly leave: () => Promise<void>
}

function useRoute(): Routing {
  const [hash, setHash] = useState(location.hash)
  const [wanted, setWanted] = useState<string | undefined>(undefined)
  const route = parseRoute(hash)
  useLayoutEffect(() => {
    const changed = (): void => {
      const { view, path } = parseRoute(location.hash)
      if (!hasDraft() || (view === route.view && path === route.path)) return setHash(location.hash)
      setWanted(location.hash)
      history.replaceState(null, '', hash)
    }
    addEventListener('hashchange', changed)
    return () => removeEventListener('hashchange', changed)
  }, [hash])
  const leave = async (): Promise<void> => {
    history.replaceState(null, '', wanted || '#')
    setHash(wanted ?? '')
  }
  return { route, wanted, stay: () => setWanted(undefined), leave }
}

const LINK_TEXTS = {
  waiting: 'Connecting…',
  live: 'Live',
  lost: 'Reconnecting…',
} as const

function LinkState({ live }: { readonly live: LiveEnsembleState }): JSX.Element {
  const { link, self } = live
  const isBad = !liveFindings(live).hasQuorum
  return (
    <p class={`link-state ${isBad ? 'bad' : link}`} role="status">
      {isBad ? 'No quorum' : LINK_TEXTS[link]}
      {self !== undefined && self > 0 && <span>, member {self}</span>}
    </p>
  )
}

/**
 * Shows links to the other members' dashboards. The links help users who don't want to wait for the
 * automatic redirect. They also help when the page can't check which members are running.
 */
function FallbackLinks({ live }: { readonly live: LiveEnsembleState }): JSX.Element {
  const others = fallbackMembers(live)
  return (
    <p class="notice" role="status">
      {capitalize(memberNameOf(live.self ?? 0))} is not responding. The dashboard will retry
      {others.map((member, i) => (
        <span key={member.id}>
          {i === 0 ? ', and then switch to another member: ' : ', '}
          <a href={dashboardUrlOf(member, location.hash)}>member {member.id}</a>
        </span>
      ))}
      . If this continues, <a href="./">reload the page</a>.
    </p>
  )
}

function Moved({
  route,
  live,
}: {
  readonly route: Route
  readonly live: LiveEnsembleState
}): JSX.Element | null {
  const { movedFrom, view, path } = route
  if (movedFrom === undefined || live.self === undefined) return null
  return (
    <p class="notice" role="status">
      Member {movedFrom} stopped responding, so the dashboard has switched to member {live.self}.
      You may need to log in again. <a href={urlHashOf(view, path)}>Got it</a>
    </p>
  )
}
