/** The data of a znode, as its application reads it. */
import type { JSX } from 'preact'
import { useMemo, useState } from 'preact/hooks'
import type { DecompressedValue } from '../../client/values/compression.ts'
import { decodeIfUtf8, guessTextFormat, prettyPrint } from '../../client/values/text.ts'
import { formatBytes } from '../../lib/base/amounts.ts'
import { escapeText } from '../../lib/base/escape-text.ts'
import { hexDump } from '../../lib/base/hex-dump.ts'
import { useContent } from '../browser/compression.ts'
import { CodeBox } from './code-box.tsx'

type Shape = 'Text' | 'JSON' | 'XML' | 'Hex'

/** More data than this is shown only on request, in the editor, which draws only visible lines. */
const SHOWN_BYTES = 64 * 1024

export function ZnodeData({ data }: { readonly data: Uint8Array | null }): JSX.Element {
  const content = useContent(data)
  if (data === null || data.length === 0) {
    return <p class="hint">{data === null ? 'No data (null).' : 'No data (empty).'}</p>
  }
  if (content === undefined) return <p class="hint">Decompressing…</p>
  return <Shapes data={data} content={content} />
}

function Shapes(props: {
  readonly data: Uint8Array
  readonly content: DecompressedValue
}): JSX.Element {
  const { data, content } = props
  const [chosen, setChosen] = useState<Shape | undefined>(undefined)
  const [isWhole, setWhole] = useState(false)
  const shapes = useMemo(() => shapesOf(content), [content])
  const shape = chosen !== undefined && shapes.has(chosen) ? chosen : [...shapes.keys()][0]!
  const { length } = content.bytes
  const isLong = length > SHOWN_BYTES
  const limit = isLong && !isWhole ? SHOWN_BYTES : Number.POSITIVE_INFINITY
  const text = useMemo(() => shapes.get(shape)!(limit), [shapes, shape, limit])
  return (
    <>
      <p class="shapes" role="group" aria-label="Show data as">
        {(['Text', shapes.has('XML') ? 'XML' : 'JSON', 'Hex'] as const).map(each => (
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
      {content.compression !== undefined && (
        <p class="hint">
          Compressed with {content.compression}, from {formatBytes(length)} to{' '}
          {formatBytes(data.length)}.
        </p>
      )}
      {content.fault !== undefined && <p class="hint">The value {content.fault}.</p>}
      {isLong && isWhole ? (
        <CodeBox key={shape} text={text} format={guessTextFormat(text)} label="Data" isReadOnly />
      ) : (
        <pre class="data" tabIndex={0}>
          {escapeText(text)}
        </pre>
      )}
      {isLong && !isWhole && (
        <button type="button" onClick={() => setWhole(true)}>
          Show all {length.toLocaleString('en')} bytes
        </button>
      )}
    </>
  )
}

/** A hex dump takes five times the size of its data, so it ends after this many bytes. */
const HEX_MAX_BYTES = 8 << 20
const INDENT_AGAIN_MAX_BYTES = 1 << 20

/** The formats that fit the data, best first. Each is cut to `limit` when it is shown. */
function shapesOf({ bytes }: DecompressedValue): ReadonlyMap<Shape, (limit: number) => string> {
  const shapes = new Map<Shape, (limit: number) => string>()
  const text = decodeIfUtf8(bytes)
  if (text !== undefined) {
    // Indenting megabytes takes a while, so skip it if the application has already done it.
    const isIndented =
      bytes.length > INDENT_AGAIN_MAX_BYTES && /^.*\r?\n[ \t]/.test(text.slice(0, 200))
    const [format, lines] = [guessTextFormat(text), isIndented ? undefined : prettyPrint(text)]
    if (format !== undefined && lines !== undefined)
      shapes.set(format, limit => lines.slice(0, limit))
    shapes.set('Text', limit => text.slice(0, limit))
  }
  shapes.set('Hex', limit => {
    const dump = hexDump(bytes.subarray(0, Math.min(limit, HEX_MAX_BYTES)))
    const isCut = Math.min(limit, bytes.length) > HEX_MAX_BYTES
    return isCut ? `${dump}\nOnly the first ${formatBytes(HEX_MAX_BYTES)} are shown.` : dump
  })
  return shapes
}
