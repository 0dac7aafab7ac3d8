/**
 * Random scripts on ensembles of Apache's members and of ours. Their sessions are on a follower,
 * the leader and an observer, and move between them. Seeds as in `compare.test.ts`.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { Ensemble, type Settings } from '../ensemble/ensemble.ts'
import type { ServerKind } from '../harness/server.ts'
import { firstDifference } from './allowed.ts'
import { quotaScript, randomScript } from './random.ts'
import { type Entry, play, type Script, TIMEOUT_MS } from './transcript.ts'

const scripts: readonly Script[] = seeds(1).flatMap(seed => [randomScript(seed), quotaScript(seed)])

const SETTINGS: Settings = {
  // A change of the leader during the script would change the zxids.
  tickTime: 5000,
  minSessionTimeout: 4000,
  maxSessionTimeout: TIMEOUT_MS,
  maxClientCnxns: 0,
  enforceQuota: true,
}

async function playAll(kind: ServerKind): Promise<readonly (readonly Entry[])[]> {
  const plans = [{ kind }, { kind }, { kind, role: 'observer' }] as const
  // Deleting an expired container would take a zxid, at a different moment in each ensemble.
  const jvm = { 'znode.container.checkIntervalMs': 3_600_000 }
  const ensemble = await Ensemble.prepare(plans, { cfg: SETTINGS, jvm })
  const transcripts: (readonly Entry[])[] = []
  await ensemble.during(async () => {
    await ensemble.startUnder(ensemble.member(2))
    const ports = ensemble.members.map(({ port }) => port)
    for (const script of scripts) transcripts.push(await play(script, ports))
  })
  return transcripts
}

void test('ensembles give the same answers', async () => {
  const apache = await playAll('apache')
  const ours = await playAll('ours')
  const found = scripts.flatMap(({ name }, i) => {
    const difference = firstDifference(apache[i] ?? [], ours[i] ?? [])
    return difference === undefined ? [] : [`${name}: ${difference}`]
  })
  assert.deepEqual(found, [])
})
