/** Faults of members and between them. Member 3 leads, or member 5 of five voters. */
import type { Random } from '../../../lib/base/ports.ts'
import { pause } from '../harness/wait.ts'
import { CONTENDERS } from './libraries.ts'
import type { Scene, Stage } from './scene-definition.ts'
import type { SessionPlan } from './session.ts'

const ALL = [1, 2, 3]

/** On each member: sessions of 4 to 40 s, half of them idle, and one of each other kind. */
function sessions(members: readonly number[], random: Random): readonly SessionPlan[] {
  // Members round an expiry up to a tick. Odd timeouts spread the sessions over the tick.
  const near = (ms: number): number => ms + 100 * random.int(20)
  const shift = random.int(2)
  return members.flatMap((home): SessionPlan[] => [
    ...CONTENDERS.flatMap((library, i) => {
      const timeouts = [4000, near(5000), near(8000), near(15_000), near(28_000), 40_000]
      return timeouts.map((timeoutMs, j): SessionPlan => {
        return { library, timeoutMs, home, traffic: (i + j + shift) % 2 === 0 ? 'idle' : 'writes' }
      })
    }),
    { library: 'kazoo', timeoutMs: near(5000), home, traffic: 'reads' },
    { library: 'node', timeoutMs: near(5000), home, traffic: 'idle' },
    { library: 'c', timeoutMs: near(5000), home, traffic: 'idle' },
    { library: 'own', timeoutMs: near(5000), home, traffic: 'idle' },
  ])
}

/** Kafka's and Solr's default timeouts, on a follower. */
function patientSessions(): readonly SessionPlan[] {
  return CONTENDERS.flatMap(library =>
    [18_000, 30_000].map(
      (timeoutMs): SessionPlan => ({ library, timeoutMs, home: 2, traffic: 'idle' }),
    ),
  )
}

type Fault = Scene['play']

/** A scene whose fault lasts for a time. */
export function timedFault(
  name: string,
  seconds: number,
  fault: Fault,
  more: Partial<Scene> = {},
): Scene {
  const play = async (stage: Stage): Promise<void> => {
    await fault(stage)
    await pause(seconds * 1000)
  }
  return { name, sessions, play, ...more }
}

function othersOf({ ensemble }: Stage, ids: readonly number[]): readonly number[] {
  return ensemble.members.map(({ id }) => id).filter(id => !ids.includes(id))
}

/** Clients still reach all members. */
export function cut(...ids: readonly number[]): Fault {
  return stage => stage.network.split(ids, othersOf(stage, ids))
}

function cutWithClients(id: number): Fault {
  return async stage => {
    const others = othersOf(stage, [id])
    await stage.network.split([id], others)
    await stage.network.cutClients([id], others)
    await stage.network.cutClients(others, [id])
  }
}

function suspend(id: number): Fault {
  return ({ ensemble }) => ensemble.member(id).server.suspend()
}

async function loseQuorum({ network }: Stage): Promise<void> {
  await network.split([3], [1, 2])
  await network.split([1], [2])
}

/** Among idle followers, the leader prefers member 4 as its successor. */
async function loseSuccessor(stage: Stage): Promise<void> {
  await stage.network.pull(4)
  await pause(1000)
  const ended = stage.ensemble.member(5).server.terminate()
  // An earlier write would show the leader that member 4 is behind.
  await Promise.all([ended, pause(300).then(() => stage.clients.startTraffic('writes'))])
}

async function killClients({ clients }: Stage): Promise<void> {
  await clients.touch()
  clients.kill()
}

function scenesOf(role: string, id: number, shortCuts: readonly number[]): readonly Scene[] {
  const others = ALL.filter(other => other !== id)
  return [
    timedFault(`${role}-cut`, 30, cut(id)),
    ...shortCuts.map(seconds => timedFault(`${role}-cut-${seconds}s`, seconds, cut(id))),
    timedFault(`${role}-deaf`, 25, ({ network }) => network.block(others, [id])),
    timedFault(`${role}-mute`, 25, ({ network }) => network.block([id], others)),
    timedFault(`${role}-with-clients-7s`, 7, cutWithClients(id)),
    timedFault(`${role}-with-clients`, 45, cutWithClients(id)),
    timedFault(`${role}-paused-3s`, 3, suspend(id), { silent: [id] }),
    timedFault(`${role}-paused`, 25, suspend(id), { silent: [id] }),
  ]
}

export const MEMBER_SCENES: readonly Scene[] = [
  // TCP retransmits after about 3.2 seconds. On a busy machine, a cut of 3 seconds ends before or
  // after that by luck, so the leader has one cut on each side.
  ...scenesOf('leader', 3, [1, 2.4, 3.6, 5, 8]),
  ...scenesOf('follower', 2, [3, 8]),
  timedFault('observer-cut', 25, cut(4), { observer: 'of the leader' }),
  timedFault('observer-master-cut', 25, cut(2), { observer: 'of member 2' }),
  timedFault('master-with-observer', 25, cut(2, 4), { observer: 'of member 2' }),
  timedFault('broken-link', 25, ({ network }) => network.split([3], [2])),
  timedFault('leader-killed', 8, ({ ensemble }) => ensemble.member(3).server.kill()),
  timedFault('quorum-lost', 15, loseQuorum, {
    // Curator gives such a session up near the end of the fault. Apache's leader can still renew it
    // after our lease has ended (docs/internals/invariants.md "What the lease costs").
    mayExpire: ({ library, timeoutMs }) =>
      library === 'curator' && timeoutMs >= 5000 && timeoutMs < 10_000,
  }),
  timedFault('minority-of-five', 30, cut(4, 5), { voters: 5 }),
  timedFault('successor-vanished', 25, loseSuccessor, {
    voters: 5,
    silent: [4],
    delaysWrites: true,
    // The kazoo that reads never notices that its member is silent, on either server.
    sessions: (members, random) => [
      ...sessions(members, random),
      { library: 'kazoo', timeoutMs: 8000, home: 4, traffic: 'idle' },
    ],
  }),
  // The pause is longer than a lease, and far shorter than syncLimit and leader.timeoutMs.
  timedFault('leader-paused-sync-30', 14, suspend(3), {
    syncLimit: 30,
    leaderTimeoutMs: 60_000,
    expects: 'stays',
    sessions: patientSessions,
  }),
  timedFault('previous-leader-cut', 30, cut(3), { syncLimit: 12, previous: [3], expects: 'told' }),
  timedFault('previous-follower-cut', 25, cut(2), {
    syncLimit: 12,
    previous: [2],
    expects: 'told',
  }),
  timedFault('clients-killed', 0, killClients, { expects: 'ends' }),
]
