/** The events of a client, and their listeners. */
import { ZkError } from './errors.ts'
import type { SessionState } from './session.ts'

export type StateListener = (state: SessionState, error: ZkError | undefined) => void
export type ErrorListener = (error: ZkError) => void

/**
 * The events of a client. `state` fires on every change of the session's state, and an event named
 * after a state fires when the session enters that state. `doubt` fires when `isInDoubt` becomes
 * true, and `certain` fires when it becomes false. `closing` fires when `close` is called, before
 * the server deletes the session's ephemeral znodes.
 */
export type ClientEvent = 'state' | SessionState | 'doubt' | 'certain' | 'closing'

type AnyEvent = ClientEvent | 'error'
export type Listener = StateListener | ErrorListener

const EVENTS: readonly AnyEvent[] = [
  'state',
  'connecting',
  'connected',
  'read-only',
  'expired',
  'closed',
  'doubt',
  'certain',
  'closing',
  'error',
]

export class ClientEventEmitter {
  /** The listeners of each event. Each listener maps to true if it must be called only once. */
  readonly #listeners = new Map(EVENTS.map(event => [event, new Map<Listener, boolean>()]))

  /**
   * Adds a listener, and returns a function that removes it. Throws ZkError for an unknown event.
   */
  add(event: ClientEvent, listener: StateListener, isOnce?: boolean): () => void
  add(event: AnyEvent, listener: Listener, isOnce?: boolean): () => void
  add(event: AnyEvent, listener: Listener, isOnce: boolean = false): () => void {
    const listeners = this.#of(isOnce ? 'once' : 'on', event, listener)
    listeners.set(listener, isOnce)
    return () => void listeners.delete(listener)
  }

  remove(event: AnyEvent, listener: Listener): void {
    this.#of('off', event, listener).delete(listener)
  }

  tell(event: ClientEvent, state: SessionState, error?: ZkError): void {
    this.#call(event, listener => (listener as StateListener)(state, error))
  }

  /** Reports the error that has ended the client. Without a listener, nothing happens. */
  tellError(error: ZkError): void {
    this.#call('error', listener => (listener as ErrorListener)(error))
  }

  /**
   * Calls the listeners. An exception in one of them becomes an unhandled rejection, and the others
   * still run.
   */
  #call(event: AnyEvent, call: (listener: Listener) => void): void {
    const listeners = this.#listeners.get(event)!
    // Iterate over a copy, because a listener that is added now must wait for the next event.
    for (const [listener, isOnce] of new Map(listeners)) {
      if (!listeners.has(listener)) continue
      if (isOnce) listeners.delete(listener)
      try {
        call(listener)
      } catch (thrown) {
        void Promise.reject(thrown)
      }
    }
  }

  #of(operation: string, event: AnyEvent, listener: unknown): Map<Listener, boolean> {
    const listeners = this.#listeners.get(event)
    if (listeners !== undefined && typeof listener === 'function') return listeners
    const reason =
      listeners === undefined
        ? `the event is ${event}; expected one of ${EVENTS.join(', ')}`
        : 'the listener is no function'
    throw new ZkError('badArguments', { operation, path: undefined }, { reason })
  }
}
