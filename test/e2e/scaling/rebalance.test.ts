/**
 * `spec.rebalanceClients`, with clients behind the Service (docs/operate/rebalance.md).
 *
 * Add-ons: nodes.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { askPlainFourLetterWord } from '../../../lib/base/io/query-member.ts'
import type { RebalanceStatus } from '../../../operator/api/types.ts'
import { hasRebalanceEnded } from '../../../operator/plan/clients/rebalance.ts'
import { poll } from '../../interop/harness/wait.ts'
import { read } from '../harness/kube.ts'
import {
  eventMessages,
  removeEnsemble,
  replaced,
  restartAll,
  STEP_MS,
  uids,
} from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  member,
  NAME,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'

const CLIENTS = 90

interface Cluster {
  readonly status: { readonly rebalance?: readonly RebalanceStatus[] }
}

/** Waits for the end of a rebalancing that follows `earlier`. */
function outcome(earlier?: RebalanceStatus): Promise<RebalanceStatus> {
  const ended = async (): Promise<RebalanceStatus | undefined> =>
    (await read<Cluster>('zk', NAME)).status.rebalance?.find(
      each => each.podsHash !== earlier?.podsHash && hasRebalanceEnded(each),
    )
  return poll('the rebalancing ends', ended, 3 * STEP_MS, 1000)
}

/** Without the connection that asks. */
async function clientsOf(ordinal: number): Promise<number> {
  const { podIP } = (await member(ordinal)).status
  assert.ok(podIP !== undefined)
  const { text } = await askPlainFourLetterWord(podIP, 2181, 'srvr', STEP_MS)
  return Number(/^Connections: (\d+)/m.exec(text)?.[1]) - 1
}

test('after a rolling restart the clients spread again, and keep their sessions', async t => {
  await installOperator()
  t.after(removeEnsemble)
  // All clients have one address.
  await createEnsemble({ voters: 3, rebalanceClients: true, config: { maxClientCnxns: '0' } })
  await ready(3)
  const first = await outcome()
  const restart = async (): Promise<void> => {
    const before = await uids()
    await restartAll()
    await replaced(before)
    await ready(3)
    const readyMs = performance.now()
    assert.equal((await outcome(first)).state, 'Balanced')
    const seconds = Math.round((performance.now() - readyMs) / 1000)
    const counts = await Promise.all([0, 1, 2].map(clientsOf))
    t.diagnostic(`${counts.join(', ')} clients, ${seconds} s after Ready`)
    const total = counts.reduce((sum, count) => sum + count)
    assert.ok(total >= CLIENTS, 'all clients are connected')
    assert.ok(Math.max(...counts) <= (1.2 * total) / 3, 'no member has above 1.2 times the mean')
  }
  const env = { LOAD_WRITERS: CLIENTS, LOAD_WRITE_PAUSE_MS: 2000, LOAD_EPHEMERALS: 1 }
  assertUnnoticed(await underLoad('load-rebalance', restart, { env }))
  assert.notDeepEqual(await eventMessages('Rebalancing'), [])
  assert.deepEqual(await eventMessages('ShedFailed'), [])
})
