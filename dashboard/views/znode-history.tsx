/** The earlier values of a znode, and the differences between them. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { shownText } from '../../lib/base/shown.ts'
import { changeOf } from '../state/change.ts'
import type { DiffLine } from '../state/diff.ts'
import type { Past } from '../state/history.ts'
import { clockTime } from '../state/load.ts'

/** Maximum number of lines of a diff. */
const LINES_MAX = 500

export function ZnodeHistory({ past }: { readonly past: readonly Past[] }): JSX.Element | null {
  const [chosen, setChosen] = useState<Past | undefined>(undefined)
  if (past.length < 2) return null
  const shown = chosen !== undefined && past.includes(chosen) ? chosen : past[0]!
  const before = past[past.indexOf(shown) + 1]
  return (
    <section class="history" aria-labelledby="history">
      <h2 id="history">Changes since you opened it</h2>
      <ol>
        {past.slice(0, -1).map(each => (
          <li key={`${each.mzxid} ${each.atMs}`}>
            <button
              type="button"
              aria-pressed={each === shown}
              // Choosing the newest change clears the selection. Without a selection, the view
              // always shows the newest change.
              onClick={() => setChosen(each === past[0] ? undefined : each)}
            >
              {each.version === null ? 'deleted' : `version ${each.version}`}{' '}
              <time dateTime={new Date(each.atMs).toISOString()}>{clockTime(each.atMs)}</time>
            </button>
          </li>
        ))}
      </ol>
      {before !== undefined && <Change change={changeOf(before, shown)} />}
    </section>
  )
}

const WORDS: Readonly<Record<DiffLine['sign'], string>> = {
  '+': 'added',
  '-': 'removed',
  ' ': 'same',
  '…': 'left-out',
}

function Change({ change }: { readonly change: ReturnType<typeof changeOf> }): JSX.Element {
  return typeof change === 'string' ? <p class="hint">{change}</p> : <Diff lines={change} />
}

function Diff({ lines }: { readonly lines: readonly DiffLine[] }): JSX.Element {
  return (
    <pre class="data diff" tabIndex={0} aria-label="What changed">
      {lines.slice(0, LINES_MAX).map(({ sign, text }, i) => (
        <span key={i} class={WORDS[sign]}>
          {`${sign} ${shownText(text)}`}
        </span>
      ))}
      {lines.length > LINES_MAX &&
        `and ${(lines.length - LINES_MAX).toLocaleString('en')} lines more`}
    </pre>
  )
}
