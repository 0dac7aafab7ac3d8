/** The earlier values of a znode, and the differences between them. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ValueChange } from '../../client/values/change.ts'
import type { DiffLine } from '../../client/values/diff.ts'
import { escapeText } from '../../lib/base/escape-text.ts'
import { decompress } from '../browser/compression.ts'
import { changeBetween } from '../state/change.ts'
import type { PastValue } from '../state/history.ts'
import { clockTime } from '../state/load.ts'

/** Maximum number of lines of a diff. */
const LINES_MAX = 500
/** Longer lines are cut, because a browser takes seconds to draw a line of megabytes. */
const LINE_MAX_LENGTH = 2000
/**
 * Larger values are compared only on request. Comparing them blocks the page for a moment, and an
 * application may rewrite such a value every few seconds.
 */
const AUTOMATIC_MAX_BYTES = 1 << 20

export function ZnodeHistory({
  past,
}: {
  readonly past: readonly PastValue[]
}): JSX.Element | null {
  const [chosen, setChosen] = useState<PastValue | undefined>(undefined)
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
      {before !== undefined && (
        <Comparison
          before={before}
          after={shown}
          isWanted={shown === chosen}
          onWanted={() => setChosen(shown)}
        />
      )}
    </section>
  )
}

const WORDS: Readonly<Record<DiffLine['sign'], string>> = {
  '+': 'added',
  '-': 'removed',
  ' ': 'same',
  '…': 'left-out',
}

interface ComparisonProps {
  readonly before: PastValue
  readonly after: PastValue
  /** True if the user has chosen this change. */
  readonly isWanted: boolean
  readonly onWanted: () => void
}

function Comparison({ before, after, isWanted, onWanted }: ComparisonProps): JSX.Element | null {
  const [result, setResult] = useState<{ readonly change: ValueChange | undefined } | undefined>()
  useEffect(() => {
    let isCurrent = true
    const compare = async (): Promise<void> => {
      const [old, now] = [await decompress(before.data), await decompress(after.data)]
      if (!isCurrent) return
      const isDue = isWanted || Math.max(old.bytes.length, now.bytes.length) <= AUTOMATIC_MAX_BYTES
      const change = isDue
        ? changeBetween({ ...before, content: old }, { ...after, content: now })
        : undefined
      setResult({ change })
    }
    void compare()
    return () => {
      isCurrent = false
    }
  }, [before, after, isWanted])
  if (result === undefined) return null
  const { change } = result
  if (change === undefined) {
    return (
      <button type="button" onClick={onWanted}>
        Show what changed
      </button>
    )
  }
  return typeof change === 'string' ? <p class="hint">{change}</p> : <Diff lines={change} />
}

function Diff({ lines }: { readonly lines: readonly DiffLine[] }): JSX.Element {
  return (
    <pre class="data diff" tabIndex={0} aria-label="What changed">
      {lines.slice(0, LINES_MAX).map(({ sign, text }, i) => (
        <span key={i} class={WORDS[sign]}>
          {`${sign} ${escapeText(text.slice(0, LINE_MAX_LENGTH))}`}
          {text.length > LINE_MAX_LENGTH && '…'}
        </span>
      ))}
      {lines.length > LINES_MAX &&
        `and ${(lines.length - LINES_MAX).toLocaleString('en')} lines more`}
    </pre>
  )
}
