/** Members that are slow but still answer. The ensemble must work around them, and name them. */
import { typed } from '../../../../cli/io/testing/run.ts'
import type { Ensemble, Member } from '../../ensemble/ensemble.ts'
import { ok } from '../../harness/client.ts'
import type { ServerKind } from '../../harness/server.ts'
import { pause } from '../../harness/wait.ts'
import { needProgram } from '../../peers/command.ts'
import { Cables, hostOf } from '../cables.ts'
import { measureOutage, type Outage, others } from './scenes.ts'

const RECOVERY_MS = 30_000
const NAMED_MS = 60_000
const CLIENTS_LEFT_MS = 90_000
/** Writes are fast again once this many in a row have each taken less than `FAST_MS`. */
const FAST_WRITES = 20
const FAST_MS = 150
const ADMIN = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1' }

/** Makes the member slow. Returns a function that ends the fault. */
type Fault = (member: Member, route: Cables, ensemble: Ensemble) => Promise<() => unknown>

const lossy: Fault = async (member, route, ensemble) => {
  const lost = 'numgen random mod 100 < 30'
  await needProgram('nft', ['nftables'])
  await route.machine(member.id).drop([`iifname net1 ${lost}`])
  for (const { id } of others(ensemble, member)) {
    await route.machine(id).drop([`ip saddr ${hostOf(member.id, 1)} ${lost}`])
  }
  return () => Promise.all(ensemble.members.map(({ id }) => route.machine(id).drop([])))
}

const distant: Fault = async ({ id }, route) => {
  route.setDelay(id, 1500)
  return () => route.setDelay(id, 1)
}

/** The links take 300 ms, while a client writes ten values of 20 kB a second. */
const distantUnderLoad: Fault = async ({ id }, route, ensemble) => {
  const client = await ensemble.member(1).connect({ timeOut: 40_000 })
  const value = 'v'.repeat(20_000)
  const writes = setInterval(() => void client.setData('/', value).catch(() => undefined), 100)
  await pause(6000)
  route.setDelay(id, 150)
  return () => {
    clearInterval(writes)
    client.destroy()
    route.setDelay(id, 1)
  }
}

const pausing: Fault = async member => pauseRepeatedly(member, 3000, 1000)

/** Returns a function that ends the pauses. */
export function pauseRepeatedly(
  { server }: Member,
  pauseMs: number,
  runMs: number,
): () => Promise<void> {
  const end = new AbortController()
  const cycles = (async () => {
    while (!end.signal.aborted) {
      await server.suspend()
      await pause(pauseMs)
      server.resume()
      await pause(runMs)
    }
  })()
  return () => {
    end.abort()
    return cycles
  }
}

const closedPort: Fault = async ({ id, ports }, route) => {
  await needProgram('nft', ['nftables'])
  await route.machine(id).drop([`tcp dport ${ports.quorum}`])
  return () => route.machine(id).drop([])
}

/** The time until `isDone`, or Infinity after `limitMs`. */
export async function msUntil(
  isDone: () => Promise<boolean>,
  limitMs: number = NAMED_MS,
): Promise<number> {
  const sinceMs = performance.now()
  while (performance.now() - sinceMs < limitMs) {
    const askedAtMs = performance.now()
    if (await isDone().catch(() => false)) return askedAtMs - sinceMs
    await pause(200)
  }
  return Number.POSITIVE_INFINITY
}

async function writesAreFast(member: Member): Promise<boolean> {
  // Creating the session is a write too, and could wait through a whole pause of the leader.
  let sinceMs = performance.now()
  const client = await member.connect({ timeOut: 40_000 })
  try {
    for (let i = 0; i < FAST_WRITES; i++, sinceMs = performance.now()) {
      ok(await client.setData('/', 'probe'))
      if (performance.now() - sinceMs > FAST_MS) return false
    }
    return true
  } finally {
    client.destroy()
  }
}

/** What `zk doctor` says when it is given the addresses of all members. */
async function doctorSays({ members }: Ensemble): Promise<string> {
  const servers = members.map(({ port }) => `127.0.0.1:${port}`).join()
  const adminPorts = members.map(({ ports }) => ports.admin).join()
  return (await typed(servers, [`doctor --quick --admin-port ${adminPorts}`], { isNamed: true }))
    .out
}

