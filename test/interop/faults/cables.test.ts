/**
 * The leader's network cable is pulled while clients write. The other members get no signal, and
 * when the cable returns, the kernel retries old connections only at long intervals. The test needs
 * network namespaces. Without them it is skipped and prints the reason. `ZKCLUSTER_SEED=n` repeats
 * the clients' choices.
 */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { type Ensemble, OURS } from '../ensemble/ensemble.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { pause, until } from '../harness/wait.ts'
import { Cables } from './cables.ts'
import type { FaultInjector } from './nemesis.ts'
import { runFaults } from './run.ts'
import { awaitProgress, type Record } from './worker.ts'

/** Ticks of 500 ms. The sooner the failure is noticed, the more time is left for the recovery. */
const SYNC_LIMIT_TICKS = 4
/** After this time the kernel waits six seconds between retransmissions. */
const AWAY_MS = 9500
const REJOINS_MS = 4500

/** Disconnects the leader until another member leads. Then it must follow soon after it is back. */
class PulledCable implements FaultInjector {
  readonly done: string[] = []
  readonly #ensemble: Ensemble
  readonly #cables: Cables
  readonly #record: Record

  constructor(ensemble: Ensemble, cables: Cables, record: Record) {
    this.#ensemble = ensemble
    this.#cables = cables
    this.#record = record
  }

  async run(): Promise<void> {
    const scene = { record: this.#record }
    await awaitProgress(scene, 50)
    const victim = await this.#ensemble.leader()
    await this.#cables.pull(victim.id)
    this.done.push(`the cable of the leader, ${victim.id}, is pulled`)
    const since = performance.now()
    const next = await this.#ensemble.awaitLeader(victim)
    this.done.push(`${next.id} leads after ${Math.round(performance.now() - since)} ms`)
    await awaitProgress(scene, 50)
    await pause(AWAY_MS - (performance.now() - since))
    assert.equal(await victim.srvr(), undefined, 'an isolated member serves no client')
    await this.#cables.plug(victim.id)
    const back = performance.now()
    await until(
      `member ${victim.id} follows`,
      async () => (await victim.srvr())?.mode === 'follower',
      REJOINS_MS,
    )
    this.done.push(
      `${victim.id} follows ${Math.round(performance.now() - back)} ms after the cable is back`,
    )
  }

  assertAlive(): void {
    for (const { id, server } of this.#ensemble.members) {
      assert.ok(server.isRunning, `member ${id} runs\n${server.logTail()}`)
    }
  }
}

const reason = checkNamespaceSupport()
void describe('cables of members', reason === undefined ? {} : { skip: reason }, () => {
  void test(`a leader without a cable is replaced and rejoins, seed ${SEED}`, async context => {
    const cables = new Cables(1)
    const report = await runFaults({
      members: [OURS, OURS, OURS],
      options: { route: cables, cfg: { syncLimit: SYNC_LIMIT_TICKS } },
      seed: SEED,
      durationMs: 0,
      injector: (ensemble, record) => new PulledCable(ensemble, cables, record),
    })
    context.diagnostic(JSON.stringify(report))
  })
})
