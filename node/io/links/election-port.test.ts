/** Which member connects to which on the election port. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { on, once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { after, type TestContext, test } from 'node:test'
import type { Log, LogValue } from '../../../lib/base/ports.ts'
import { type Membership, parseMembership } from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import {
  ANONYMOUS_OBSERVER_ID,
  encodeInitialMessage,
  InitialVersion,
  readInitialMessage,
} from '../../../lib/wire/records/quorum.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { WITH_SEVERAL_ADDRESSES } from '../../../tools/test-helpers/loopback.ts'
import { Secret } from '../../config/secret.ts'
import type { NetworkEvents } from '../../member/ports.ts'
import { ElectionPort } from './election-port.ts'
import { type LinkAuth, NO_AUTH, SaslAuth } from './link-auth.ts'
import { type LinkSecurity, PLAINTEXT } from './link-security.ts'

const NOTHING = (): void => {}
const QUIET: Log = {
  trace: NOTHING,
  debug: NOTHING,
  info: NOTHING,
  warn: NOTHING,
  error: NOTHING,
}

const CHECKS = {
  reachabilityCheckEnabled: true,
  reachabilityCheckTimeoutMs: 1000,
}

const all: ElectionPort[] = []
after(() => {
  for (const each of all) each.stop()
})

function members(ports: Readonly<Record<number, number>>): Membership {
  const lines = Object.entries(ports).map(
    ([id, port]) => `server.${id}=127.0.0.1:1:${port}:participant`,
  )
  return parseMembership([...lines, 'version=100000001'].join('\n'), false)
}

/** Without a limit, a missing connection would block the test for ever. */
const IN_TIME = { timeout: 10_000 }

/** No configuration was proposed besides the one in force. */
const noneSeen = (): Membership => members({})

function links(
  me: PeerId,
  membership: Membership,
  enabled: boolean = false,
  auth: LinkAuth = NO_AUTH,
  handshakeTimeoutMs: number = 5000,
  log: Log = QUIET,
  security: LinkSecurity = PLAINTEXT,
): ElectionPort {
  const options = {
    me,
    listenOnAllIps: false,
    connectTimeoutMs: 5000,
    security,
    auth,
    handshakeTimeoutMs,
    portBindRetries: 1,
    keepAlive: false,
    silentMs: 0,
    multiAddress: { ...CHECKS, enabled },
    log,
  }
  const made = new ElectionPort(options, membership)
  all.push(made)
  return made
}

test('a member with a larger id connects back to an unlisted one with a smaller id', async () => {
  await callsBack(false)
})

test('it connects back to any of several addresses', WITH_SEVERAL_ADDRESSES, async () => {
  await callsBack(true)
})

test('it connects back with SASL on both sides', IN_TIME, async () => {
  await callsBack(false, sasl(true))
})

test('addresses are exchanged while SASL is enabled but not used yet', IN_TIME, async () => {
  await callsBack(false, sasl(false))
})

function sasl(isRequired: boolean): LinkAuth {
  const password = new Secret('secretpw')
  return new SaslAuth({
    sasl: {
      learnerRequired: isRequired,
      serverRequired: isRequired,
      users: new Map([['zkq', password]]),
      login: { user: 'zkq', password },
    },
    isFipsMode: false,
    timeoutMs: IN_TIME.timeout,
    log: QUIET,
  })
}

/** Sends a message on each new connection, as a member sends its present vote. */
function greeting(from: ElectionPort, events: NetworkEvents): NetworkEvents {
  return { ...events, onPeerUp: peer => from.notify(peer, new Uint8Array([1, 0, 0, 0])) }
}