interface Slowdown extends Pick<Outage, 'boundMs' | 'description' | 'name'> {
  readonly measures: string
  /** Member 3 leads. */
  readonly victimId: number
  readonly fault: Fault
  readonly culprit: RegExp
  /** Called before the fault. The function that it returns says whether the ensemble has coped. */
  readonly watch: (ensemble: Ensemble, victim: Member) => Promise<() => Promise<boolean>>
}

function outageOf({ victimId, fault, culprit, watch, ...named }: Slowdown): Outage {
  const play = (kind: ServerKind): ReturnType<Outage['play']> => {
    const isDelayed = fault === distant || fault === distantUnderLoad
    const route = new Cables(1, id => (isDelayed && id === victimId ? 1 : 0))
    return measureOutage(
      { kind, voters: 3, leaderId: 3 },
      { route, cfg: ADMIN },
      async ensemble => {
        const victim = ensemble.member(victimId)
        const hasCoped = await watch(ensemble, victim)
        const end = await fault(victim, route, ensemble)
        try {
          const pauseMs = await msUntil(hasCoped, Math.max(NAMED_MS, named.boundMs))
          if (kind === 'apache') return { pauseMs, needless: [] }
          let said = ''
          await msUntil(async () => culprit.test((said = await doctorSays(ensemble))))
          const isRight = culprit.test(said) && !/No quorum|a disk problem/.test(said)
          return { pauseMs, needless: isRight ? [] : [`zk doctor says: ${said}`] }
        } finally {
          await end()
        }
      },
    )
  }
  return { ...named, play }
}

/** The delay measurements and the self-checks both find the port, and either may be first. */
const PORT_CLOSED =
  /The quorum port of member 1 can't be reached|new connection to the quorum port of member 1:/

const SLOW_LEADER = {
  victimId: 3,
  boundMs: RECOVERY_MS,
  measures: 'writes are slow for',
  watch: async (ensemble: Ensemble) => () => writesAreFast(ensemble.member(1)),
}

export const SLOWDOWNS: readonly Outage[] = [
  outageOf({
    ...SLOW_LEADER,
    name: 'lossy-leader',
    description: "the leader's links lose 30% of their packets",
    fault: lossy,
    culprit: /The network of member 3 loses/,
  }),
  outageOf({
    ...SLOW_LEADER,
    name: 'distant-leader',
    description: "the leader's links take 1.5 s",
    fault: distant,
    culprit: /The network of member 3 loses/,
  }),
  outageOf({
    ...SLOW_LEADER,
    name: 'busy-distant-leader',
    description: "the leader's links take 300 ms, while clients write ten values of 20 kB a second",
    fault: distantUnderLoad,
    culprit: /The network of member 3 loses/,
  }),
  outageOf({
    ...SLOW_LEADER,
    name: 'pausing-leader',
    description: 'the leader pauses for three seconds in every four',
    fault: pausing,
    culprit: /Member 3 keeps pausing/,
    // The leader is fast during the one second in which it runs.
    watch: async ensemble => async () => {
      for (let i = 0; i < 3; i++) {
        if (!(await writesAreFast(ensemble.member(1)))) return false
        await pause(700)
      }
      return true
    },
  }),
  outageOf({
    name: 'lossy-follower',
    description: "a follower's links lose 30% of their packets",
    victimId: 1,
    boundMs: NAMED_MS,
    measures: 'zk doctor warns after',
    fault: lossy,
    culprit: /The network of member 1 loses/,
    watch: async ensemble => async () => /network of member 1/.test(await doctorSays(ensemble)),
  }),
  outageOf({
    name: 'pausing-follower',
    description: 'a follower pauses for three seconds in every four',
    victimId: 1,
    boundMs: CLIENTS_LEFT_MS,
    measures: 'its clients stay for',
    fault: pausing,
    culprit: /Member 1 keeps pausing/,
    watch: async (_, victim) => {
      const client = await victim.connect({ timeOut: 40_000 })
      return async () => {
        await client.ask('ping').catch(() => undefined)
        return client.raw.isClosed
      }
    },
  }),
  outageOf({
    name: 'unused-port',
    description: "a firewall drops a follower's quorum port",
    victimId: 1,
    boundMs: NAMED_MS,
    measures: 'zk doctor warns after',
    fault: closedPort,
    culprit: PORT_CLOSED,
    watch: async ensemble => async () => PORT_CLOSED.test(await doctorSays(ensemble)),
  }),
]
