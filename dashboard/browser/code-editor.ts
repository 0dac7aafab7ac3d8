/**
 * The text editor, which is CodeMirror. This module is large, so the page imports it only when a
 * user needs it.
 */
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { json } from '@codemirror/lang-json'
import { xml } from '@codemirror/lang-xml'
import {
  bracketMatching,
  foldGutter,
  foldKeymap,
  HighlightStyle,
  syntaxHighlighting,
} from '@codemirror/language'
import { openSearchPanel, search, searchKeymap } from '@codemirror/search'
import { Compartment, EditorState, type Extension, type Text, Transaction } from '@codemirror/state'
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { parseXml } from '@rgrove/parse-xml'
import { jsonSyntaxProblem, type TextFormat } from '../../client/values/text.ts'
import { EXACT_LINE_ENDS } from './line-ends.ts'

export interface EditorOptions {
  readonly text: string
  readonly format: TextFormat | undefined
  readonly label: string
  readonly isReadOnly: boolean
  /** Whether the editor takes the keyboard's focus when it appears. */
  readonly isFocused?: boolean
  /** Called after each edit, with whether the text now differs from the initial one. */
  readonly onEdit: (isChanged: boolean) => void
}

/** The colours are those of style.css, so they follow the light or dark mode. */
const COLOURS = HighlightStyle.define([
  { tag: [tags.propertyName, tags.tagName], color: 'var(--s2)' },
  { tag: [tags.string, tags.attributeValue], color: 'var(--s0)' },
  { tag: [tags.number, tags.attributeName], color: 'var(--s1)' },
  { tag: [tags.bool, tags.null], color: 'var(--s3)' },
  { tag: [tags.comment, tags.processingInstruction], color: 'var(--soft)' },
  { tag: tags.invalid, color: 'var(--bad)' },
])

const THEME = EditorView.theme({
  '&': { maxHeight: '65vh', fontSize: '0.87rem', background: 'var(--page)' },
  '&.cm-focused': { outline: '2px solid var(--accent)' },
  '.cm-scroller': { fontFamily: 'var(--mono)', overflow: 'auto' },
  '.cm-content': { minHeight: '12rem', caretColor: 'var(--ink)' },
  '.cm-gutters, .cm-panels, .cm-foldPlaceholder': {
    background: 'var(--tint)',
    color: 'var(--soft)',
    borderColor: 'var(--line)',
  },
  '.cm-textfield, .cm-button': {
    background: 'var(--panel)',
    color: 'var(--ink)',
    border: '1px solid var(--line)',
    fontSize: '100%',
  },
  '.cm-carriageReturn': { color: 'var(--soft)', fontSize: '70%', padding: '0 0.3em' },
  '.cm-searchMatch': { background: 'color-mix(in srgb, var(--warn) 30%, transparent)' },
})

const LANGUAGES: Readonly<Record<TextFormat, () => Extension>> = {
  JSON: json,
  XML: () => xml({ autoCloseTags: false }),
}

/** Characters that change the writing direction, and that CodeMirror wouldn't show by itself. */
const DIRECTION_MARKS = /[\u202a-\u202c\u2068]/

/** Shows a carriage return as letters, because many fonts lack its symbol. */
function specialCharMark(code: number, description: string | null, symbol: string): HTMLElement {
  const isCr = code === 0x0d
  return Object.assign(document.createElement('span'), {
    className: isCr ? 'cm-carriageReturn' : 'cm-specialChar',
    textContent: isCr ? 'CR' : symbol,
    title: description ?? '',
  })
}

/**
 * Replaces selected text with typed text. If Chrome did that itself, it would try to keep the
 * colour of the old text with an inline style, which the Content-Security-Policy forbids.
 */
const TYPING_OVER = EditorView.domEventHandlers({
  beforeinput: (event, view) => {
    // Only Chrome needs this. Its `event.getTargetRanges()` is empty in a shadow root.
    if (!('chrome' in window)) return false
    const shadowRoots = [view.root].filter(root => root instanceof ShadowRoot)
    const [target] = getSelection()?.getComposedRanges?.({ shadowRoots }) ?? []
    if (event.inputType !== 'insertText' || event.data === null) return false
    if (view.state.readOnly || target === undefined || target.collapsed) return false
    if (!view.contentDOM.contains(target.startContainer)) return false
    if (view.state.selection.main.empty) {
      // CodeMirror hasn't been told of the browser's selection yet.
      const anchor = view.posAtDOM(target.startContainer, target.startOffset)
      const head = view.posAtDOM(target.endContainer, target.endOffset)
      view.dispatch({ selection: { anchor, head } })
    }
    const typed = view.state.replaceSelection(event.data)
    view.dispatch(typed, { userEvent: 'input.type', scrollIntoView: true })
    return true
  },
})

export class CodeEditor {
  readonly #view: EditorView
  readonly #wrapping = new Compartment()
  readonly #initial: Text

  constructor(host: HTMLElement, options: EditorOptions) {
    const { text, format, label, isReadOnly, isFocused = false, onEdit } = options
    // In a shadow root, CodeMirror adds its styles through the CSS object model. Elsewhere it would
    // add a style element, which the Content-Security-Policy forbids.
    const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' })
    const extensions = [
      lineNumbers(),
      foldGutter(),
      highlightSpecialChars({ addSpecialChars: DIRECTION_MARKS, render: specialCharMark }),
      history(),
      bracketMatching(),
      search({ top: true }),
      keymap.of([...defaultKeymap, ...searchKeymap, ...historyKeymap, ...foldKeymap]),
      syntaxHighlighting(COLOURS),
      THEME,
      TYPING_OVER,
      format === undefined ? [] : LANGUAGES[format](),
      this.#wrapping.of([]),
      EXACT_LINE_ENDS,
      EditorState.readOnly.of(isReadOnly),
      EditorView.contentAttributes.of({ 'aria-label': label }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) onEdit(!state.doc.eq(this.#initial))
      }),
    ]
    this.#view = new EditorView({ doc: text, extensions, parent: root, root })
    this.#initial = this.#view.state.doc
    if (isFocused) this.#view.focus()
  }

  get text(): string {
    return this.#view.state.doc.toString()
  }

  /** Shows another text. Only the part that differs is replaced, so the view doesn't jump. */
  replace(text: string): void {
    const old = this.text
    const shorter = Math.min(old.length, text.length)
    let [from, end] = [0, 0]
    while (from < shorter && old[from] === text[from]) from++
    if (from === old.length && from === text.length) return
    while (end < shorter - from && old.at(-1 - end) === text.at(-1 - end)) end++
    const changes = { from, to: old.length - end, insert: text.slice(from, text.length - end) }
    this.#view.dispatch({ changes, annotations: Transaction.addToHistory.of(false) })
  }

  setWrapping(isWrapped: boolean): void {
    const effects = this.#wrapping.reconfigure(isWrapped ? EditorView.lineWrapping : [])
    this.#view.dispatch({ effects })
  }

  openSearch(): void {
    openSearchPanel(this.#view)
  }

  destroy(): void {
    this.#view.destroy()
  }
}

/** Explains why a text isn't valid in a format. Returns undefined if it is valid. */
export function syntaxFault(format: TextFormat, text: string): string | undefined {
  if (format === 'JSON') return jsonSyntaxProblem(text)
  try {
    // A document type can define entities, which the parser doesn't read.
    parseXml(text, { ignoreUndefinedEntities: text.includes('<!DOCTYPE') })
    return undefined
  } catch (error) {
    return (error as Error).message.split('\n')[0]
  }
}