test('a new connection repeats no earlier message', IN_TIME, async () => {
  const [small = 0, large = 0] = await freePorts(2)
  const both = members({ 2: small, 3: large })
  const three = links(3, both)
  const silent = { onPeerUp: NOTHING, onPeerDown: NOTHING, onNotification: NOTHING }
  let onUp = NOTHING
  await three.start({ ...silent, onPeerUp: () => onUp() } as unknown as NetworkEvents, noneSeen)
  for (const vote of [1, 2]) {
    // It finds no connection, and is outdated when there is one.
    three.notify(2, new Uint8Array([0]))
    onUp = () => setImmediate(() => three.notify(2, new Uint8Array([vote])))
    const two = links(2, both)
    const heard = Promise.withResolvers<number | undefined>()
    const onNotification = (_from: PeerId, [first]: Uint8Array): void => heard.resolve(first)
    await two.start({ ...silent, onNotification } as unknown as NetworkEvents, noneSeen)
    two.notify(3, new Uint8Array([9]))
    equal(await heard.promise, vote)
    two.stop()
    await until('it ends', async () => !(await takes(small)))
  }
  three.stop()
})

test('votes do not keep connecting to a proxy that closes every connection', IN_TIME, async t => {
  const [own = 0, peer = 0] = await freePorts(2)
  const proxy = createServer(socket => socket.on('error', NOTHING).resume().end())
  await once(proxy.listen(peer, '127.0.0.1'), 'listening')
  const mine = links(3, members({ 2: peer, 3: own }))
  const upAtMs: number[] = []
  const onPeerUp = (): number => upAtMs.push(performance.now())
  await mine.start({ onPeerUp, onPeerDown: NOTHING } as unknown as NetworkEvents, noneSeen)
  t.after(() => [mine.stop(), proxy.close()])
  while (upAtMs.length < 4) {
    mine.notify(2, new Uint8Array([1]))
    await new Promise(resolve => setImmediate(resolve))
  }
  ok(upAtMs[3]! - upAtMs[0]! > 250, `connected at ${upAtMs.join()}`)
})

test(
  'a connection that a proxy closes during the login is no failure of SASL',
  IN_TIME,
  async t => {
    const [own = 0, peer = 0] = await freePorts(2)
    const proxy = createServer(socket => socket.on('error', NOTHING).resume().end())
    await once(proxy.listen(peer, '127.0.0.1'), 'listening')
    const mine = links(3, members({ 2: peer, 3: own }), false, sasl(true))
    const down = Promise.withResolvers<unknown>()
    const onPeerDown = (_peer: PeerId, failure: unknown): void => down.resolve(failure)
    await mine.start({ onPeerDown } as unknown as NetworkEvents, noneSeen)
    t.after(() => [mine.stop(), proxy.close()])
    mine.notify(2, new Uint8Array([1]))
    equal(await down.promise, undefined)
  },
)

async function callsBack(multiAddress: boolean, auth?: LinkAuth): Promise<void> {
  const [small = 0, large = 0] = await freePorts(2)
  const both = members({ 2: small, 3: large })
  const two = links(2, multiAddress ? alsoAt('127.0.0.2', both) : both, multiAddress, auth)
  const three = links(3, members({ 3: large }), false, auth)
  const heard = Promise.withResolvers<PeerId>()
  const silent = {
    onPeerUp: NOTHING,
    onPeerDown: NOTHING,
    onNotification: NOTHING,
  } as unknown as NetworkEvents
  const listening = { ...silent, onNotification: (from: PeerId) => heard.resolve(from) }
  await two.start(greeting(two, silent), noneSeen)
  await three.start(greeting(three, listening), noneSeen)
  // This member learned of its removal before it had ever reached the other one.
  two.reconfigure(members({ 3: large }))
  two.notify(3, new Uint8Array([1]))
  equal(await heard.promise, 2)
  two.stop()
  three.stop()
}

test(
  'a moved member is tried at the address that it sent, and at the last known one',
  IN_TIME,
  async () => {
    const [before = 0, behind = 0, large = 0] = await freePorts(3)
    const inForce = members({ 2: before, 3: large })
    const moved = members({ 2: behind, 3: large })
    for (const isKnocking of [true, false]) {
      const two = links(2, moved)
      const three = links(3, inForce)
      const met = Promise.withResolvers<PeerId>()
      const events = { onPeerUp: NOTHING, onPeerDown: NOTHING, onNotification: NOTHING }
      await two.start({ ...events, onPeerUp: met.resolve } as unknown as NetworkEvents, noneSeen)
      await three.start(events as unknown as NetworkEvents, isKnocking ? noneSeen : () => moved)
      if (isKnocking) two.notify(3, new Uint8Array([1]))
      else three.notify(2, new Uint8Array([1]))
      equal(await met.promise, 3)
      for (const each of [two, three]) each.stop()
      await until('they end', async () => !(await takes(large)) && !(await takes(behind)))
    }
  },
)

