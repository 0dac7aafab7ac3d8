import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import { guessTextFormat, jsonSyntaxProblem } from '../../client/values/text.ts'
import type { ZnodeData } from '../../client/znodes.ts'
import { escapeText } from '../../lib/base/escape-text.ts'
import type { CodeEditor } from '../browser/code-editor.ts'
import { decompress } from '../browser/compression.ts'
import { useDraft } from '../browser/drafts.ts'
import { preventRedirect } from '../browser/fallback.ts'
import { checkSize, dataToSave, type ReplacedValue, syntaxWarning } from '../browser/znode-save.ts'
import { draftFromBytes, type EditorDraft, indentedDraft, storedText } from '../state/znode-text.ts'
import { CodeBox } from './code-box.tsx'
import { Fault, useAction } from './dialog.tsx'

export interface EditorProps {
  readonly zk: ZkClient
  readonly path: string
  /** The present data, which other clients may change during the edit. */
  readonly latest: ZnodeData
  /** Returns the size of the largest request that the members accept. */
  readonly requestMaxBytes: () => number
  readonly onClose: () => void
}

/**
 * The editor for a znode's data. Saving fails if the znode's version has changed since the edit
 * began.
 */
export function ZnodeEditor(props: EditorProps): JSX.Element {
  const { latest } = props
  const [opened, setOpened] = useState<Opened | undefined>(undefined)
  const open = async ({ data, stat }: ZnodeData): Promise<void> =>
    setOpened({ data, stat, content: await decompress(data) })
  useEffect(() => void open(latest), [])
  useEffect(preventRedirect, [])
  if (opened === undefined) return <p class="hint">Opening…</p>
  return (
    <EditForm
      {...props}
      key={String(opened.stat.mzxid)}
      opened={opened}
      onTakeTheirs={() => void open(latest)}
    />
  )
}

interface Opened extends ReplacedValue, Pick<ZnodeData, 'stat'> {}

interface FormProps extends EditorProps {
  readonly opened: Opened
  readonly onTakeTheirs: () => void
}

function EditForm(props: FormProps): JSX.Element {
  const { zk, path, latest, opened, requestMaxBytes, onTakeTheirs, onClose } = props
  const { compression } = opened.content
  // The version that saving replaces. It differs from `opened` after "Keep mine".
  const [base, setBase] = useState(opened.stat)
  const original = useMemo(() => draftFromBytes(opened.content.bytes), [])
  const canIndent = useMemo(() => indentedDraft(original) !== undefined, [])
  // The draft that the editor started with. Its current text is read only when it is needed,
  // because copying megabytes after each key would make typing slow.
  const [start, setStart] = useState({ draft: original, isChanged: false })
  const editor = useRef<CodeEditor | undefined>(undefined)
  const current = (): EditorDraft => ({
    ...start.draft,
    text: editor.current?.text ?? start.draft.text,
  })
  const [isEdited, setEdited] = useState(false)
  const [warning, setWarning] = useState<string | undefined>(undefined)
  const [notice, setNotice] = useState<string | undefined>(undefined)
  useDraft(isEdited || start.isChanged)

  const isConfirmed = useRef(false)
  const { isBusy, fault, run } = useAction(async () => {
    const draft = current()
    const found = isConfirmed.current ? undefined : await syntaxWarning(opened.content, draft)
    setWarning(found)
    if (found !== undefined) return
    const data = await dataToSave(opened, draft)
    checkSize(path, data, requestMaxBytes())
    await zk.setData(path, data, { version: base.version })
    onClose()
  })
  const save = (isAnyway: boolean): void => {
    isConfirmed.current = isAnyway
    void run()
  }

  const toggleIndent = (): void => {
    const now = current()
    const stored: EditorDraft = { ...now, as: 'text', text: storedText(now) }
    const draft = now.as === 'indented' ? stored : indentedDraft(stored)
    if (draft === undefined || jsonSyntaxProblem(now.text) !== undefined) {
      return setNotice('This needs valid JSON without whitespace between its parts.')
    }
    editor.current = undefined
    setStart({ draft, isChanged: stored.text !== original.text })
    setEdited(false)
  }

  // Compare the zxid rather than the version, because a znode that was deleted and created again
  // can have the same version.
  const isOld = latest.stat.mzxid !== base.mzxid
  const { as, text } = start.draft
  return (
    <div class="editor">
      <CodeBox
        key={as}
        text={text}
        format={as === 'hex' ? undefined : guessTextFormat(text)}
        label={as === 'hex' ? 'Data as hex digits' : 'Data'}
        isReadOnly={false}
        onReady={ready => {
          editor.current = ready
        }}
        onEdit={isChanged => {
          setEdited(isChanged)
          setWarning(undefined)
          setNotice(undefined)
        }}
      >
        {canIndent && (
          <button type="button" aria-pressed={as === 'indented'} onClick={toggleIndent}>
            Indent
          </button>
        )}
      </CodeBox>
      {as === 'indented' && <p class="hint">The JSON is saved without indentation, as it was.</p>}
      {compression !== undefined && (
        <p class="hint">The value is saved with {compression} again.</p>
      )}
      {isOld && !isBusy && (
        <p class="notice" role="status">
          Another client has changed this znode since you began to edit it.{' '}
          <button type="button" onClick={onTakeTheirs}>
            Take theirs
          </button>{' '}
          <button type="button" onClick={() => setBase(latest.stat)}>
            Keep mine
          </button>
        </p>
      )}
      {warning !== undefined && (
        <p class="alert warn" role="alert">
          {escapeText(warning)}{' '}
          <button
            type="button"
            class="danger"
            disabled={isBusy || isOld}
            onClick={() => save(true)}
          >
            Save anyway
          </button>
        </p>
      )}
      <Fault text={notice ?? fault} />
      <p class="buttons">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        <button
          type="button"
          class="primary"
          disabled={isBusy || isOld}
          onClick={() => save(false)}
        >
          Save as version {base.version + 1}
        </button>
      </p>
    </div>
  )
}
