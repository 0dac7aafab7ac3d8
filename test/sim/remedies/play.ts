/** Plays one run of a paired scene, with the automatic remedies or without them. */
import type { PeerId } from '../../../lib/wire/ids.ts'
import { DELAY_WINDOW_MS } from '../../../node/delays/link-meter.ts'
import { Client } from '../clients/client.ts'
import { Ensemble, type Soon } from '../ensemble.ts'
import { NoFalseAlarms } from '../liveness/no-false-alarms.ts'
import type { Machine } from '../machine/machine.ts'
import { type Environment, LAN, PLAIN_HOST } from '../net/environment.ts'
import type { Property } from '../properties/property.ts'
import { leaderOf, others } from '../scenes/shared-steps.ts'
import { Application, CLIENT_HOSTS_FROM, HABITS } from './applications.ts'
import type { PairedPlan } from './plan.ts'
import type { Trouble } from './troubles.ts'

const SETTINGS = ['tickTime=2000', 'initLimit=10', 'syncLimit=5', 'preAllocSize=0']
const WITHOUT_REMEDIES = ['leader.autoHandOver=false', 'moveClientsWhenSlow=none']
const FAST_LAN = { delayMs: { low: 0.1, high: 0.5 } }
/** After the last fault, this time still counts as a part of it. */
const RECOVERY_MS = 20_000
/** A run in which no remedy has acted leaves this time out, because it has nothing to compare. */
const AFTERWARDS_MS = 120_000
const FILLED_VALUE_BYTES = 50_000
/** The history in this much memory is too short for a new disk, which then needs a snapshot. */
const SMALL_MEMORY_BYTES = 256 << 20
const REMEDY = /^the leadership is handed over|^connections shed/

export interface RunOptions {
  readonly seed: number
  readonly hasRemedies: boolean
  readonly isTracing: boolean
}

export interface Strike {
  readonly atMs: number
  readonly endsAtMs: number
  readonly trouble: Trouble
  readonly victim: PeerId
  readonly leader: PeerId | undefined
  /** Whether the victim led at that time, or took over before the fault could be measured. */
  isOfLeader: boolean
}

export interface HandOver {
  readonly atMs: number
  readonly from: PeerId
  /** The round trip to the successor, without any fault. */
  readonly distanceMs: number
  /** How long the former leader's writes took, by its own estimate. */
  readonly writeMs: number
}

export interface Run {
  readonly ensemble: Ensemble
  readonly applications: readonly Application[]
  /** The remedies that members have logged. */
  readonly remedies: readonly string[]
  /** The hand-overs of slow leaders. */
  readonly handOvers: readonly HandOver[]
  readonly strikes: readonly Strike[]
  readonly recoveredAtMs: number
}

function environmentOf({ siteRoundTripsMs, sites }: PairedPlan): Environment {
  const members = sites.map((site, i) => [i + 1, { ...PLAIN_HOST, site }] as const)
  const clients = sites.map(site => [CLIENT_HOSTS_FROM + site, { ...PLAIN_HOST, site }] as const)
  return { ...LAN, hosts: new Map([...members, ...clients]), siteRoundTripsMs }
}

function distanceBetween({ siteRoundTripsMs, sites }: PairedPlan, a: PeerId, b: PeerId): number {
  const [from, to] = [sites[a - 1]!, sites[b - 1]!]
  return from === to ? 0 : Math.max(siteRoundTripsMs[from]!, siteRoundTripsMs[to]!)
}

