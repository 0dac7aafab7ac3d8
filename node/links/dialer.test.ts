/** Which address is used, and when connecting ends. `test/sim/net` has random networks. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '../../test/sim/event-scheduler.ts'
import { dial } from './dialer.ts'
import type { Transport } from './ports.ts'

interface Behaviour {
  readonly roundTripMs: number
  /** Connections are refused until this time. */
  readonly opensAtMs?: number
  readonly handshake?: 'fails' | 'hangs' | 'is slow'
}

const NEAR: Behaviour = { roundTripMs: 1 }
const FAR: Behaviour = { roundTripMs: 300 }
const REFUSES: Behaviour = { roundTripMs: 1, opensAtMs: Infinity }
const SILENT: Behaviour = { roundTripMs: Infinity }

/** A host such as `a+b` is a name with the IP addresses `a` and `b`. */
function call(candidates: string[][], network: Record<string, Behaviour>, cancelAtMs = Infinity) {
  const world = new World(1)
  const handshakes: string[] = []
  const outcomes: string[] = []
  const transport: Transport<string> = ({ ip }, events) => {
    const { roundTripMs, opensAtMs = 0, handshake } = network[ip]!
    const finish = () => {
      if (handshake === 'fails') events.onFailed({ message: 'bad certificate' })
      else if (handshake !== 'hangs') events.onReady(ip)
    }
    let next = world.after(roundTripMs, () => {
      if (world.nowMs < opensAtMs) return events.onFailed({ message: `${ip} refuses` })
      handshakes.push(ip)
      events.onAccepted()
      next = world.after(handshake === 'is slow' ? 2000 : 0, finish)
    })
    return () => next.cancel()
  }
  const checks = { reachabilityCheckEnabled: true, reachabilityCheckTimeoutMs: 1000 }
  const timers = { after: world.after.bind(world) } as never
  const cancel = dial(
    {
      resolve: (name, done) => done(name.split('+')),
      timers,
      connectTimeoutMs: 5000,
      multiAddress: { enabled: true, ...checks },
    },
    {
      candidates: candidates.map(hosts => hosts.map(host => ({ host, port: 1 }))),
      transport,
      onConnected: ip => outcomes.push(`${ip} at ${world.nowMs}`),
      onFailed: ({ message }) => outcomes.push(`${message} at ${world.nowMs}`),
    },
  )
  world.after(cancelAtMs, cancel)
  world.run(60_000)
  return { outcome: outcomes.join('; '), handshakes }
}

const CASES: [title: string, string[][], Record<string, Behaviour>, outcome: string][] = [
  ['a refusal fails at once', [['a']], { a: REFUSES }, 'a refuses at 1'],
  ['silence fails at the timeout', [['a']], { a: SILENT }, 'timed out at 5000'],
  [
    'a fallback does not overtake a distant first address',
    [['a+b']],
    { a: FAR, b: NEAR },
    'a at 300',
  ],
  [
    'a fallback that refuses does not end the attempt',
    [['a+b']],
    { a: { roundTripMs: 2000 }, b: REFUSES },
    'a at 2000',
  ],
  ['a fallback is used after silence', [['a+b']], { a: SILENT, b: NEAR }, 'b at 401'],
  ['a distant fallback is used after a refusal', [['a+b']], { a: REFUSES, b: FAR }, 'b at 301'],
  ['a silent fallback hides no refusal', [['a+b']], { a: REFUSES, b: SILENT }, 'a refuses at 1001'],
  [
    'silent IPv6 hides it only briefly',
    [['a+::b']],
    { a: REFUSES, '::b': SILENT },
    'a refuses at 401',
  ],
  [
    'a second IPv4 address may be very distant',
    [['a+b']],
    { a: REFUSES, b: { roundTripMs: 900 } },
    'b at 901',
  ],
  [
    'a port that opens late is found while another address is silent',
    [['a', 'b']],
    { a: { ...NEAR, opensAtMs: 50 }, b: SILENT },
    'a at 102',
  ],
  [
    'a refusal on one network leaves another its whole time',
    [['a', 'b']],
    { a: REFUSES, b: { roundTripMs: 900 } },
    'b at 900',
  ],
  [
    'the short limit for several networks does not include the handshake',
    [['a', 'b']],
    { a: { ...FAR, handshake: 'is slow' }, b: SILENT },
    'a at 2300',
  ],
  [
    'likelier addresses get a head start',
    [['a'], ['b']],
    { a: { roundTripMs: 50 }, b: NEAR },
    'a at 50',
  ],
  [
    'outdated addresses cost only that head start',
    [['a'], ['b']],
    { a: SILENT, b: NEAR },
    'b at 101',
  ],
  [
    'connecting fails once all addresses have failed',
    [['a'], ['b']],
    { a: REFUSES, b: REFUSES },
    'a refuses, b refuses at 101',
  ],
  [
    'a failed handshake is reported',
    [['a']],
    { a: { ...NEAR, handshake: 'fails' } },
    'bad certificate at 1',
  ],
  ['a handshake has a limit', [['a']], { a: { ...NEAR, handshake: 'hangs' } }, 'timed out at 5001'],
  [
    'another address is used after a failed handshake',
    [['a', 'b']],
    { a: { ...NEAR, handshake: 'fails' }, b: FAR },
    'b at 301',
  ],
  [
    'a silent fallback hides no failed handshake, as behind a proxy whose member is not ready',
    [['a+::b']],
    { a: { ...NEAR, handshake: 'fails' }, '::b': SILENT },
    'bad certificate at 401',
  ],
]

for (const [title, candidates, network, outcome] of CASES) {
  test(title, () => equal(call(candidates, network).outcome, outcome))
}

test('only one of several attempts begins a handshake', () => {
  const slow: Behaviour = { roundTripMs: 700, handshake: 'is slow' }
  deepEqual(call([['a', 'b']], { a: slow, b: slow }).handshakes, ['a'])
})

test('a cancelled attempt reports nothing', () => {
  for (const a of [FAR, SILENT, { ...NEAR, handshake: 'is slow' } as const]) {
    equal(call([['a']], { a }, 100).outcome, '')
  }
})
