/** The frame around the views, with the state of the connection. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { addressAt } from '../browser/fallback.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { useStore } from '../browser/store.ts'
import type { PageSession } from '../browser/zk.ts'
import { capital, fallbackMembers, nameOf } from '../state/ensemble.ts'
import type { Live } from '../state/live.ts'
import { hashOf, type Route, routeOf, VIEWS } from '../state/route.ts'
import { EnsembleView } from './ensemble.tsx'
import { LoadView } from './load.tsx'
import { SessionsView } from './sessions.tsx'
import { ZnodesView } from './znodes.tsx'

export interface AppProps {
  readonly link: LiveLink
  readonly session: PageSession
}

export function App({ link, session }: AppProps): JSX.Element {
  const live = useStore(link.live)
  const route = useRoute()
  return (
    <>
      <header class="bar">
        <a class="brand" href={hashOf('ensemble')}>
          zkcluster
        </a>
        <nav aria-label="Views">
          {VIEWS.map(view => (
            <a
              key={view}
              href={hashOf(view)}
              aria-current={view === route.view ? 'page' : undefined}
            >
              {capital(view)}
            </a>
          ))}
        </nav>
        <LinkState live={live} />
      </header>
      <Moved route={route} live={live} />
      {live.link === 'lost' && <FallbackLinks live={live} />}
      <main>
        {route.view === 'ensemble' && <EnsembleView live={live} />}
        {route.view === 'load' && <LoadView live={live} />}
        {route.view === 'znodes' && (
          <ZnodesView live={live} link={link} session={session} path={route.path} />
        )}
        {route.view === 'sessions' && <SessionsView link={link} isLive={live.link === 'live'} />}
      </main>
    </>
  )
}

function useRoute(): Route {
  const [route, setRoute] = useState(() => routeOf(location.hash))
  useEffect(() => {
    const changed = (): void => setRoute(routeOf(location.hash))
    addEventListener('hashchange', changed)
    return () => removeEventListener('hashchange', changed)
  }, [])
  return route
}

const LINK_TEXTS = {
  waiting: 'Connecting…',
  live: 'Live',
  lost: 'Reconnecting…',
} as const

function LinkState({ live: { link, self } }: { readonly live: Live }): JSX.Element {
  return (
    <p class={`link-state ${link}`} role="status">
      {LINK_TEXTS[link]}
      {self !== undefined && self > 0 && <span>, member {self}</span>}
    </p>
  )
}

/**
 * Links to other members, for users who do not want to wait, or if the page cannot check which
 * members run.
 */
function FallbackLinks({ live }: { readonly live: Live }): JSX.Element {
  const others = fallbackMembers(live)
  return (
    <p class="notice" role="status">
      {capital(nameOf(live.self ?? 0))} does not answer. The page tries again
      {others.map((member, i) => (
        <span key={member.id}>
          {i === 0 ? ', then goes to another member: ' : ', '}
          <a href={addressAt(member, location.hash)}>member {member.id}</a>
        </span>
      ))}
      . If this lasts, <a href="./">load it anew</a>.
    </p>
  )
}

function Moved({
  route,
  live,
}: {
  readonly route: Route
  readonly live: Live
}): JSX.Element | null {
  const { movedFrom, view, path } = route
  if (movedFrom === undefined || live.self === undefined) return null
  return (
    <p class="notice" role="status">
      Member {movedFrom} did not answer any more. This page now comes from member {live.self}; log
      in again where znodes need it. <a href={hashOf(view, path)}>Got it</a>
    </p>
  )
}
