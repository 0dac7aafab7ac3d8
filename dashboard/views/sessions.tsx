/** Lists of sessions, watches and recent expiries, for the whole ensemble or for one session. */
import type { JSX } from 'preact'
import { formatDuration } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { WatchKind } from '../../lib/wire/status/live.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { clockTime } from '../state/load.ts'
import { urlHashOf } from '../state/route.ts'
import { PagedList } from './paged-list.tsx'
import { SessionLink } from './session-link.tsx'

const KINDS: Readonly<Record<WatchKind, string>> = {
  data: 'data',
  children: 'children',
  persistent: 'persistent',
  recursive: 'recursive',
  dataOrPersistent: 'data, persistent or recursive',
  childrenOrPersistent: 'children or persistent',
}

const NO_CONNECTION =
  'No member has listed a connection. The session keeps its ephemeral znodes until it expires.'

interface SessionsProps {
  readonly link: LiveLink
  readonly isLive: boolean
  /** The id of the session to show, or '' for all sessions. */
  readonly session: string
}

export function SessionsView(props: SessionsProps): JSX.Element {
  return (
    <div class="stacked">
      <Sessions {...props} />
      {props.session !== '' && <Ephemerals {...props} />}
      <Watches {...props} />
      <Expiries {...props} />
    </div>
  )
}

function Sessions({ link, isLive, session }: SessionsProps): JSX.Element {
  const isOne = session !== ''
  return (
    <PagedList
      title={isOne ? 'Session' : 'Sessions'}
      label={isOne ? undefined : 'Session, address or user, or /path'}
      none={isOne ? `Session ${escapeName(session)} was not found` : undefined}
      heads={['Session', 'Address', 'Member', 'Idle', 'Timeout', 'Ephemerals', 'Watches', 'User']}
      ask={(page, filter) => link.ask({ ask: 'sessions', ...page, filter: session || filter })}
      isLive={isLive}
      row={row => [
        <SessionLink session={row.session} />,
        row.address === null ? (
          <span title={NO_CONNECTION}>no connection found</span>
        ) : (
          escapeName(row.address)
        ),
        row.member || '–',
        formatDuration(row.idleMs),
        formatDuration(row.timeoutMs),
        row.ephemerals ?? '–',
        row.watches ?? '–',
        escapeName(row.user ?? '–'),
      ]}
    />
  )
}

function Ephemerals({ link, isLive, session }: SessionsProps): JSX.Element {
  return (
    <PagedList
      title="Ephemeral znodes"
      heads={['Path']}
      ask={page => link.ask({ ask: 'ephemerals', ...page, session })}
      isLive={isLive}
      row={({ path }) => [<a href={urlHashOf('znodes', path)}>{escapeName(path)}</a>]}
    />
  )
}

function Watches({ link, isLive, session }: SessionsProps): JSX.Element {
  return (
    <PagedList
      title="Watches"
      label="Znode or subtree"
      heads={['Path', 'Session', 'Member', 'Kind']}
      ask={(page, path) => link.ask({ ask: 'watches', ...page, path, session })}
      isLive={isLive}
      row={row => [
        <a href={urlHashOf('znodes', row.path)}>{escapeName(row.path)}</a>,
        <SessionLink session={row.session} />,
        row.member || '–',
        KINDS[row.kind],
      ]}
    />
  )
}

function Expiries({ link, isLive, session }: SessionsProps): JSX.Element {
  const isOne = session !== ''
  return (
    <PagedList
      title={isOne ? 'Expiry' : 'Recent expiries'}
      label={isOne ? undefined : 'Expired id, address or user'}
      none={isOne ? 'No expiry is recorded' : undefined}
      heads={['Time', 'Session', 'Client', 'User', 'Member', 'Timeout', 'Ephemerals', 'Cause']}
      ask={(page, filter) => link.ask({ ask: 'expiries', ...page, filter: session || filter })}
      isLive={isLive}
      row={row => [
        clockTime(row.atMs),
        <SessionLink session={row.session} />,
        escapeName(row.client ?? '–'),
        escapeName(row.identity ?? '–'),
        row.member || '–',
        formatDuration(row.timeoutMs),
        row.ephemerals,
        <span class="cause">{escapeName(row.why)}</span>,
      ]}
    />
  )
}
