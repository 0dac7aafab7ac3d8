/** A slow member is named, and a slow leader hands over. Neither happens without a reason. */
import { invariant } from '../../../lib/base/invariant.ts'
import type { DelayFinding } from '../../../lib/wire/status/slow-members.ts'
import type { Ensemble } from '../ensemble.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { Scene } from './scene-definition.ts'
import { epoch, leaderOf, listen, members, others, scene, slowLog, within } from './shared-steps.ts'

export const HANDED_OVER =
  'the leadership is handed over: writes would be faster under another member'
const RECOVERY_MS = 30_000
/** Long enough for several hand-overs. */
const WATCHED_MS = 70_000
const LAN = { delayMs: { low: 0.2, high: 3 } }

type Slowdown = (ensemble: Ensemble, machine: Machine) => void

const lossy: Slowdown = ({ net }, { id }) => {
  for (const way of [{ from: id }, { to: id }]) net.add({ ...way, effect: { lossPercent: 30 } })
}

function distant(roundTripMs: number): Slowdown {
  return ({ net }, { id }) => net.setTimes({ ...LAN, distant: { ids: [id], roundTripMs } })
}

/** A sudden delay would be a finding. On new connections, it is just the distance. */
function farSite(roundTripMs: number): Slowdown {
  return (ensemble, machine) => {
    distant(roundTripMs)(ensemble, machine)
    for (const { id } of others(ensemble, machine))
      ensemble.net.breakElectionConnection(machine.id, id)
  }
}

/** The process runs for `runMs`, and then stands still for `pauseMs`, again and again. */
function pausing(runMs: number, pauseMs: number): Slowdown {
  return ({ world }, { process }) => {
    const next = (): void => {
      const thaw = process?.freeze()
      world.after(pauseMs, () => {
        thaw?.()
        world.after(runMs, next)
      })
    }
    next()
  }
}

/** Lets the members measure, and the clients write a little. */
async function warmUp(ensemble: Ensemble): Promise<Machine> {
  const { workload } = ensemble
  workload.everyMs = 2000
  workload.only = 'set'
  workload.isOn = true
  await ensemble.run(3000)
  return leaderOf(ensemble)
}

function handOvers({ machines }: Ensemble): () => readonly LogFacts[] {
  const heard = machines.map(machine => listen(machine, HANDED_OVER))
  return () => heard.flat()
}

function findingsAt({ server }: Machine): string {
  const findings: readonly DelayFinding[] = server?.ensemble?.delayMonitor.delays.findings ?? []
  return findings.map(({ kind, member }) => `${kind} ${member}`).join(', ')
}

async function expectNamed(ensemble: Ensemble, expected: string): Promise<void> {
  const isNamed = (): boolean =>
    ensemble.machines.some(each => each.isLeading && findingsAt(each) === expected)
  await within(ensemble, 2 * RECOVERY_MS, `the leader names "${expected}"`, isNamed)
}

/** `kind` is the finding that must name the former leader, if any. */
function slowLeader(slowDown: Slowdown, kind: DelayFinding['kind'] | undefined): Scene['play'] {
  return async ensemble => {
    const slow = await warmUp(ensemble)
    slowDown(ensemble, slow)
    const isReplaced = (): boolean => others(ensemble, slow).some(({ isLeading }) => isLeading)
    await within(ensemble, RECOVERY_MS, 'another member leads', isReplaced)
    const next = leaderOf(ensemble)
    const before = epoch(next)
    await expectNamed(ensemble, kind === undefined ? '' : `${kind} ${slow.id}`)
    await ensemble.run(WATCHED_MS / 2)
    invariant(next.isLeading && epoch(next) === before, 'the successor stays')
  }
}

