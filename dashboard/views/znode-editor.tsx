import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import type { ZnodeData } from '../../client/znodes.ts'
import { escapeText } from '../../lib/base/escape-text.ts'
import { decompress } from '../browser/compression.ts'
import { useDraft } from '../browser/drafts.ts'
import { preventRedirect } from '../browser/fallback.ts'
import {
  checkSize,
  dataToSave,
  type EnteredValue,
  isResultOf,
  type ReplacedValue,
  type Save,
  saveData,
  syntaxWarning,
} from '../browser/znode-save.ts'
import { DiscardDialog, Fault, useAction } from './dialog.tsx'
import { ValueField } from './value-field.tsx'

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
 * The editor for a znode's data. Saving fails if the znode was changed or replaced since the edit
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
      onTakeTheirs={() => open(latest)}
    />
  )
}

interface Opened extends ReplacedValue, Pick<ZnodeData, 'stat'> {}

interface FormProps extends EditorProps {
  readonly opened: Opened
  readonly onTakeTheirs: () => Promise<void>
}

function EditForm(props: FormProps): JSX.Element {
  const { zk, path, latest, opened, requestMaxBytes, onTakeTheirs, onClose } = props
  // The version that saving replaces. It differs from `opened` after "Keep mine".
  const [base, setBase] = useState(opened.stat)
  const reader = useRef<(() => EnteredValue) | undefined>(undefined)
  const [isChanged, setChanged] = useState(false)
  const [warning, setWarning] = useState<string | undefined>(undefined)
  const [isAsking, setAsking] = useState(false)
  useDraft(isChanged)

  // The last save, which may have been applied even if it seemed to fail.
  const sent = useRef<{ readonly save: Save; isEditedSince: boolean } | undefined>(undefined)
  const isOwn = sent.current !== undefined && isResultOf(sent.current.save, latest)
  const isConfirmed = useRef(false)
  const { isBusy, fault, run } = useAction(async () => {
    const entered = reader.current!()
    const found = isConfirmed.current
      ? undefined
      : await syntaxWarning(opened.content, entered.draft)
    setWarning(found)
    if (found !== undefined) return
    const data = await dataToSave(opened, entered)
    checkSize(path, data, requestMaxBytes())
    sent.current = { save: { base, data }, isEditedSince: false }
    await saveData(zk, path, sent.current.save)
    onClose()
  })
  const save = (isAnyway: boolean): void => {
    isConfirmed.current = isAnyway
    void run()
  }
  useLayoutEffect(() => {
    if (!isOwn || isBusy) return
    if (sent.current?.isEditedSince === true) setBase(latest.stat)
    else onClose()
  }, [isOwn, isBusy])

  // Compare the zxid rather than the version, because a znode that was deleted and created again
  // can have the same version.
  const isOld = latest.stat.mzxid !== base.mzxid && !isOwn
  return (
    <div class="editor">
      <div inert={isBusy}>
        <ValueField
          content={opened.content}
          reader={reader}
          isFocused
          onEdit={differs => {
            if (sent.current !== undefined) sent.current.isEditedSince = true
            setChanged(differs)
            setWarning(undefined)
          }}
        />
      </div>
      {isOld && !isBusy && (
        <p class="notice" role="status">
          Another client has changed this znode since you began to edit it.{' '}
          <button type="button" onClick={() => (isChanged ? setAsking(true) : void onTakeTheirs())}>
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
      <Fault text={fault} />
      <p class="buttons">
        <button type="button" disabled={isBusy} onClick={onClose}>
          Cancel
        </button>
        <button
          type="button"
          class="primary"
          disabled={isBusy || isOld}
          onClick={() => save(false)}
        >
          {isBusy ? 'Saving…' : `Save as version ${base.version + 1}`}
        </button>
      </p>
      {isAsking && (
        <DiscardDialog path={path} onDiscard={onTakeTheirs} onClose={() => setAsking(false)} />
      )}
    </div>
  )
}
