/**
 * Reconfigures an ensemble through a short session with one member. The session ends with a sync,
 * so that this member already knows the new configuration when the operator next asks it.
 */

import type { ZkClient } from '../../client/client.ts'
import { ZkError, type ZkErrorCode } from '../../client/errors.ts'
import { runInShortSession } from '../../client/io/short-session.ts'
import { CONFIG_PATH } from '../../lib/wire/paths.ts'
import type { Credentials, ReconfigOutcome, Reconfiguration } from '../ports/ensemble-api.ts'
import { type MemberPorts, sessionRoute } from './super-user.ts'

const CONNECT_MS = 10_000

/** Errors that say nothing about the outcome, because the member's answer did not arrive. */
const UNANSWERED: readonly ZkErrorCode[] = [
  'connectionLoss',
  'requestTimeout',
  'sessionExpired',
  'closing',
]

/**
 * Sends the reconfiguration. Rejects if its outcome is unknown, because the connection broke or no
 * answer came in time.
 */
export async function reconfigure(
  host: string,
  ports: MemberPorts,
  credentials: Credentials,
  { joining, leaving, ifVersion: fromConfig }: Reconfiguration,
): Promise<ReconfigOutcome> {
  const { place, options } = await sessionRoute(host, ports, credentials)
  try {
    await runInShortSession(place, { ...options, connectTimeoutMs: CONNECT_MS }, async client => {
      await client.reconfig({ joining, leaving, fromConfig })
      await sync(client)
    })
    return { ok: true }
  } catch (error) {
    const isAnswer = error instanceof ZkError && !UNANSWERED.includes(error.code)
    if (isAnswer) return { ok: false, reason: error.code }
    throw error
  }
}

/**
 * Calls `sync`, and ignores a lost connection. A leader that has removed itself from the ensemble
 * closes its connections, and may never accept another one. That isn't a failure, because the
 * reconfiguration is already committed.
 */
async function sync(client: ZkClient): Promise<void> {
  const lost = new AbortController()
  client.on('state', () => lost.abort())
  if (client.state !== 'connected') return
  await client.sync(CONFIG_PATH, { signal: lost.signal }).catch(() => {})
}
