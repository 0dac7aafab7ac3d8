/**
 * One short scene of `npm run faults -- --leases`, without Apache. It needs network namespaces.
 * Without them it is skipped and prints the reason. `ZKCLUSTER_SEED=n` repeats the sessions.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { needProgram } from '../peers/command.ts'
import { cut, timedFault } from './member-scenes.ts'
import { isLost } from './outcome.ts'
import { play } from './play.ts'
import { tableOf } from './table.ts'

const skip = checkNamespaceSupport() ?? false

void test(`the clients of a leader that is cut off move in time, seed ${SEED}`, {
  skip,
}, async () => {
  await needProgram('nft', ['nftables'])
  const outcome = await play(timedFault('leader-cut', 15, cut(3)), 'ours', SEED)
  const table = tableOf(new Map([['ours', outcome]])).join('\n')
  assert.deepEqual(outcome.violations, [], `${outcome.violations.join('\n')}\n${table}`)
  // Curator gives up a shorter session by itself if its random waits are long.
  const rows = outcome.rows.filter(row => row.timeoutMs >= 8000)
  assert.ok(!rows.some(isLost), `sessions have expired\n${table}`)
  assert.ok(
    rows.some(row => row.home === 3 && row.movedMs !== undefined),
    `no session has moved\n${table}`,
  )
})