/** `expected` returns the findings that the leader must have in the end. */
function leaderStays(
  disturb: (ensemble: Ensemble, leader: Machine) => void,
  expected: (follower: Machine) => string | undefined = () => '',
): Scene['play'] {
  return async ensemble => {
    const leader = await warmUp(ensemble)
    const before = epoch(leader)
    const findings = expected(others(ensemble, leader)[0])
    const warnings = listen(leader, 'a member or link is slow')
    const begun = handOvers(ensemble)
    disturb(ensemble, leader)
    await ensemble.run(WATCHED_MS)
    invariant(begun().length === 0 && epoch(leader) === before, 'the leader stays')
    if (findings === '')
      invariant(warnings.length === 0, 'it warns of nothing', () => ({ warnings }))
    if (findings !== undefined) await expectNamed(ensemble, findings)
  }
}

function ofFollower(slowDown: Slowdown): Slowdown {
  return (ensemble, leader) => slowDown(ensemble, others(ensemble, leader)[0])
}

function ofAll(slowDown: Slowdown): Slowdown {
  return ensemble => {
    for (const machine of ensemble.machines) slowDown(ensemble, machine)
  }
}

const closedPort: Slowdown = ({ net, world }, { id }) => {
  net.add({ to: id, port: 'quorum', effect: world.random.pick(['drop', 'reject'] as const) })
}

/**
 * Like a container with a CPU limit of 0.12 cores. Each machine's period begins at its own time.
 */
const throttled: Slowdown = (ensemble, machine) => {
  const { world } = ensemble
  world.after(world.random.int(100), () => pausing(12, 88)(ensemble, machine))
}

const frozen: Slowdown = (_, { process }) => void process?.freeze()

function pausesOnce({ world }: Ensemble, { process }: Machine): void {
  process?.pause()
  world.after(2900, () => process?.resume())
}

/** Whichever member leads is slow, as if its load were the cause. */
async function everyLeaderIsSlow(ensemble: Ensemble): Promise<void> {
  const first = await warmUp(ensemble)
  const begun = handOvers(ensemble)
  let slow: Machine | undefined
  await ensemble.run(2 * WATCHED_MS, () => {
    const leader = ensemble.machines.find(({ isLeading }) => isLeading)
    if (leader !== undefined && leader !== slow) distant(400)(ensemble, (slow = leader))
    return false
  })
  const successors = begun().map(({ to }) => to)
  const hasReturned = successors.length === 2 && successors.includes(first.id)
  invariant(hasReturned, 'the leadership returns and stays', () => ({ successors }))
}

/** Without the measurements, the voter that answers first would succeed. */
async function successorWithClosedPort(ensemble: Ensemble): Promise<void> {
  const leader = await warmUp(ensemble)
  const [closed, open] = others(ensemble, leader)
  closedPort(ensemble, closed)
  distant(10)(ensemble, open!)
  await expectNamed(ensemble, `quorumPort ${closed.id}`)
  leader.stop()
  await within(ensemble, 500, 'the other voter succeeds', () => open!.isLeading)
}

/** Nothing passes between one follower and another voter. The third voter must name that link. */
function cutLink(otherEnd: 'leader' | 'follower'): Scene['play'] {
  return async ensemble => {
    const leader = await warmUp(ensemble)
    const [one, follower] = others(ensemble, leader)
    const [other, third] = otherEnd === 'leader' ? [leader, follower!] : [follower!, leader]
    const warnings = listen(third, 'a member or link is slow')
    const repairs = [
      ensemble.net.add({ from: one.id, to: other.id, effect: 'drop' }),
      ensemble.net.add({ from: other.id, to: one.id, effect: 'drop' }),
    ]
    const expected = `link ${Math.min(one.id, other.id)}`
    const isNamed = (): boolean => findingsAt(third) === expected && warnings.length === 1
    await within(ensemble, RECOVERY_MS, `the third voter names "${expected}"`, isNamed)
    for (const repair of repairs) repair()
    await within(ensemble, 2 * RECOVERY_MS, 'the finding ends', () => findingsAt(third) === '')
  }
}

