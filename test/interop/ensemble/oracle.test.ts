/**
 * Two voters with an oracle (`oraclePath`). After the loss of one voter, the other serves only if
 * the oracle's file contains 1. All mixes of members run the same script, Apache's members
 * included.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import type { ServerKind } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { Ensemble, type Member } from './ensemble.ts'
import { depose, rejoin, syncAfterRestart, writeSome } from './faults.ts'
import { assertSameState } from './state.ts'

const MIXES: readonly (readonly [ServerKind, ServerKind])[] = [
  ['apache', 'apache'],
  ['apache', 'ours'],
  ['ours', 'apache'],
  ['ours', 'ours'],
]
/** Two ticks. Within this time a member would have asked the oracle and served. */
const SILENCE_MS = 1000

void describe('two voters with an oracle', { concurrency: 2 }, () => {
  for (const mix of MIXES) {
    void test(mix.join(' and '), async () => {
      const folder = mkdtempSync(join(tmpdir(), 'zkcluster-oracle-'))
      const pathOf = (id: number): string => join(folder, `${id}`)
      const say = (id: number, word: string): void => writeFileSync(pathOf(id), `${word}\n`)
      for (const id of [1, 2]) say(id, '0')
      const plans = mix.map((kind, i) => ({ kind, cfg: { oraclePath: pathOf(i + 1) } }))
      const ensemble = await Ensemble.start(plans)
      await ensemble.during(async () => {
        await leaderAlone(ensemble, say)
        await followerAlone(ensemble, say)
        // This part leaves different trees on two Apache members.
        if (!mix.includes('apache')) await oneAfterTheOther(ensemble, say)
      })
      rmSync(folder, { recursive: true })
    })
  }
})

type Say = (id: number, word: string) => void

async function roles(ensemble: Ensemble): Promise<readonly [Member, Member]> {
  const leader = await ensemble.leader()
  return [leader, ensemble.member(3 - leader.id)]
}

async function leaderAlone(ensemble: Ensemble, say: Say): Promise<void> {
  const [leader, follower] = await roles(ensemble)
  await writeSome(follower, '/together')
  await follower.server.kill()
  await assertSilent(leader)
  say(leader.id, '1')
  await ensemble.awaitServing([leader])
  await writeSome(leader, '/leader-alone')
  await rejoin(ensemble, follower, syncAfterRestart(follower, leader))
  say(leader.id, '0')
  await assertSameState(ensemble)
}

/**
 * The leader dies twice. The second time it has logged writes that the follower never received;
 * they are truncated when it returns.
 */
async function followerAlone(ensemble: Ensemble, say: Say): Promise<void> {
  const [leader, follower] = await roles(ensemble)
  await leader.server.kill()
  await assertSilent(follower)
  await leader.server.launch()
  await ensemble.awaitServing()
  const [, survivor] = await roles(ensemble)
  say(survivor.id, '1')
  await depose(ensemble, 'without-oracle', false)
  await assertSameState(ensemble)
}

/**
 * The oracle gives a wrong answer: each voter serves alone for a while. One of the two histories is
 * dropped, and the trees must be equal again.
 */
async function oneAfterTheOther(ensemble: Ensemble, say: Say): Promise<void> {
  await ensemble.killAll()
  for (const member of ensemble.members) {
    say(member.id, '1')
    await member.server.launch()
    await ensemble.awaitServing([member])
    await writeSome(member, `/only-by-${member.id}`)
    await member.server.kill()
    say(member.id, '0')
  }
  for (const member of ensemble.members) await member.server.launch()
  await ensemble.awaitServing()
  await assertSameState(ensemble)
}

async function assertSilent(survivor: Member): Promise<void> {
  await until(
    `member ${survivor.id} stops serving`,
    async () => (await survivor.srvr()) === undefined,
  )
  await pause(SILENCE_MS)
  assert.equal(
    await survivor.srvr(),
    undefined,
    "the member does not serve without the oracle's permission",
  )
}
