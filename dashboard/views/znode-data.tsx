import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import { hexDump } from '../../lib/base/hex-dump.ts'
import { shownText } from '../../lib/base/shown.ts'
import { prettyJson, textOf } from '../state/znode-text.ts'

const SHAPES = ['Text', 'JSON', 'Hex'] as const
type Shape = (typeof SHAPES)[number]

/**
 * More data than this is shown only on request, because a browser takes a second to draw a
 * megabyte.
 */
const SHOWN_BYTES = 64 * 1024

export function ZnodeData({ data }: { readonly data: Uint8Array | null }): JSX.Element {
  const [chosen, setChosen] = useState<Shape | undefined>(undefined)
  const [isWhole, setWhole] = useState(false)
  const shapes = useMemo(() => shapesOf(data ?? new Uint8Array(0)), [data])
  if (data === null || data.length === 0) {
    return <p class="hint">{data === null ? 'No data (null).' : 'No data (empty).'}</p>
  }
  const shape = chosen !== undefined && shapes.has(chosen) ? chosen : [...shapes.keys()][0]!
  const isCut = !isWhole && data.length > SHOWN_BYTES
  return (
    <>
      <p class="shapes" role="group" aria-label="Show data as">
        {SHAPES.map(each => (
          <button
            key={each}
            type="button"
            disabled={!shapes.has(each)}
            aria-pressed={each === shape}
            onClick={() => setChosen(each)}
          >
            {each}
          </button>
        ))}
      </p>
      <pre class="data" tabIndex={0}>
        {shapes.get(shape)?.(isCut ? SHOWN_BYTES : Number.POSITIVE_INFINITY)}
      </pre>
      {isCut && (
        <button type="button" onClick={() => setWhole(true)}>
          Show all {data.length.toLocaleString('en')} bytes
        </button>
      )}
    </>
  )
}

/** The formats that fit the data, best first. Each is computed when it is shown. */
function shapesOf(data: Uint8Array): ReadonlyMap<Shape, (limit: number) => string> {
  const shapes = new Map<Shape, (limit: number) => string>()
  const text = textOf(data)
  const json = text !== undefined && /^\s*[[{]/.test(text) ? prettyJson(text) : undefined
  if (json !== undefined) shapes.set('JSON', limit => shownText(json.slice(0, limit)))
  if (text !== undefined) shapes.set('Text', limit => shownText(text.slice(0, limit)))
  shapes.set('Hex', limit => hexDump(data.subarray(0, limit)))
  return shapes
}
