/** The field in which the user enters a znode's value: as text, as hex digits or as a file. */
import type { JSX } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import {
  type Compression,
  type DecompressedValue,
  findCompressedStream,
} from '../../client/values/compression.ts'
import { guessTextFormat, jsonSyntaxProblem } from '../../client/values/text.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import { isSameBytes } from '../../lib/base/bytes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { CodeEditor } from '../browser/code-editor.ts'
import type { EnteredValue } from '../browser/znode-save.ts'
import { faultText } from '../state/faults.ts'
import {
  bytesOfDraft,
  draftAs,
  draftFromBytes,
  type EditorDraft,
  indentedDraft,
  NOT_HEX,
  storedText,
} from '../state/znode-text.ts'
import { CodeBox } from './code-box.tsx'
import { Fault } from './dialog.tsx'

export interface ValueFieldProps {
  /** The value that the field starts with. */
  readonly content: DecompressedValue
  /**
   * Receives a function that returns the current value. The text is read only when it is needed,
   * because copying megabytes after each key would make typing slow.
   */
  readonly reader: { current: (() => EnteredValue) | undefined }
  readonly isFocused: boolean
  /** Called after each change, with whether the value now differs from `content`. */
  readonly onEdit: (isChanged: boolean) => void
}

/** A larger file could not be shown or stored, and reading it could crash the page. */
const FILE_MAX_BYTES = 256 << 20

export function ValueField({ content, reader, isFocused, onEdit }: ValueFieldProps): JSX.Element {
  const original = useMemo(() => draftFromBytes(content.bytes), [])
  const canIndent = useMemo(() => indentedDraft(original) !== undefined, [])
  // The draft that the code editor started with, and whether it differs from `content`.
  const [start, setStart] = useState({ draft: original as EditorDraft, isChanged: false })
  const [compression, setCompression] = useState(content.compression)
  const [notice, setNotice] = useState<string | undefined>(undefined)
  const editor = useRef<CodeEditor | undefined>(undefined)
  const isEdited = useRef(false)
  const { draft } = start
  const current = (): EditorDraft =>
    draft.as === 'file' ? draft : { ...draft, text: editor.current?.text ?? draft.text }
  reader.current = () => ({ draft: current(), compression })

  const report = (isChanged: boolean, chosen: Compression | undefined): void => {
    setNotice(undefined)
    setCompression(chosen)
    onEdit(isChanged || isEdited.current || chosen !== content.compression)
  }
  const restart = (next: EditorDraft, chosen: Compression | undefined): void => {
    const isChanged = !isSameBytes(bytesOfDraft(next) ?? null, content.bytes)
    editor.current = undefined
    isEdited.current = false
    setStart({ draft: next, isChanged })
    report(isChanged, chosen)
  }
  const showAs = (as: 'text' | 'hex'): void => {
    if (as === (draft.as === 'indented' ? 'text' : draft.as)) return
    const bytes = bytesOfDraft(current())
    if (bytes === undefined) return setNotice(NOT_HEX)
    const next = draftAs(as, bytes)
    if (next === undefined) return setNotice('These bytes are not UTF-8 text. Edit them as hex.')
    restart(next, compression)
  }
  const toggleIndent = (): void => {
    const now = current()
    if (now.as === 'file') return
    const stored = { as: 'text', text: storedText(now) } as const
    const next = now.as === 'indented' ? stored : indentedDraft(stored)
    if (next === undefined || jsonSyntaxProblem(now.text) !== undefined) {
      return setNotice('This needs valid JSON without whitespace between its parts.')
    }
    restart(next, compression)
  }
  const load = async (file: File): Promise<void> => {
    if (file.size > FILE_MAX_BYTES) throw new Error('This file is too large for a znode.')
    const bytes = new Uint8Array(await file.arrayBuffer())
    // Don't compress a compressed file again, unless the user then asks for it.
    const isCompressed = findCompressedStream(bytes) !== undefined
    restart({ as: 'file', name: file.name, bytes }, isCompressed ? undefined : compression)
  }

  const chooser = useRef<HTMLInputElement>(null)
  return (
    <div class="value">
      <p class="shapes" role="group" aria-label="Enter data as">
        <button
          type="button"
          aria-pressed={draft.as === 'text' || draft.as === 'indented'}
          onClick={() => showAs('text')}
        >
          Text
        </button>
        <button type="button" aria-pressed={draft.as === 'hex'} onClick={() => showAs('hex')}>
          Hex
        </button>
        <button
          type="button"
          aria-pressed={draft.as === 'file'}
          onClick={() => chooser.current?.click()}
        >
          File…
        </button>
        <input
          ref={chooser}
          type="file"
          hidden
          onChange={({ currentTarget: input }) => {
            const file = input.files?.[0]
            // Clear the input, so that the user can choose the same file again after changing it.
            input.value = ''
            if (file !== undefined)
              load(file).catch((error: unknown) => setNotice(faultText(error)))
          }}
        />
        <select
          aria-label="Compression"
          value={compression ?? ''}
          onChange={({ currentTarget: { value } }) =>
            report(start.isChanged, value === '' ? undefined : (value as Compression))
          }
        >
          <option value="">No compression</option>
          <option value="gzip">Compress with gzip</option>
          <option value="zlib">Compress with zlib</option>
        </select>
      </p>
      {draft.as === 'file' ? (
        <p role="status">
          The value is the file {escapeName(draft.name)}, with {formatCount(draft.bytes.length)}{' '}
          bytes.
        </p>
      ) : (
        <CodeBox
          key={draft.as}
          text={draft.text}
          format={draft.as === 'hex' ? undefined : guessTextFormat(draft.text)}
          label={draft.as === 'hex' ? 'Data as hex digits' : 'Data'}
          isReadOnly={false}
          isFocused={isFocused}
          onReady={ready => {
            editor.current = ready
          }}
          onEdit={isChanged => {
            isEdited.current = isChanged
            report(start.isChanged, compression)
          }}
        >
          {canIndent && draft.as !== 'hex' && (
            <button type="button" aria-pressed={draft.as === 'indented'} onClick={toggleIndent}>
              Indent
            </button>
          )}
        </CodeBox>
      )}
      {draft.as === 'indented' && (
        <p class="hint">The JSON is saved without indentation, as it was.</p>
      )}
      <Fault text={notice} />
    </div>
  )
}