test('an address from an unknown peer is tried once', IN_TIME, async t => {
  const [one = 0, elsewhere = 0, own = 0] = await freePorts(3)
  const calls: string[] = []
  const called = {
    there: Promise.withResolvers<Socket>(),
    elsewhere: Promise.withResolvers<Socket>(),
  }
  for (const [port, where] of [
    [one, 'there'],
    [elsewhere, 'elsewhere'],
  ] as const) {
    const server = createServer(socket => {
      calls.push(where)
      called[where].resolve(socket)
    })
    t.after(() => server.close())
    await new Promise<void>(resolve => server.listen(port, '127.0.0.1', resolve))
  }
  const two = links(2, members({ 1: one, 2: own }))
  const down = Promise.withResolvers<PeerId>()
  const events = { onPeerUp: NOTHING, onPeerDown: down.resolve, onNotification: NOTHING }
  await two.start(events as unknown as NetworkEvents, noneSeen)
  introduce(own, 1n, `127.0.0.1:${elsewhere}`)
  const socket = await called.elsewhere.promise
  socket.destroy()
  await down.promise
  two.notify(1, new Uint8Array([1]))
  const last = await called.there.promise
  deepEqual(calls, ['elsewhere', 'there'])
  last.destroy()
  two.stop()
})

/** A connection from `id`, which names `address` as its own. */
function introduce(port: number, id: bigint, address: string): Socket {
  const socket = connect({ host: '127.0.0.1', port })
  socket.on('error', NOTHING)
  const initial = { version: InitialVersion.oneAddress, serverId: id, address }
  socket.write(encodeInitialMessage(initial))
  return socket
}

test(
  'observers without an id are distinguished, and get replies on their own connections',
  IN_TIME,
  async t => {
    const [own = 0] = await freePorts(1)
    const two = links(2, members({ 2: own }))
    const events = {
      onPeerUp: NOTHING,
      onPeerDown: NOTHING,
      onNotification: (from: PeerId, [first = 0]: Uint8Array) => {
        two.notify(from, new Uint8Array([first + 1]))
      },
    }
    await two.start(events as unknown as NetworkEvents, noneSeen)
    const observers = [10, 20].map(said => {
      const socket = introduce(own, ANONYMOUS_OBSERVER_ID, '127.0.0.1:1')
      t.after(() => socket.destroy())
      const answer = new Promise<Buffer>(resolve => socket.once('data', resolve))
      return { socket, said, answer }
    })
    for (const { socket, said } of observers) socket.write(new Uint8Array([0, 0, 0, 1, said]))
    for (const { said, answer } of observers) {
      deepEqual([...(await answer)], [0, 0, 0, 1, said + 1])
    }
    two.stop()
  },
)

/** The same members, each with a second address, which sorts after the first. */
function alsoAt(host: string, membership: Membership): Membership {
  const withSecond = membership.members.map(member => {
    return { ...member, addresses: [...member.addresses, { ...member.addresses[0]!, host }] }
  })
  return { ...membership, members: withSecond }
}

