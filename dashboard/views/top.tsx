/** Shows the users, clients and paths that cause the most load in the whole ensemble. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { capitalize } from '../../lib/verdicts/findings/finding.ts'
import {
  LOAD_FIGURES,
  type LoadFigure,
  type LoadRanking,
  type LoadRates,
  NO_USER,
  shownPath,
} from '../../lib/wire/status/top.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { useRemembered } from '../browser/remembered.ts'
import { formatFigure } from '../state/load.ts'
import { urlHashOf } from '../state/route.ts'
import { SessionLink } from './session-link.tsx'

const ROWS = 15
const REFRESH_MS = 2000

const MEANINGS: Readonly<Record<LoadFigure, string>> = {
  requests: 'Reads and writes',
  writes: 'Requests that change znodes',
  bytes: 'Bytes of requests, replies and events',
  watches: 'Watches that are set',
  events: 'Notifications that are sent',
}

interface TopProps {
  readonly link: LiveLink
  readonly isLive: boolean
  readonly awaited: readonly number[]
}

export function TopView({ link, isLive, awaited }: TopProps): JSX.Element {
  const [by, setBy] = useRemembered<LoadFigure>('by', 'requests')
  // Observers without a `server.N` line are known only when the voters have answered.
  const { top, failure } = useTop(link, isLive && awaited.length === 0, by)
  const gap = isLive ? failure : 'this member is not responding'
  const shared = { by, onBy: setBy, isMeasured: top?.isMeasured === true }
  return (
    <>
      {gap !== undefined && (
        <p class="gap">
          {top === undefined ? 'No data' : 'Outdated'}: {escapeName(gap)}.
        </p>
      )}
      {top?.isMeasured === false && top.clients.length + top.paths.length > 0 && (
        <p class="gap">
          Incomplete: a member has only just begun to measure, so its load is missing.
        </p>
      )}
      {top?.missing.map(({ member, reason }) => (
        <p key={member} class="gap">
          No data from member {member}: {escapeName(reason)}.
        </p>
      ))}
      {top?.users !== undefined && (
        <Ranking
          {...shared}
          title="Users"
          heads={['User']}
          rows={top.users}
          cells={({ user }) => [escapeName(user ?? NO_USER)]}
        />
      )}
      <Ranking
        {...shared}
        title="Clients"
        heads={['Address', 'Session', 'Member', 'User']}
        rows={top?.clients ?? []}
        cells={({ address, session, member, user }) => [
          escapeName(address),
          session === null ? 'several' : <SessionLink session={session} />,
          member || '–',
          escapeName(user ?? '–'),
        ]}
      />
      <Ranking
        {...shared}
        title="Paths"
        heads={['Path']}
        rows={top?.paths ?? []}
        cells={row => [
          <a href={urlHashOf('znodes', row.path)} title={escapeName(shownPath(row))}>
            {escapeName(shownPath(row))}
          </a>,
        ]}
      />
    </>
  )
}

interface RankingProps<Row> {
  readonly title: string
  readonly heads: readonly string[]
  readonly rows: readonly Row[]
  readonly cells: (row: Row) => readonly ComponentChildren[]
  readonly by: LoadFigure
  readonly onBy: (by: LoadFigure) => void
  readonly isMeasured: boolean
}

function Ranking<Row extends LoadRates>(props: RankingProps<Row>): JSX.Element {
  const { title, heads, rows, cells, by, onBy, isMeasured } = props
  return (
    <section class="panel ranking" aria-label={title}>
      <h1>{title}</h1>
      <div class="scroll">
        <table>
          <thead>
            <tr>
              {heads.map(head => (
                <th key={head} scope="col">
                  {head}
                </th>
              ))}
              {LOAD_FIGURES.map(name => (
                <th
                  key={name}
                  scope="col"
                  class="figure"
                  aria-sort={name === by ? 'descending' : undefined}
                >
                  <button type="button" title={MEANINGS[name]} onClick={() => onBy(name)}>
                    {capitalize(name)}/s{name === by && <span aria-hidden="true"> ▾</span>}
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row, i) => (
              <tr key={i}>
                {cells(row).map((cell, at) => (
                  <td key={heads[at]}>{cell}</td>
                ))}
                {LOAD_FIGURES.map(name => (
                  <td key={name} class="figure">
                    {formatFigure(row[name], name === 'bytes' ? 'bytes' : '')}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length === 0 && <p class="hint">{isMeasured ? `No ${by} now.` : 'Measuring…'}</p>}
    </section>
  )
}

interface PolledTop {
  readonly top?: LoadRanking
  /** Why the latest query has failed. */
  readonly failure?: string
}

/**
 * Polls the ranking only while the browser tab is visible, because the members keep counting
 * requests by client and path for as long as they are polled.
 */
function useTop(link: LiveLink, isLive: boolean, by: LoadFigure): PolledTop {
  const [polled, setPolled] = useState<PolledTop>({})
  useEffect(() => {
    if (!isLive) return undefined
    let isCurrent = true
    const refresh = (): void => {
      if (document.hidden) return
      link.ask({ ask: 'top', by, count: ROWS }).then(
        top => isCurrent && setPolled({ top }),
        error => isCurrent && setPolled(old => ({ ...old, failure: errorMessageOf(error) })),
      )
    }
    refresh()
    const timer = setInterval(refresh, REFRESH_MS)
    return () => {
      isCurrent = false
      clearInterval(timer)
    }
  }, [isLive, by])
  return polled
}
