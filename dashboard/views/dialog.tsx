import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { escapeText } from '../../lib/base/escape-text.ts'
import { preventRedirect } from '../browser/fallback.ts'

export interface DialogProps {
  readonly title: string
  /** Text of the button, such as `Create`. */
  readonly action: string
  readonly isDangerous?: boolean
  readonly isReady?: boolean
  /**
   * Runs the action. The dialog closes if it succeeds, and otherwise stays open and shows the
   * reason.
   */
  readonly onAction: () => Promise<void>
  readonly onClose: () => void
  readonly children: ComponentChildren
}

export function Dialog(props: DialogProps): JSX.Element {
  const { title, action, isDangerous = false, isReady = true, onAction, onClose, children } = props
  const element = useRef<HTMLDialogElement>(null)
  const { isBusy, fault, run } = useAction(onAction)
  useEffect(() => {
    element.current!.showModal()
    return preventRedirect()
  }, [])
  return (
    <dialog ref={element} aria-label={title} onClose={onClose}>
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
        <Fault text={fault} />
        <p class="buttons">
          <button type="button" onClick={() => element.current?.close()}>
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

export function Fault({ text }: { readonly text: string | undefined }): JSX.Element | null {
  if (text === undefined) return null
  return (
    <p class="fault" role="alert">
      {escapeText(text)}
    </p>
  )
}

interface Action {
  readonly isBusy: boolean
  readonly fault: string | undefined
  /** Resolves to whether the action succeeded. */
  readonly run: () => Promise<boolean>
}

export function useAction(action: () => Promise<void>): Action {
  const [isBusy, setBusy] = useState(false)
  const [fault, setFault] = useState<string | undefined>(undefined)
  const run = async (): Promise<boolean> => {
    setBusy(true)
    setFault(undefined)
    try {
      await action()
      return true
    } catch (error) {
      setFault(errorMessageOf(error))
      return false
    } finally {
      setBusy(false)
    }
  }
  return { isBusy, fault, run }
}