test(
  'a member listens at all its addresses, and sends them if multiAddress is enabled',
  WITH_SEVERAL_ADDRESSES,
  async t => {
    const [own = 0, peer = 0] = await freePorts(2)
    const membership = alsoAt('127.0.0.2', members({ 1: peer, 2: own }))
    const { addressList, oneAddress } = InitialVersion
    for (const [enabled, version, address] of [
      [false, oneAddress, `127.0.0.1:${own}`],
      [true, addressList, `127.0.0.1:${own}|127.0.0.2:${own}`],
    ] as const) {
      const heard = Promise.withResolvers<Buffer>()
      const server = createServer(socket => socket.once('data', heard.resolve))
      t.after(() => server.close())
      await new Promise<void>(resolve => server.listen(peer, '127.0.0.1', resolve))
      const two = links(2, membership, enabled)
      await two.start(
        { onPeerUp: NOTHING, onPeerDown: NOTHING } as unknown as NetworkEvents,
        noneSeen,
      )
      for (const host of ['127.0.0.1', '127.0.0.2']) equal(await takes(own, host), true, host)
      two.notify(1, new Uint8Array([1]))
      const { message } = readInitialMessage(await heard.promise) ?? {}
      deepEqual(message, { version, serverId: 2n, address })
      two.stop()
      server.close()
      await until('it ends', async () => !(await takes(own)))
    }
  },
)

test('a connection without answers is replaced, from either side', async t => {
  const [own = 0, peer = 0] = await freePorts(2)
  for (const [me, other] of [
    [2, 1],
    [1, 2],
  ] as const) {
    // After a network failure, a peer accepts connections, but earlier messages are lost.
    let connections = 0
    const again = Promise.withResolvers<void>()
    const server = createServer(socket => {
      socket.resume()
      if (++connections > 1) again.resolve()
    })
    await new Promise<void>(resolve => server.listen(peer, '127.0.0.1', resolve))
    const mine = links(me, members({ [me]: own, [other]: peer }))
    const up = Promise.withResolvers<void>()
    const events = { onPeerUp: up.resolve, onPeerDown: NOTHING, onNotification: NOTHING }
    await mine.start(events as unknown as NetworkEvents, noneSeen)
    if (me < other) {
      // The member with the larger id opens the permanent connection.
      connections++
      const socket = introduce(own, BigInt(other), `127.0.0.1:${peer}`)
      t.after(() => socket.destroy())
    } else {
      mine.notify(other, new Uint8Array([1]))
    }
    await up.promise
    for (let i = 0; i < 4; i++) mine.notify(other, new Uint8Array([1]))
    await again.promise
    mine.stop()
    server.close()
    await until('it ends', async () => !(await takes(own)))
  }
})

function takes(port: number, host: string = '127.0.0.1'): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect({ host, port })
    socket.once('connect', () => {
      socket.destroy()
      resolve(true)
    })
    socket.once('error', () => resolve(false))
  })
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  for (let i = 0; !(await holds()); i++) {
    equal(i < 5000, true, what)
    await new Promise(resolve => setImmediate(resolve))
  }
}

test(
  'a member that cannot be reached is named in a warning, with the reason',
  IN_TIME,
  async () => {
    const [own = 0, closed = 0] = await freePorts(2)
    const told = Promise.withResolvers<Readonly<Record<string, LogValue>> | undefined>()
    const log: Log = {
      ...QUIET,
      warn: (event, facts) => {
        if (event === 'a member cannot be reached') told.resolve(facts)
      },
    }
    const mine = links(2, members({ 1: closed, 2: own }), false, NO_AUTH, 5000, log)
    const events = { onPeerDown: NOTHING }
    await mine.start(events as unknown as NetworkEvents, noneSeen)
    mine.notify(1, new Uint8Array([1]))
    const at = `127.0.0.1:${closed}`
    deepEqual(await told.promise, { peer: 1, at, error: `connect ECONNREFUSED ${at}` })
  },
)

test('a peer that sends its initial message byte by byte is disconnected', IN_TIME, async () => {
  const [port = 0] = await freePorts(1)
  const one = links(1, members({ 1: port }), false, NO_AUTH, 50)
  await one.start({ onPeerUp: NOTHING } as unknown as NetworkEvents, noneSeen)
  const name = encodeInitialMessage({
    version: InitialVersion.oneAddress,
    serverId: 2n,
    address: '127.0.0.1:1'.padEnd(2000),
  })
  const caller = connect(port, '127.0.0.1').on('error', NOTHING).resume()
  let said = 0
  const speaking = setInterval(() => caller.write(name.subarray(said, ++said)), 5)
  await new Promise(resolve => caller.once('close', resolve))
  clearInterval(speaking)
})

