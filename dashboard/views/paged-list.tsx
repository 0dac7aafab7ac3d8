/** A list that a member sends one page of rows at a time, and that keeps itself up to date. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { LiveAnswer } from '../../lib/wire/status/live.ts'
import { QueryTooLongError } from '../browser/live-link.ts'
import { useRemembered } from '../browser/remembered.ts'
import { PAGE_ROWS, pageStart } from '../state/pages.ts'

const REFRESH_MS = 5000
const TYPING_MS = 250
/** A member answers only a few queries of a page at a time, so a refusal usually passes soon. */
const RETRY_MS = 1000

export interface PageRequest {
  readonly from: number
  readonly count: number
}

interface PagedListProps<Row> {
  readonly title: string
  /** The label of the filter. Without a label, the list has no filter. */
  readonly label?: string | undefined
  readonly heads: readonly string[]
  readonly ask: (page: PageRequest, filter: string) => Promise<LiveAnswer<Row>>
  readonly isLive: boolean
  readonly row: (row: Row) => readonly ComponentChildren[]
  /** What to say if the list is empty. */
  readonly none?: string | undefined
}

export function PagedList<Row>(props: PagedListProps<Row>): JSX.Element {
  const { title, label, heads, row, isLive, none = 'There are none' } = props
  const [text, setText] = useRemembered<string>(`${title} filter`, '')
  const [wantedFrom, setFrom] = useRemembered<number>(`${title} from`, 0)
  const { answer, from, failure } = usePage(props, text, wantedFrom, setFrom)
  const { total = 0, rows = [], missing = [], users = [] } = answer ?? {}
  const gap = isLive ? failure : 'this member is not responding'
  return (
    <section class="panel" aria-label={title}>
      <header class="tools">
        <h1>
          {title} <small>{answer === undefined ? '' : total.toLocaleString('en')}</small>
        </h1>
        {label !== undefined && (
          <input
            type="search"
            value={text}
            placeholder={label}
            aria-label={label}
            onInput={event => {
              if (wantedFrom > 0) setFrom(0)
              setText(event.currentTarget.value)
            }}
          />
        )}
      </header>
      {gap !== undefined && (
        <p class="gap">
          {answer === undefined ? 'No data' : 'Outdated'}: {escapeName(gap)}.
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
      {answer !== undefined && total === 0 && (
        <p class="hint">
          {text === '' ? none : 'No matches'}
          {missing.length > 0 ? ' on the other members.' : '.'}
        </p>
      )}
      {total > PAGE_ROWS && <Pager from={from} total={total} onFrom={setFrom} />}
    </section>
  )
}

interface PagerProps {
  readonly from: number
  readonly total: number
  readonly onFrom: (from: number) => void
}

function Pager({ from, total, onFrom }: PagerProps): JSX.Element {
  const next = from + PAGE_ROWS
  return (
    <p class="pager">
      <button type="button" disabled={from === 0} onClick={() => onFrom(from - PAGE_ROWS)}>
        Previous
      </button>
      <span>
        {from + 1}–{Math.min(total, next)}
      </span>
      <button type="button" disabled={next >= total} onClick={() => onFrom(next)}>
        Next
      </button>
    </p>
  )
}

interface Page<Row> {
  readonly answer?: LiveAnswer<Row>
  /** The position of the answer's first row in the list. */
  readonly from: number
  /** Why the latest query has failed. */
  readonly failure?: string
}

/** Runs the query every few seconds, and shortly after the user has changed the filter. */
function usePage<Row>(
  { ask, isLive }: PagedListProps<Row>,
  text: string,
  from: number,
  onFrom: (from: number) => void,
): Page<Row> {
  const [page, setPage] = useState<Page<Row>>({ from })
  useEffect(() => {
    if (!isLive) return undefined
    let isCurrent = true
    const refresh = async (): Promise<void> => {
      try {
        const answer = await ask({ from, count: PAGE_ROWS }, text)
        if (!isCurrent) return
        const start = pageStart(from, answer.total)
        if (start === from) setPage({ answer, from })
        else onFrom(start)
        timer = setTimeout(() => void refresh(), REFRESH_MS)
      } catch (error) {
        if (!isCurrent) return
        const failure = errorMessageOf(error)
        if (error instanceof QueryTooLongError) return setPage({ from, failure })
        setPage(old => ({ ...old, failure }))
        timer = setTimeout(() => void refresh(), RETRY_MS)
      }
    }
    const isTyping = page.answer !== undefined && page.from === from
    let timer = setTimeout(() => void refresh(), isTyping ? TYPING_MS : 0)
    return () => {
      isCurrent = false
      clearTimeout(timer)
    }
  }, [isLive, text, from])
  return page
}
