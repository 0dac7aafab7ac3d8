/**
 * Makes CodeMirror keep each line end as it is. Lines are split only at LF, so a CR stays in the
 * text, and a CR with its LF is edited as one character.
 */
import {
  EditorSelection,
  EditorState,
  type Extension,
  Prec,
  RangeSet,
  type Text,
} from '@codemirror/state'
import { Decoration, EditorView, keymap } from '@codemirror/view'

function isCrLfAt(doc: Text, at: number): boolean {
  return at >= 0 && doc.sliceString(at, at + 2) === '\r\n'
}

/** For CodeMirror, a line ends after its CR. Text that is typed there would split the pair. */
const CURSOR_BEFORE_CR = EditorState.transactionFilter.of(transaction => {
  const { newDoc, newSelection } = transaction
  const outside = (at: number): number => (isCrLfAt(newDoc, at - 1) ? at - 1 : at)
  const ranges = newSelection.ranges.map(range => {
    const [anchor, head] = [outside(range.anchor), outside(range.head)]
    if (anchor === range.anchor && head === range.head) return range
    return EditorSelection.range(anchor, head, range.goalColumn)
  })
  if (ranges.every((range, i) => range === newSelection.ranges[i])) return transaction
  const selection = EditorSelection.create(ranges, newSelection.mainIndex)
  return [transaction, { selection, sequential: true }]
})

const PAIR = Decoration.mark({})

/** Lets the arrow keys, Backspace and Delete treat a pair next to the cursor as one character. */
const PAIRS_AT_CURSOR = EditorView.atomicRanges.of(({ state: { doc, selection } }) => {
  const { head } = selection.main
  const starts = [head - 2, head].filter(at => isCrLfAt(doc, at))
  return RangeSet.of(starts.map(at => PAIR.range(at, at + 2)))
})

/** Ends a new line with CRLF if the current line, or else the one before the last, ends so. */
function insertCrLf(view: EditorView): boolean {
  const { state } = view
  const { from } = state.selection.main
  const line = state.doc.lineAt(from)
  const end = line.number < state.doc.lines ? line.to : line.from - 1
  if (state.readOnly || !isCrLfAt(state.doc, end - 1)) return false
  const [indent] = /^[ \t]*/.exec(line.text.slice(0, from - line.from))!
  view.dispatch(state.replaceSelection(`\r\n${indent}`), {
    userEvent: 'input',
    scrollIntoView: true,
  })
  return true
}

export const EXACT_LINE_ENDS: Extension = [
  EditorState.lineSeparator.of('\n'),
  CURSOR_BEFORE_CR,
  PAIRS_AT_CURSOR,
  Prec.high(keymap.of([{ key: 'Enter', run: insertCrLf, shift: insertCrLf }])),
]