test(
  'a connection that only asks ends, even if a suspended peer does not close it',
  IN_TIME,
  async t => {
    const [own = 0, peer = 0] = await freePorts(2)
    const closed = Promise.withResolvers<void>()
    const server = createServer({ allowHalfOpen: true }, socket => {
      socket.on('error', NOTHING).resume()
      // The kernel refuses data for a socket that no longer exists.
      const speaking = setInterval(() => socket.write('x'), 10)
      socket.once('close', () => {
        clearInterval(speaking)
        closed.resolve()
      })
    })
    t.after(() => server.close())
    await new Promise<void>(resolve => server.listen(peer, '127.0.0.1', resolve))
    const one = links(1, members({ 1: own, 2: peer }), false, NO_AUTH, 50)
    await one.start({} as NetworkEvents, noneSeen)
    one.notify(2, new Uint8Array([1]))
    await closed.promise
    one.stop()
  },
)

test("the port follows the member's server line at once, and connections stay", async () => {
  const [small = 0, before = 0, behind = 0] = await freePorts(3)
  const two = links(2, members({ 2: small, 3: before }))
  const three = links(3, members({ 2: small, 3: before }))
  const heard: number[] = []
  const arrived = Promise.withResolvers<void>()
  const silent = {
    onPeerUp: NOTHING,
    onPeerDown: () => heard.push(-1),
    onNotification: NOTHING,
  } as unknown as NetworkEvents
  const listening = {
    ...silent,
    onNotification: (_from: PeerId, content: Uint8Array) => {
      heard.push(content[0]!)
      if (content[0] === 2) arrived.resolve()
    },
  }
  await two.start(listening, noneSeen)
  await three.start(greeting(three, silent), noneSeen)
  three.notify(2, new Uint8Array([1]))
  await until('the first message', async () => Promise.resolve(heard.length > 0))
  three.reconfigure(members({ 2: small, 3: behind }))
  await until('the new port', async () => takes(behind))
  await until('not the old one', async () => !(await takes(before)))
  three.notify(2, new Uint8Array([2]))
  await arrived.promise
  deepEqual(heard, [1, 2], 'on the existing connection')
  // New connections use the address in the configuration.
  const one = links(1, members({ 1: before, 2: small, 3: behind }))
  const called = Promise.withResolvers<PeerId>()
  await one.start({ ...silent, onPeerUp: called.resolve }, noneSeen)
  one.notify(3, new Uint8Array([3]))
  equal(await called.promise, 3)
  for (const each of [one, two, three]) each.stop()
})

test('with one wildcard address, another host in the server line does not move the port', async () => {
  const [port = 0] = await freePorts(1)
  const options = {
    me: 1,
    listenOnAllIps: true,
    connectTimeoutMs: 5000,
    security: PLAINTEXT,
    handshakeTimeoutMs: 5000,
    portBindRetries: 1,
    keepAlive: false,
    silentMs: 0,
    auth: NO_AUTH,
    multiAddress: { ...CHECKS, enabled: false },
    log: QUIET,
  }
  const one = new ElectionPort(options, members({ 1: port }))
  await one.start({} as NetworkEvents, noneSeen)
  one.reconfigure(
    parseMembership(`server.1=127.0.0.2:1:${port}:participant\nversion=100000002`, false),
  )
  equal(await takes(port), true)
  one.stop()
  await until('it ends', async () => !(await takes(port)))
})

/**
 * A member whose connections take as long as the test wants, as on a slow network. The test plays
 * the other member.
 */
