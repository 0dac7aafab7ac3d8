/** A client that retries like an application, and reports connection losses and errors. */
import type { ZkClient } from '../../../client/client.ts'
import { ZkError, type ZkErrorCode } from '../../../client/errors.ts'
import { type ConnectOptions, connect } from '../../../client/io/connect.ts'
import { pause } from '../../interop/harness/wait.ts'

/** Receives the events of a client. */
export interface ClientEvents {
  /** An error that an application with retries would have to report to its user. */
  readonly complain: (what: string) => void
  /** The session has expired. A new one follows. */
  readonly expired: () => void
  readonly disconnected: () => void
  /** A request failed with its connection, or no server accepted the client. */
  readonly lost: (error: unknown) => void
}

const RETRY_MS = 20

/** Errors after which an application retries. */
const PASSING: readonly ZkErrorCode[] = [
  'connectionLoss',
  'requestTimeout',
  'sessionExpired',
  'sessionMoved',
]

/** Repeats `step` for ever with one client, which reconnects and renews its session. */
export async function work(
  address: string,
  events: ClientEvents,
  step: (client: ZkClient) => Promise<void>,
  options: ConnectOptions = {},
): Promise<never> {
  let client: ZkClient | undefined
  for (;;) {
    try {
      client ??= await open(address, events, options)
      await step(client)
    } catch (error) {
      if (error instanceof ZkError && PASSING.includes(error.code)) events.lost(error)
      else events.complain(String(error))
      await pause(RETRY_MS)
    }
  }
}

async function open(
  address: string,
  events: ClientEvents,
  options: ConnectOptions,
): Promise<ZkClient> {
  const client = await connect(address, { ...options, renew: true })
  client.on('state', state => {
    if (state === 'expired') events.expired()
    if (state === 'connecting') events.disconnected()
  })
  return client
}
