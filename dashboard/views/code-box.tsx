/** A text in the code editor, with the editor's buttons. The editor is loaded on first use. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { CodeEditor, EditorOptions } from '../browser/code-editor.ts'
import { Fault } from './dialog.tsx'

export interface CodeBoxProps extends Omit<EditorOptions, 'onEdit'> {
  readonly onEdit?: EditorOptions['onEdit']
  /** Receives the editor, from which the current text can be read. */
  readonly onReady?: (editor: CodeEditor) => void
  /** More buttons. */
  readonly children?: ComponentChildren
}

const NOT_LOADED =
  'The editor could not be loaded. Reload the page, because the member may have been upgraded.'

/**
 * A read-only box follows changes of `text`. An editable box takes `text` only once, so give it a
 * new key to start again.
 */
export function CodeBox(props: CodeBoxProps): JSX.Element {
  const { text, isReadOnly, children } = props
  const host = useRef<HTMLDivElement>(null)
  const latest = useRef(props)
  latest.current = props
  const [editor, setEditor] = useState<CodeEditor | undefined>(undefined)
  const [fault, setFault] = useState<string | undefined>(undefined)
  const [isWrapped, setWrapped] = useState(false)
  useEffect(() => {
    let created: CodeEditor | undefined
    let isGone = false
    import('../browser/code-editor.ts').then(
      ({ CodeEditor: Editor }) => {
        if (isGone) return
        const onEdit = (isChanged: boolean): void => latest.current.onEdit?.(isChanged)
        created = new Editor(host.current!, { ...latest.current, onEdit })
        setEditor(created)
        latest.current.onReady?.(created)
      },
      () => setFault(NOT_LOADED),
    )
    return () => {
      isGone = true
      created?.destroy()
    }
  }, [])
  useEffect(() => {
    if (isReadOnly) editor?.replace(text)
  }, [editor, text])
  useEffect(() => editor?.setWrapping(isWrapped), [editor, isWrapped])
  return (
    <div class="code">
      <p class="shapes" role="group" aria-label="Editor">
        <button type="button" disabled={editor === undefined} onClick={() => editor?.openSearch()}>
          Find in data
        </button>
        <button type="button" aria-pressed={isWrapped} onClick={() => setWrapped(!isWrapped)}>
          Wrap lines
        </button>
        {children}
      </p>
      <Fault text={fault} />
      <div ref={host} />
    </div>
  )
}