async function distantPair(t: TestContext, me: PeerId, other: PeerId, timeoutMs = 60_000) {
  const [own = 0, peer = 0] = await freePorts(2)
  const server = createServer(socket => socket.on('error', NOTHING))
  const accepted = on(server, 'connection')
  await once(server.listen(peer, '127.0.0.1'), 'listening')
  const held = on(server, 'held')
  const open: LinkSecurity['open'] = (address, keepAlive, onReady) => {
    const fail = () => socket.destroy(new Error('no route'))
    const socket: Socket = PLAINTEXT.open(address, keepAlive, () => {
      server.emit('held', { complete: onReady, fail })
    })
    return socket
  }
  const both = members({ [me]: own, [other]: peer })
  const mine = links(me, both, false, NO_AUTH, timeoutMs, QUIET, { ...PLAINTEXT, open })
  t.after(() => {
    mine.stop()
    server.close()
  })
  const reported = on(server, 'reported')
  const events = {
    onPeerUp: () => server.emit('reported', 'up'),
    onPeerDown: () => server.emit('reported', 'down'),
    onNotification: (_: PeerId, [vote]: Uint8Array) => server.emit('reported', `vote ${vote}`),
  }
  await mine.start(events as unknown as NetworkEvents, noneSeen)
  const next = async (queue: typeof held) => (await queue.next()).value?.[0]
  return {
    mine,
    call: () => introduce(own, BigInt(other), `127.0.0.1:${peer}`).resume(),
    nextEvent: () => next(reported),
    nextCall: async () => ({ socket: (await next(accepted)).resume(), ...(await next(held)) }),
  }
}

/** Member 3 has connected to member 2, and then receives member 2's request for a connection. */
async function crossedRequest(t: TestContext, timeoutMs?: number) {
  const { mine, call, nextCall, nextEvent } = await distantPair(t, 3, 2, timeoutMs)
  mine.notify(2, new Uint8Array([1]))
  const first = await nextCall()
  first.complete()
  equal(await nextEvent(), 'up')
  call()
  return { old: first.socket, replacement: await nextCall(), nextEvent }
}

const framed = (vote: number): Uint8Array => new Uint8Array([0, 0, 0, 1, vote])

test('a connection carries votes until its replacement is ready', IN_TIME, async t => {
  const { old, replacement, nextEvent } = await crossedRequest(t)
  old.write(framed(1))
  equal(await nextEvent(), 'vote 1')
  replacement.complete()
  equal(await nextEvent(), 'up')
  for (const vote of [2, 3]) {
    replacement.socket.write(framed(vote))
    equal(await nextEvent(), `vote ${vote}`)
  }
  equal(old.readableEnded, false, 'the peer closes the old connection when it has the new one')
  await once(old.end(framed(1)), 'close')
  replacement.socket.write(framed(4))
  equal(await nextEvent(), 'vote 4', 'a late vote on the old connection is ignored')
})

test('a replaced connection ends even if the peer never closes it', IN_TIME, async t => {
  const { old, replacement, nextEvent } = await crossedRequest(t, 500)
  replacement.complete()
  equal(await nextEvent(), 'up')
  await once(old, 'close')
})

test(
  'a peer that closes the old connection is down only if the new one fails',
  IN_TIME,
  async t => {
    for (const [outcome, event] of [
      ['complete', 'up'],
      ['fail', 'down'],
    ] as const) {
      const { old, replacement, nextEvent } = await crossedRequest(t)
      await once(old.end(), 'close')
      await new Promise(resolve => setImmediate(resolve))
      replacement[outcome]()
      equal(await nextEvent(), event)
    }
  },
)

test('a member does not ask for a connection that has arrived meanwhile', IN_TIME, async t => {
  const { mine, call, nextCall, nextEvent } = await distantPair(t, 2, 3)
  mine.notify(3, new Uint8Array([1]))
  const outdated = await nextCall()
  const connection = call()
  equal(await nextEvent(), 'up')
  outdated.complete()
  await once(outdated.socket, 'close')
  equal(outdated.socket.bytesRead, 0)

  connection.destroy()
  equal(await nextEvent(), 'down')
  mine.notify(3, new Uint8Array([1]))
  const needed = await nextCall()
  needed.complete()
  const [request] = await once(needed.socket, 'data')
  equal(readInitialMessage(request)?.message.serverId, 2n, 'it asks again after a loss')
})
