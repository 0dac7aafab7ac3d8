/** One play of a scene on one kind of server. The seed decides the sessions and their traffic. */
import assert from 'node:assert/strict'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import type { Ensemble } from '../ensemble/ensemble.ts'
import type { ServerKind } from '../harness/server.ts'
import { pause, poll, until } from '../harness/wait.ts'
import { Clients, REGISTERS } from './clients.ts'
import { prepareMembers, startMembers } from './members.ts'
import { Network } from './network.ts'
import { type Outcome, outcomeOf } from './outcome.ts'
import { nowMs } from './program.ts'
import { idsOf, type Scene } from './scene-definition.ts'
import type { Session } from './session.ts'
import { Witnesses } from './witnesses.ts'

/** A listener cannot renew a watch while its requests are lost, so each event has its own znode. */
const NEWS = Array.from({ length: 32 }, (_, i) => `/news/${i}`)
const NEWS_INTERVAL_MS = 500
/** kazoo and TCP double their waits during a fault. */
const SETTLE_MS = 120_000
/** After a fault, an expiry may still be due at one of the next two ticks. */
const AFTERMATH_MS = 4000

/** The play did not reach its fault, which happens on an overloaded machine. */
export class SetUpError extends Error {}

/** Plays start one at a time, because a start takes the processor from the scenes that run. */
let starting: Promise<unknown> = Promise.resolve()

/** `code` is the folder of another checkout. Throws if the scene cannot be played to its end. */
export async function play(
  scene: Scene,
  kind: ServerKind,
  seed: number,
  code: string = '',
): Promise<Outcome> {
  const network = new Network()
  const ensemble = await prepareMembers(scene, kind, network)
  const random = new TestRandom(seed)
  const clients = new Clients(ensemble, random)
  const witnesses = new Witnesses()
  let hasBegun = false
  try {
    const started = starting.then(() => startMembers(scene, ensemble, network, code))
    starting = started.catch(() => {})
    await started
    await witnesses.open(ensemble)
    await clients.open(scene.sessions(idsOf(scene), random), network)
    await takeLocks(clients, witnesses)
    // kazoo notices a silent server only until its reads begin, so late reads would compare luck.
    clients.startTraffic('reads')
    if (scene.delaysWrites !== true) clients.startTraffic('writes')
    await pause(2000 + random.int(2000))
    for (const { name, connections, isConnected } of clients.holders) {
      assert.ok(
        isConnected && connections.length === 1,
        `${name} was disconnected before the fault`,
      )
    }
    hasBegun = true
    const outcome = await strike(scene, ensemble, network, clients, witnesses)
    ensemble.keep ||= kind === 'ours' && outcome.violations.length > 0
    return outcome
  } catch (error) {
    ensemble.keep = true
    const Failure = hasBegun ? Error : SetUpError
    throw new Failure(`${scene.name} on ${kind}, seed ${seed}: ${String(error)}`, { cause: error })
  } finally {
    clients.kill()
    await witnesses.close()
    await ensemble.stop()
  }
}

async function takeLocks(clients: Clients, witnesses: Witnesses): Promise<void> {
  const { zk } = witnesses
  const paths = [...REGISTERS, ...NEWS, ...clients.holders.map(holder => holder.lockPath)]
  await Promise.all(['/registers', '/news', '/locks', ...paths].map(path => zk.create(path)))
  await clients.lock()
  const prepare = async (holder: Session): Promise<void> => {
    const { lockPath, plan } = holder
    await witnesses.watch(lockPath)
    if (plan.traffic === 'listens') for (const path of NEWS) await holder.demand('watch', path)
    const rival = clients.rivalOf(holder)
    if (rival === undefined) return
    void rival.lock(lockPath)
    const isWaiting = async (): Promise<boolean> => (await zk.exists(lockPath))?.numChildren === 2
    await until(`a rival waits for ${lockPath}`, isWaiting, undefined, 300)
  }
  await Promise.all(clients.holders.map(prepare))
}

async function strike(
  scene: Scene,
  ensemble: Ensemble,
  network: Network,
  clients: Clients,
  witnesses: Witnesses,
): Promise<Outcome> {
  let news = 0
  const notify = async (durationMs: number): Promise<void> => {
    while (news < durationMs / NEWS_INTERVAL_MS) {
      await Promise.all([witnesses.zk.setData(NEWS[news++]!, ''), pause(NEWS_INTERVAL_MS)])
    }
  }
  const areGone = (): boolean => witnesses.goneMs.size === clients.holders.length
  const locksReleased = (): Promise<void> =>
    until('the locks are released', areGone, SETTLE_MS, 250)
  const fromMs = nowMs()
  await scene.play({ ensemble, network, clients, notify, locksReleased })
  await network.heal()
  for (const { id, server } of ensemble.members) {
    server.resume()
    await network.plug(id)
  }
  if (!areGone()) await pause(AFTERMATH_MS)
  await Promise.all(clients.holders.map(holder => settle(holder, witnesses)))
  for (const member of ensemble.running) {
    await poll(`member ${member.id} serves again`, () => member.srvr(), SETTLE_MS, 250)
  }
  clients.assertNoCrash()
  for (const { id, kind, server } of ensemble.members) {
    assert.ok(kind === 'apache' || !server.exitCode, `member ${id} has crashed`)
  }
  const span = { fromMs, toMs: nowMs() }
  const goneMs = new Map(witnesses.goneMs)
  await handOver(clients)
  clients.kill()
  return outcomeOf({ scene, clients, span, goneMs, news })
}

/** Waits until the session has ended, or has proved with a write that it goes on. */
async function settle(holder: Session, { goneMs }: Witnesses): Promise<void> {
  let hasWritten = false
  let writing: Promise<void> | undefined
  const write = async (): Promise<void> => {
    hasWritten = (await holder.ask('write', '/registers')).version >= 0
    writing = undefined
  }
  const isSettled = (): boolean => {
    if (hasWritten || holder.expiredMs !== undefined || goneMs.has(holder.lockPath)) return true
    if (holder.isConnected) writing ??= write()
    return false
  }
  await until(`${holder.name} writes again or expires`, isSettled, SETTLE_MS, 250)
}

/** The remaining holders leave. That a rival then gets a lock shows that rivals were waiting. */
async function handOver(clients: Clients): Promise<void> {
  const leaving = clients.holders.filter(holder => {
    return holder.isConnected && clients.rivalOf(holder)?.isConnected === true
  })
  for (const holder of leaving) {
    holder.stop()
    void holder.ask('close', '/')
  }
  const isTaken = (): boolean => clients.rivals.some(({ locks }) => locks.size > 0)
  if (leaving.length > 0) await until('a rival gets a lock', isTaken)
}