/** `see` gets the ensemble before the run. */
export async function playRun(
  plan: PairedPlan,
  { hasRemedies, isTracing, seed }: RunOptions,
  soon: Soon,
  see: (ensemble: Ensemble) => void,
): Promise<Run> {
  const { dataBytes, episodes, sites, uplinkBytesPerMs, voters } = plan
  const settings = [
    ...SETTINGS,
    ...(hasRemedies ? [] : WITHOUT_REMEDIES),
    // A member with a new disk would otherwise get the whole transaction log.
    ...(dataBytes === undefined ? [] : ['snapshotSizeFactor=-1']),
  ]
  const size = { voters, observers: sites.length - voters, clients: 0 }
  const ensemble = new Ensemble({ seed, isTracing, settings, ...size }, soon)
  const { machines, net, world } = ensemble
  see(ensemble)
  net.setTimes(FAST_LAN)
  net.setEnvironment(environmentOf(plan))
  for (const machine of machines) {
    machine.handsOverByItself = hasRemedies
    machine.device.sizeBytes = 1 << 30
    if (dataBytes !== undefined) machine.memory = { limitBytes: SMALL_MEMORY_BYTES, usedBytes: 0 }
  }
  const applications: Application[] = []
  const remedies: string[] = []
  const handOvers: HandOver[] = []
  const alarms = new NoFalseAlarms()
  const watcher: Property = {
    name: 'the costs are counted',
    checks: 1,
    onLog: ({ id }, event, facts) => {
      if (!REMEDY.test(event) || facts['connections'] === 0) return
      remedies.push(`${Math.round(world.nowMs / 1000)} s: member ${id}: ${event}`)
      if (!('writeMs' in facts)) return
      const distanceMs = distanceBetween(plan, id, Number(facts['to']))
      handOvers.push({ atMs: world.nowMs, from: id, distanceMs, writeMs: Number(facts['writeMs']) })
    },
    afterEvent: () => {
      for (const application of applications) application.poll()
    },
  }
  // The other kinds of runs check safety, and these runs are long enough without it.
  ensemble.properties.splice(0, Number.POSITIVE_INFINITY, alarms, watcher)
  ensemble.start()
  await ensemble.until('all members serve', () => machines.every(({ serving }) => serving))
  // A distant leader hands over while the data is written, but only in the run with remedies.
  const leader = leaderOf(ensemble)
  const victims: readonly Machine[] = [leader, ...others(ensemble, leader)]
  if (dataBytes !== undefined) await fill(ensemble, dataBytes)
  if (uplinkBytesPerMs !== undefined)
    for (const { id } of machines) net.limitUplink(id, uplinkBytesPerMs)
  applications.push(...startApplications(ensemble, plan, seed))
  const strikes: Strike[] = []
  for (const { durationMs, startMs, trouble, victim } of episodes) {
    const machine = victims[victim]!
    world.after(startMs, () => {
      world.trace(`fault of ${machine.id} for ${durationMs} ms: ${trouble.name}`)
      const strike = {
        atMs: world.nowMs,
        endsAtMs: world.nowMs + durationMs,
        trouble,
        victim: machine.id,
        leader: machines.find(({ isLeading }) => isLeading)?.id,
        isOfLeader: machine.isLeading,
      }
      strikes.push(strike)
      world.after(DELAY_WINDOW_MS, () => (strike.isOfLeader ||= machine.isLeading))
      if (trouble.isOfDisk === true) alarms.badDisks.add(machine)
      world.after(durationMs, trouble.strike(machine, ensemble, durationMs))
    })
  }
  const spans = [...episodes, ...(plan.bulkWrites === undefined ? [] : [plan.bulkWrites])]
  await ensemble.run(Math.max(...spans.map(each => each.startMs + each.durationMs)) + RECOVERY_MS)
  const recoveredAtMs = world.nowMs
  if (!hasRemedies || remedies.length > 0) await ensemble.run(AFTERWARDS_MS)
  for (const application of applications) application.finish()
  return { ensemble, applications, remedies, handOvers, strikes, recoveredAtMs }
}

async function fill(ensemble: Ensemble, bytes: number): Promise<void> {
  const { world } = ensemble
  let left = Math.ceil(bytes / FILLED_VALUE_BYTES)
  const witness = { onAnswer: () => void left--, onSessionEnd: () => undefined }
  const client = new Client(0, world, [leaderOf(ensemble)], witness, () => 0n)
  const value = 'v'.repeat(FILLED_VALUE_BYTES)
  await ensemble.until('a client is connected', () => client.isConnected)
  for (let i = left; i > 0; i--) client.ask({ kind: 'create', path: `/data-${i}`, value })
  await ensemble.until('the data is written', () => left === 0)
  // The members must have forgotten this burst of traffic when the scene begins.
  await ensemble.run(70_000)
}

function startApplications(ensemble: Ensemble, plan: PairedPlan, seed: number): Application[] {
  const applications = ensemble.machines.flatMap(home =>
    HABITS.map((habits, i) => {
      const application = new Application(ensemble, home, habits)
      application.start(habits, 1000 * seed + HABITS.length * home.id + i)
      return application
    }),
  )
  if (plan.bulkWrites === undefined) return applications
  const habits = { name: 'bulk writer', writePercent: 100, servers: 'home' } as const
  const bulk = new Application(ensemble, ensemble.machines[0]!, habits)
  bulk.startBulk(plan.bulkWrites)
  return [...applications, bulk]
}