/** Each client of this scene knows all members. */
function slowFollowerIsLeft(slowDown: Slowdown): Scene['play'] {
  return async ensemble => {
    const { clients, machines } = ensemble
    const leader = await warmUp(ensemble)
    const clientsOf = (member: Machine) =>
      clients.filter(each => each.isConnected && each.machine === member)
    const [slow] = others(ensemble, leader).sort(
      (a, b) => clientsOf(b).length - clientsOf(a).length,
    )
    const kept = machines.filter(each => each !== slow).flatMap(clientsOf)
    const sockets = kept.map(({ socket }) => socket)
    slowDown(ensemble, slow)
    await within(ensemble, 3 * RECOVERY_MS, 'the clients leave', () => clientsOf(slow).length === 0)
    invariant(
      kept.every(({ socket }, i) => socket === sockets[i]),
      'the other clients stay',
    )
  }
}

const ROAMING: Partial<Scene> = {
  size: { voters: 3, observers: 1, clients: 8, timeoutsMs: [40_000] },
  settings: ['tickTime=2000', 'observerMasterPort=0', 'moveClientsWhenSlow=all'],
  seeds: 2,
}

function setting(voters = 3, ...settings: readonly string[]): Partial<Scene> {
  const size = { ...members(voters, 0), timeoutsMs: [40_000] }
  return { size, settings: ['tickTime=2000', ...settings], seeds: 2 }
}

export const SLOW_MEMBERS: readonly Scene[] = [
  scene('a leader whose links lose packets', slowLeader(lossy, 'network'), setting()),
  scene('a leader whose links take seconds', slowLeader(distant(3000), 'network'), setting()),
  scene('a leader that keeps pausing', slowLeader(pausing(1000, 3000), 'cpu'), setting()),
  scene('a leader in the far site', slowLeader(farSite(100), undefined), setting(5)),
  scene('a leader that pauses once', leaderStays(pausesOnce), setting()),
  scene('a leader that is short of CPU', leaderStays(pausing(20, 80)), setting()),
  scene(
    'a leader whose disk is slow',
    leaderStays((_, leader) => slowLog(leader, 200)),
    setting(),
  ),
  scene(
    'a follower whose links lose packets',
    leaderStays(ofFollower(lossy), ({ id }) => `network ${id}`),
    setting(),
  ),
  scene('a follower in the far site', leaderStays(ofFollower(farSite(300))), setting()),
  scene(
    'a follower with a closed quorum port',
    leaderStays(ofFollower(closedPort), ({ id }) => `quorumPort ${id}`),
    setting(),
  ),
  scene('a cut link between followers', cutLink('follower'), setting()),
  scene('a cut link between the leader and a follower', cutLink('leader'), setting()),
  scene('a follower that is frozen', leaderStays(ofFollower(frozen)), setting()),
  scene('all members are at their CPU limit', leaderStays(ofAll(throttled)), setting()),
  scene(
    'all members are short of CPU',
    leaderStays(ofAll(pausing(50, 450)), () => undefined),
    setting(),
  ),
  scene(
    'all links lose packets',
    leaderStays(
      ({ net }) => void net.add({ effect: { lossPercent: 10 } }),
      () => undefined,
    ),
    setting(),
  ),
  scene(
    'a slow leader with leader.autoHandOver=false',
    leaderStays(farSite(100)),
    setting(3, 'leader.autoHandOver=false'),
  ),
  scene('a slow leader beside Apache', leaderStays(farSite(100)), {
    ...setting(),
    size: { ...members(3, 0), hasApache: true },
  }),
  scene(
    'clients leave a member that keeps pausing',
    slowFollowerIsLeft(pausing(1000, 3000)),
    ROAMING,
  ),
  scene('every leader is slow', everyLeaderIsSlow, { ...setting(), seeds: 1 }),
  scene('a successor with a closed quorum port', successorWithClosedPort, setting()),
]
