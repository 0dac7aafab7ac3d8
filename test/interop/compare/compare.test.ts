/**
 * Plays the same sessions on Apache and on our server, and compares every reply and event.
 *
 * `ZKCLUSTER_SEEDS=N` plays N random scripts instead of 8, `ZKCLUSTER_SEED=S` starts at
 * another seed. `ZKCLUSTER_COMPARE=apache,apache` compares Apache with itself: parts that differ
 * then must be left out of transcripts.
 */
import assert from 'node:assert/strict'
import { before, describe, test } from 'node:test'
import { OPERATIONS } from '../../../lib/wire/records/operations.ts'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { type ServerKind, startServer } from '../harness/server.ts'
import { firstDifference } from './allowed.ts'
import { quotaScript, randomScript } from './random.ts'
import { SCRIPTS } from './scripts.ts'
import type { PartStep, RequestStep, Step } from './steps.ts'
import { type Entry, play, type Script, TIMEOUT_MS } from './transcript.ts'

const PAIR = (process.env['ZKCLUSTER_COMPARE'] ?? 'apache,ours').split(',') as ServerKind[]

const random = seeds(8).flatMap(seed => [randomScript(seed), quotaScript(seed)])
const scripts: readonly Script[] = [...SCRIPTS, ...random]

/**
 * The servers run one after the other. Each plays every script on the tree that the earlier scripts
 * left.
 */
async function playAll(kind: ServerKind): Promise<Map<string, readonly Entry[] | Error>> {
  const transcripts = new Map<string, readonly Entry[] | Error>()
  const sessions = { tickTime: TIMEOUT_MS / 20, minSessionTimeout: 4000, maxClientCnxns: 0 }
  const cfg = { ...sessions, enforceQuota: true }
  // In long runs, deleting an expired container would take a zxid, at a different moment on each
  // server.
  const jvm = { 'znode.container.checkIntervalMs': 3_600_000 }
  const server = await startServer(kind, { cfg, jvm })
  try {
    for (const script of scripts) {
      transcripts.set(script.name, await play(script, [server.port]).catch(failure))
    }
    if ([...transcripts.values()].some(result => result instanceof Error)) server.keep = true
  } finally {
    await server.stop()
  }
  return transcripts
}

function failure(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error))
}

void describe(`${PAIR.join(' and ')} give the same answers`, () => {
  let left = new Map<string, readonly Entry[] | Error>()
  let right = new Map<string, readonly Entry[] | Error>()

  before(async () => {
    left = await playAll(PAIR[0] ?? 'apache')
    right = await playAll(PAIR[1] ?? 'ours')
  })

  for (const script of scripts) {
    void test(script.name, () => {
      const [apache, ours] = [left.get(script.name), right.get(script.name)]
      if (!Array.isArray(apache))
        throw new Error('no transcript of the first server', { cause: apache })
      if (!Array.isArray(ours))
        throw new Error('no transcript of the second server', { cause: ours })
      assert.equal(apache.length, script.steps.length)
      assert.equal(firstDifference(apache, ours), undefined)
    })
  }
})

void test('the scripts use every opcode that a client can send', () => {
  const namesIn = (step: Step | RequestStep | PartStep): readonly string[] => {
    if (step.do === 'burst') return step.requests.flatMap(namesIn)
    if (step.do === 'multi' || step.do === 'multiRead')
      return [step.do, ...step.parts.flatMap(namesIn)]
    return [step.do === 'close' ? 'closeSession' : step.do]
  }
  const used = SCRIPTS.flatMap(({ steps }) => steps.flatMap(namesIn))
  const unused = Object.keys(OPERATIONS).filter(name => !used.includes(name))
  assert.deepEqual(unused, [])
})
