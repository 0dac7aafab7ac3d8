/** Lists of sessions, watches and recent expiries, one page of rows at a time. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { formatDuration } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { LiveAnswer } from '../../lib/wire/live.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { clockTime } from '../state/load.ts'
import { urlHashOf } from '../state/route.ts'

const ROWS = 100
const REFRESH_MS = 5000
const TYPING_MS = 250

interface SessionsProps {
  readonly link: LiveLink
  readonly isLive: boolean
}

export function SessionsView({ link, isLive }: SessionsProps): JSX.Element {
  const [filter, setFilter] = useState('')
  const [path, setPath] = useState('')
  const [expired, setExpired] = useState('')
  return (
    <div class="stacked">
      <Pages
        title="Sessions"
        label="Session, address or user"
        text={filter}
        onText={setFilter}
        heads={['Session', 'Address', 'Member', 'Idle', 'Timeout', 'Ephemerals', 'Watches', 'User']}
        ask={from => link.ask({ ask: 'sessions', from, count: ROWS, filter })}
        isLive={isLive}
        row={row => [
          <code>{escapeName(row.session)}</code>,
          escapeName(row.address),
          row.member || '–',
          formatDuration(row.idleMs),
          formatDuration(row.timeoutMs),
          row.ephemerals ?? '–',
          row.watches ?? '–',
          escapeName(row.user ?? '–'),
        ]}
      />
      <Pages
        title="Watches"
        label="Znode or subtree"
        text={path}
        onText={setPath}
        heads={['Path', 'Session', 'Member', 'Of']}
        ask={from => link.ask({ ask: 'watches', from, count: ROWS, path })}
        isLive={isLive}
        row={row => [
          <a href={urlHashOf('znodes', row.path)}>{escapeName(row.path)}</a>,
          <code>{escapeName(row.session)}</code>,
          row.member || '–',
          row.isOfChildren ? 'children' : 'data',
        ]}
      />
      <Pages
        title="Recent expiries"
        label="Expired id, address or user"
        text={expired}
        onText={setExpired}
        heads={['Time', 'Session', 'Client', 'User', 'Member', 'Timeout', 'Ephemerals', 'Cause']}
        ask={from => link.ask({ ask: 'expiries', from, count: ROWS, filter: expired })}
        isLive={isLive}
        row={row => [
          clockTime(row.atMs),
          <code>{escapeName(row.session)}</code>,
          escapeName(row.client ?? '–'),
          escapeName(row.identity ?? '–'),
          row.member || '–',
          formatDuration(row.timeoutMs),
          row.ephemerals,
          <span class="cause">{escapeName(row.why)}</span>,
        ]}
      />
    </div>
  )
}

interface PagesProps<Row> {
  readonly title: string
  readonly label: string
  readonly text: string
  readonly onText: (text: string) => void
  readonly heads: readonly string[]
  readonly ask: (from: number) => Promise<LiveAnswer<Row>>
  readonly isLive: boolean
  readonly row: (row: Row) => readonly ComponentChildren[]
}

function Pages<Row>(props: PagesProps<Row>): JSX.Element {
  const { title, label, text, onText, heads, row } = props
  const [from, setFrom] = useState(0)
  const answer = useAnswer(props, from)
  const { total = 0, rows = [], missing = [], unconnected = 0, users = [] } = answer ?? {}
  return (
    <section class="panel" aria-label={title}>
      <header class="tools">
        <h1>
          {title}{' '}
          <small>{answer === undefined ? '' : (total + unconnected).toLocaleString('en')}</small>
        </h1>
        <input
          type="search"
          value={text}
          placeholder={label}
          aria-label={label}
          onInput={event => {
            setFrom(0)
            onText(event.currentTarget.value)
          }}
        />
      </header>
      {!props.isLive && (
        <p class="gap">
          {answer === undefined ? 'No data' : 'Outdated'}: this member is not responding.
        </p>
      )}
      {missing.map(({ member, reason }) => (
        <p key={member} class="gap">
          No data from member {member}: {escapeName(reason)}.
        </p>
      ))}
      {users.length > 0 && (
        <p class="hint">
          By user:{' '}
          {users
            .map(({ user, sessions }) => `${escapeName(user)} (${sessions.toLocaleString('en')})`)
            .join(', ')}
        </p>
      )}
      {unconnected > 0 && (
        <p class="hint">
          Disconnected sessions, which are not listed: {unconnected.toLocaleString('en')}.
        </p>
      )}
      <div class="scroll">
        <table>
          <thead>
            <tr>
              {heads.map(head => (
                <th key={head} scope="col">
                  {head}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((each, i) => (
              <tr key={i}>
                {row(each).map((cell, at) => (
                  <td key={heads[at]}>{cell}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {answer !== undefined && total + unconnected === 0 && (
        <p class="hint">
          {text === '' ? 'There are none' : 'No matches'}
          {missing.length > 0 ? ' on the other members.' : '.'}
        </p>
      )}
      {total > ROWS && (
        <p class="pager">
          <button type="button" disabled={from === 0} onClick={() => setFrom(from - ROWS)}>
            Previous
          </button>
          <span>
            {from + 1}–{Math.min(total, from + ROWS)}
          </span>
          <button
            type="button"
            disabled={from + ROWS >= total}
            onClick={() => setFrom(from + ROWS)}
          >
            Next
          </button>
        </p>
      )}
    </section>
  )
}

/**
 * Runs the query `ask`, and repeats it every few seconds. It also runs the query shortly after the
 * user has typed a search text.
 */
function useAnswer<Row>(
  { ask, isLive, text }: PagesProps<Row>,
  from: number,
): LiveAnswer<Row> | undefined {
  const [answer, setAnswer] = useState<LiveAnswer<Row> | undefined>(undefined)
  useEffect(() => {
    if (!isLive) return undefined
    let isCurrent = true
    const refresh = (): void => {
      // On an error, keep the old rows. A lost connection is already reported at the top of the
      // page.
      ask(from).then(
        found => isCurrent && setAnswer(found),
        () => {},
      )
    }
    const soon = setTimeout(refresh, answer === undefined ? 0 : TYPING_MS)
    const timer = setInterval(refresh, REFRESH_MS)
    return () => {
      isCurrent = false
      clearTimeout(soon)
      clearInterval(timer)
    }
  }, [isLive, text, from])
  return answer
}
