import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { ProgressCallback } from '../../client/subtree/job.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import { escapeName, escapeText } from '../../lib/base/escape-text.ts'
import { capitalize } from '../../lib/verdicts/findings/finding.ts'
import { preventRedirect } from '../browser/fallback.ts'
import { faultText } from '../state/faults.ts'

export interface DialogProps {
  readonly title: string
  /** Text of the button, such as `Create`. */
  readonly action: string
  readonly isDangerous?: boolean
  readonly isReady?: boolean
  /**
   * What Cancel does while the action runs. `stops` aborts the action's signal and keeps the dialog
   * open, so that the action's error can say how far it got. `closes` is for an action that leaves
   * nothing behind when it is aborted. By default, Cancel is disabled during the action.
   */
  readonly cancel?: 'stops' | 'closes' | undefined
  /**
   * Runs the action. The dialog closes if it succeeds, and otherwise stays open and shows the
   * reason.
   */
  readonly onAction: (control: ActionControl) => Promise<void>
  readonly onClose: () => void
  readonly children: ComponentChildren
}

export function Dialog(props: DialogProps): JSX.Element {
  const { title, action, isDangerous = false, isReady = true, cancel, onClose, children } = props
  const element = useRef<HTMLDialogElement>(null)
  const { isBusy, status, fault, run, stop, isRunning } = useAction(props.onAction)
  useEffect(() => {
    element.current!.showModal()
    return preventRedirect()
  }, [])
  const mustStayOpen = (): boolean => isRunning() && cancel !== 'closes'
  const onCancel = (): void => {
    if (cancel !== undefined) stop()
    if (!mustStayOpen()) element.current?.close()
  }
  return (
    <dialog
      ref={element}
      aria-label={title}
      onCancel={event => {
        // A file input sends this event too, when its own dialog is cancelled.
        if (event.target !== element.current) return
        event.preventDefault()
        onCancel()
      }}
      // Browsers close a dialog at the second Escape, even if the page objects.
      onClose={() => (mustStayOpen() ? element.current?.showModal() : onClose())}
    >
      <form
        onSubmit={event => {
          event.preventDefault()
          void run().then(isDone => {
            if (isDone) element.current?.close()
          })
        }}
      >
        <h2>{title}</h2>
        {children}
        {isBusy && <p role="status">{status ?? 'Waiting for the member…'}</p>}
        <Fault text={fault} />
        <p class="buttons">
          <button type="button" disabled={isBusy && cancel === undefined} onClick={onCancel}>
            Cancel
          </button>
          <button class={isDangerous ? 'danger' : 'primary'} disabled={isBusy || !isReady}>
            {action}
          </button>
        </p>
      </form>
    </dialog>
  )
}

interface DiscardProps {
  readonly path: string
  readonly onDiscard: () => Promise<void>
  readonly onClose: () => void
}

/** Asks before unsaved input is dropped. */
export function DiscardDialog({ path, onDiscard, onClose }: DiscardProps): JSX.Element {
  return (
    <Dialog
      title="Discard your changes?"
      action="Discard"
      isDangerous
      onAction={onDiscard}
      onClose={onClose}
    >
      <p>Your changes to {escapeName(path)} are not saved.</p>
    </Dialog>
  )
}

export function Fault({ text }: { readonly text: string | undefined }): JSX.Element | null {
  if (text === undefined) return null
  return (
    <p class="fault" role="alert">
      {escapeText(text)}
    </p>
  )
}

export interface ActionControl {
  /** Aborts when the user cancels the action, or leaves the view. */
  readonly signal: AbortSignal
  /** Shows the progress. Throws if `signal` has aborted. */
  readonly progress: ProgressCallback
}

interface Action {
  readonly isBusy: boolean
  /** The progress of the running action, if it has reported any. */
  readonly status: string | undefined
  readonly fault: string | undefined
  /** Resolves to whether the action succeeded. */
  readonly run: () => Promise<boolean>
  readonly stop: () => void
  /** Like `isBusy`, but correct even before the view is drawn again. */
  readonly isRunning: () => boolean
}

export function useAction(action: (control: ActionControl) => Promise<void>): Action {
  const [isBusy, setBusy] = useState(false)
  const [status, setStatus] = useState<string | undefined>(undefined)
  const [fault, setFault] = useState<string | undefined>(undefined)
  const running = useRef<AbortController | undefined>(undefined)
  const stop = (): void => {
    running.current?.abort(new Error('Cancelled.'))
    setStatus('Stopping…')
  }
  useLayoutEffect(() => () => running.current?.abort(), [])
  const run = async (): Promise<boolean> => {
    if (running.current !== undefined) return false
    running.current = new AbortController()
    const { signal } = running.current
    const progress: ProgressCallback = (what, done, total) => {
      signal.throwIfAborted()
      setStatus(progressText(what, done, total))
    }
    setBusy(true)
    setStatus(undefined)
    setFault(undefined)
    try {
      await action({ signal, progress })
      return true
    } catch (error) {
      setFault(faultText(error))
      return false
    } finally {
      running.current = undefined
      setBusy(false)
    }
  }
  return { isBusy, status, fault, run, stop, isRunning: () => running.current !== undefined }
}

export function progressText(what: string, done: number, total: number | undefined): string {
  const whole = total === undefined ? '' : ` of ${formatCount(total)}`
  return `${capitalize(what)}: ${formatCount(done)}${whole} znodes…`
}
