/**
 * The election connections alone, in many more networks than whole ensembles can afford. The
 * members here vote as in an election that never ends.
 */
import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { Alarm } from '../../../lib/base/ports.ts'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { ElectionLinks } from '../../../node/links/election-links.ts'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { serverLine } from '../ensemble.ts'
import { World } from '../event-scheduler.ts'
import { Process } from '../machine/process.ts'
import { ProcessSockets } from '../machine/sockets.ts'
import { type Endpoint, SimNet } from '../sim-net.ts'
import { describeEnvironment, drawEnvironment, type Environment, LAN } from './environment.ts'

const IDS = [1, 2, 3]
const MEMBERS = parseMembership(IDS.map(id => serverLine(id, 'participant')).join('\n'), false)
const NOTHING = () => {}
const QUIET = { trace: NOTHING, debug: NOTHING, info: NOTHING, warn: NOTHING, error: NOTHING }
const SETTINGS = {
  connectTimeoutMs: 5000,
  handshakeTimeoutMs: 10_000,
  multiAddress: {
    enabled: false,
    reachabilityCheckEnabled: true,
    reachabilityCheckTimeoutMs: 1000,
  },
  log: QUIET,
}
const VOTE = new Uint8Array([1])
const ANSWER = new Uint8Array([2])

function startVoter(world: World, net: SimNet, id: number, longestPauseMs: number) {
  const process = new Process(world)
  const endpoint: Endpoint = {
    id,
    isListening: () => true,
    accept: (_port, tcp) => sockets.accept(tcp, socket => links.accept(socket)),
    onVote: NOTHING,
    repeatVote: NOTHING,
  }
  const sockets = new ProcessSockets(endpoint, process, net)
  const { probe, resolve, timers, transport } = sockets
  const ports = { probe, resolve, timers, transport, clock: world }
  const links = new ElectionLinks({ ...SETTINGS, ...ports, me: id }, MEMBERS)
  const voter = { id, process, endpoint, heard: new Set<number>(), changes: 0, isLooking: true }
  let alarm: Alarm | undefined
  const voteAfter = (pauseMs: number) => {
    alarm?.cancel()
    alarm = process.after(pauseMs, () => {
      if (voter.isLooking) for (const to of IDS) if (to !== id) links.notify(to, VOTE)
      voteAfter(Math.min(Math.max(2 * pauseMs, 200), longestPauseMs))
    })
  }
  const events = {
    onNotification: (from: number, [kind]: Uint8Array) => {
      voter.heard.add(from)
      if (!voter.isLooking && kind === VOTE[0]) links.notify(from, ANSWER)
    },
    onPeerUp: (peer: number) => {
      voter.changes++
      links.notify(peer, voter.isLooking ? VOTE : ANSWER)
    },
    onPeerDown: () => void voter.changes++,
  }
  links.reportTo(events, () => MEMBERS)
  net.attach(endpoint)
  voteAfter(0)
  return voter
}

function startAll(seed: number, draw: (world: World) => Environment, longestPauseMs = 2000) {
  const world = new World(seed, false)
  const net = new SimNet(world, { delayMs: { low: 0.2, high: 3 } })
  net.setEnvironment(draw(world))
  const voters = IDS.map(id => {
    world.run(world.nowMs + world.random.int(world.random.pick([1, 300, 3000])))
    return startVoter(world, net, id, longestPauseMs)
  })
  const run = (ms: number) => world.run(world.nowMs + ms)
  const label = `seed ${seed} in ${describeEnvironment(net.environment)}`
  const hearEachOther = (withinMs: number) => {
    for (const { heard } of voters) heard.clear()
    run(withinMs)
    const deaf = voters.filter(({ heard, isLooking }) => isLooking && heard.size < IDS.length - 1)
    ok(deaf.length === 0, `${deaf.map(({ id }) => id).join()} did not hear all others, ${label}`)
  }
  return { world, net, voters, run, label, hearEachOther }
}

test('members in any environment hear each other, and then keep their connections', () => {
  for (const seed of seeds(400)) {
    const { net, voters, run, label, hearEachOther } = startAll(seed, ({ random }) =>
      drawEnvironment(random, IDS, random.pick([300, 600])),
    )
    // A name server that fails three times in ten may need many attempts.
    const isDnsFailing = [...net.environment.hosts.values()].some(it => it.dnsFailurePercent > 0)
    hearEachOther(isDnsFailing ? 30_000 : 12_000)
    run(10_000)
    const changes = () => voters.map(each => each.changes)
    const before = changes()
    run(30_000)
    // A packet that is lost several times looks like a broken connection.
    const isLossy = net.environment.rules.some(({ effect }) => typeof effect !== 'string')
    if (isLossy) hearEachOther(12_000)
    else deepEqual(changes(), before, label)
  }
})

test('members hear each other soon after a long outage, in whichever direction it was', () => {
  for (const seed of seeds(100)) {
    const { world, net, voters, run, hearEachOther } = startAll(seed, () => LAN, 500)
    const { random } = world
    run(5000)
    for (const voter of random.subset(voters)) voter.isLooking = false
    for (const from of IDS) {
      for (const to of random.subset(IDS))
        net.add({ from, to, effect: random.pick(['drop', 'drop', 'reject']) })
    }
    run(random.pick([3000, 20_000, 70_000]) + random.int(5000))
    net.heal()
    hearEachOther(2200)
  }
})

test('a half-open connection to a machine that has restarted is replaced', () => {
  for (const seed of seeds(20)) {
    const { world, net, voters, run, hearEachOther } = startAll(seed, () => LAN, 500)
    run(5000)
    for (const voter of voters) voter.isLooking = false
    run(1000)
    const { id, process, endpoint } = world.random.pick(voters)
    process.end(true)
    net.forgetConnections(id)
    net.detach(endpoint)
    voters[id - 1] = startVoter(world, net, id, 500)
    hearEachOther(100)
  }
})
