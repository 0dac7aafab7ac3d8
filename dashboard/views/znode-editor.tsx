import type { JSX } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import type { ZkClient } from '../../client/client.ts'
import type { ZnodeData } from '../../client/znodes.ts'
import { useDraft } from '../browser/drafts.ts'
import { holdPage } from '../browser/fallback.ts'
import { bytesOfDraft, draftOf } from '../state/znode-text.ts'
import { Fault, useAction } from './dialog.tsx'

export interface EditorProps {
  readonly zk: ZkClient
  readonly path: string
  /** The present data, which other clients may change during the edit. */
  readonly latest: ZnodeData
  readonly onClose: () => void
}

/**
 * The editor for a znode's data. Saving fails if the znode's version has changed since the edit
 * began.
 */
export function ZnodeEditor({ zk, path, latest, onClose }: EditorProps): JSX.Element {
  const [base, setBase] = useState(latest)
  const [draft, setDraft] = useState(() => draftOf(latest.data))
  const bytes = bytesOfDraft(draft)
  const { isBusy, fault, run } = useAction(async () => {
    // Servers distinguish null from empty data, so null stays null until the user types.
    const isStillNull = base.data === null && bytes?.length === 0
    await zk.setData(path, isStillNull ? null : (bytes ?? null), { version: base.stat.version })
    onClose()
  })
  useEffect(holdPage, [])
  const original = useMemo(() => draftOf(base.data).text, [base])
  useDraft(draft.text !== original)
  // Compare the zxid rather than the version, because a znode that was deleted and created again
  // can have the same version.
  const isOld = latest.stat.mzxid !== base.stat.mzxid
  return (
    <form
      class="editor"
      onSubmit={event => {
        event.preventDefault()
        void run()
      }}
    >
      <textarea
        autoFocus
        rows={14}
        spellcheck={false}
        aria-label={draft.as === 'hex' ? 'Data as hex digits' : 'Data'}
        value={draft.text}
        onInput={event => setDraft({ ...draft, text: event.currentTarget.value })}
      />
      {bytes === undefined && <p class="fault">Enter the data as pairs of hex digits.</p>}
      {isOld && !isBusy && (
        <p class="notice" role="status">
          Another client has changed this znode since you began to edit it.{' '}
          <button
            type="button"
            onClick={() => {
              setBase(latest)
              setDraft(draftOf(latest.data))
            }}
          >
            Take theirs
          </button>{' '}
          <button type="button" onClick={() => setBase(latest)}>
            Keep mine
          </button>
        </p>
      )}
      <Fault text={fault} />
      <p class="buttons">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        <button class="primary" disabled={isBusy || isOld || bytes === undefined}>
          Save as version {base.stat.version + 1}
        </button>
      </p>
    </form>
  )
}
