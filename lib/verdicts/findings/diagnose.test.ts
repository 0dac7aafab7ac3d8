import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { ALL_REFUSAL_KINDS, type RefusalSeries } from '../../wire/status/refusals.ts'
import type { Crash } from '../../wire/status/setbacks.ts'
import type { StopReason } from '../ok-to-stop/reasons.ts'
import { judgeStops } from '../ok-to-stop/verdict.ts'
import { diagnose } from './diagnose.ts'
import { type Finding, linesOf } from './finding.ts'
import type { EnsembleSigns, MemberSigns } from './signs.ts'

const MINUTE_MS = 60_000

function findingsOf(
  changes: readonly Partial<MemberSigns>[],
  more: Partial<EnsembleSigns> = {},
): readonly Finding[] {
  const members = [1, 2, 3].map((id, i): MemberSigns => {
    return { id, name: `member ${id}`, isVoter: true, state: 'serving', ...changes[i] }
  })
  const margin = members.filter(({ state }) => state === 'serving').length - 2
  return diagnose({ members, hasQuorum: margin >= 0, margin, isComplete: true, ...more }).findings
}

function said(...args: Parameters<typeof findingsOf>): string {
  return findingsOf(...args)
    .map(each => `${each.level}: ${[...linesOf(each), each.remedy].join('\n')}`)
    .join('\n\n')
}

function refusing(changes: Partial<RefusalSeries> = {}): Partial<MemberSigns> {
  const series = { count: 30, forMs: 90_000, agoMs: 2000, address: '10.0.0.7', detail: 'why' }
  return { refusals: [{ kind: 'login', ...series, ...changes }] }
}

test('lasting refusals are a warning that names the latest addresses', () => {
  const other = refusing({ address: '10.0.0.8', agoMs: 9000 })
  const [finding, ...rest] = findingsOf([refusing(), other, refusing({ agoMs: 5000 })])
  deepEqual([finding?.level, finding?.check, rest], ['warning', 'refusals', []])
  deepEqual(finding?.lines, [
    'Members 1, 2 and 3 keep refusing logins: 90 times in the last 99 s.',
    'The latest came from 10.0.0.7, 2 s ago (why).',
    'Another one came from 10.0.0.8, 9 s ago (why).',
  ])
  equal(finding?.text, finding?.lines?.join(' '))
})

test('no kind of refusal is a problem, and only harmless kinds have no finding', () => {
  const levels = ALL_REFUSAL_KINDS.map(kind => findingsOf([refusing({ kind })])[0]?.level)
  deepEqual(
    ALL_REFUSAL_KINDS.filter((_, i) => levels[i] !== 'warning'),
    ['readOnly', 'notServing', 'notZookeeper'],
  )
  equal(levels.includes('problem'), false)
})

for (const [name, changes] of [
  ['one mistyped password', { count: 1, forMs: 0, agoMs: 65_000 }],
  ['three tries of a person', { count: 3 }],
  ['a port scan', { count: 5000, forMs: 20_000, agoMs: 50_000 }],
  ['a client that has been corrected', { agoMs: 2 * MINUTE_MS }],
  ['a member whose password has been corrected', { kind: 'memberSasl', agoMs: 20_000 }],
] as const) {
  void test(`${name} causes no finding`, () => equal(said([refusing(changes)]), ''))
}

test('a client that tries one member after another counts as one series', () => {
  const tries = [0, 30_000, 60_000].map(agoMs => refusing({ count: 2, forMs: 5000, agoMs }))
  match(said(tries), /6 times/)
})

test('refusals that another finding explains are not repeated', () => {
  const limited = { ...refusing({ kind: 'connectionLimit' }), connectionTrouble: 'maxCnxns=5' }
  deepEqual(
    findingsOf([limited]).map(({ check }) => check),
    ['connections'],
  )
})

test('without a login, the finding says why it has no address', () => {
  const hidden = { refusals: [{ kind: 'login', count: 9, forMs: 90_000, agoMs: 0 }] } as const
  match(said([hidden]), /shown only after a login/)
})

const crashed = (minutes: readonly number[], wasLeader = false): Partial<MemberSigns> => ({
  crashes: minutes.map((each): Crash => ({ kind: 'killed', agoMs: each * MINUTE_MS, wasLeader })),
})
const lostRole = (minutes: readonly number[]): Partial<MemberSigns> => ({
  roleLosses: minutes.map(each => ({ agoMs: each * MINUTE_MS, wasLeader: false, reason: 'why' })),
})

test('repeated crashes are named, and explain the lost roles of the others', () => {
  const text = said([crashed([1, 2, 3]), lostRole([1, 2, 3])])
  match(text, /^warning: Member 1 keeps crashing\.\nMember 1 has crashed 3 times.*killed.*OOM/s)
  doesNotMatch(text, /Member 2/)
  match(said([1, 2, 3].map(each => crashed([each], true))), /^warning: Each new leader crashes/)
  match(said([{}, lostRole([1, 2, 3])]), /Member 2 keeps dropping out.*3 times.*1 min ago: why/s)
})

test('the loss of a failed leader does not count against its followers', () => {
  const lost = (count: number, changes: object): Partial<MemberSigns> => ({
    roleLosses: Array.from({ length: count }, () => ({
      ...lostRole([1]).roleLosses![0]!,
      ...changes,
    })),
  })
  const text = said([lost(3, { cause: 'leader' }), lost(2, { wasLeader: true })])
  match(text, /^warning: The ensemble keeps losing its leader: 3 times.*Member 2 stopped leading/s)
  doesNotMatch(text, /Member 1/)
  equal(said([lost(2, { cause: 'leader' }), lost(3, { cause: 'unknown' })]), '')
})

for (const [name, changes] of [
  ['a power failure of all members', [crashed([1], true), crashed([1]), crashed([1])]],
  ['two power failures', [crashed([1, 9], true), crashed([1, 9]), crashed([1, 9])]],
  ['crashes that have ended', [crashed([20, 21, 22])]],
  ['two elections', [lostRole([1, 2]), lostRole([1, 2])]],
  ['elections that are far apart', [lostRole([1, 20, 40])]],
] as const) {
  void test(`${name}: no finding`, () => equal(said(changes), ''))
}

const LOOPBACK = { addressTrouble: 'zk3 is 127.0.1.1', addressTroubleKind: 'loopback' } as const

function withFaults(faults: readonly StopReason[]): Partial<EnsembleSigns> {
  const members = [1, 2, 3].map(id => ({ id, seen: 'serving' as const }))
  return { stops: { ...judgeStops({ membership: undefined, members }), faults } }
}

test('a missing voter warns of an outage only while writes still succeed', () => {
  const saidIf = (canCommit: boolean): string =>
    said([{ state: 'out', joinTrouble: 'why' }], { stops: { ...withFaults([]).stops!, canCommit } })
  match(saidIf(true), /If one more voter fails/)
  match(saidIf(false), /Writes fail/)
  doesNotMatch(saidIf(false), /If one more voter fails/)
})

const failedCall = (member: number, peer: number): StopReason => {
  const texts = { text: `Member ${member} cannot call ${peer}.`, remedy: 'Check the firewall.' }
  return { kind: 'connection', member, peer, ...texts }
}

test('a loopback address takes the place of guesses about a firewall', () => {
  const out = { state: 'out', joinTrouble: 'firewall', joinTroubleKind: 'quorumPort' } as const
  for (const text of [
    said([out, {}, LOOPBACK]),
    said([{}, {}, LOOPBACK], withFaults([failedCall(1, 3), failedCall(2, 3)])),
  ]) {
    match(
      text,
      /^\w+: The other members cannot connect to member 3: zk3 is 127.0.1.1.*\/etc\/hosts/s,
    )
    doesNotMatch(text, /firewall/)
  }
  match(said([out, {}, LOOPBACK]), /^problem: .*Member 1 cannot join/s)
  match(said([{}, {}, { ...LOOPBACK, addressTroubleKind: 'ownPort' }]), /still serves, but/)
})

test('a loopback address that a tunnel forwards to is not blamed', () => {
  equal(said([{}, {}, LOOPBACK]), '')
  const out = { state: 'out', joinTrouble: 'its login fails', joinTroubleKind: 'sasl' } as const
  doesNotMatch(said([{}, {}, { ...LOOPBACK, ...out }]), /127.0.1.1/)
  doesNotMatch(said([{}, {}, LOOPBACK], withFaults([failedCall(1, 2)])), /127.0.1.1/)
})

test('a member that the others still hear is not called down', () => {
  for (const state of ['down', 'silent'] as const) {
    const text = said([{ state, isHeard: true }])
    match(text, /^problem: Member 1 is running, but accepts no new connections/)
    doesNotMatch(text, /is down|does not answer|start it again/)
  }
})

test('every reason has a line of its own, however many there are', () => {
  const faults = [1, 2, 3].flatMap(a => [1, 2, 3].flatMap(b => (a === b ? [] : failedCall(a, b))))
  deepEqual(
    findingsOf([], withFaults(faults))[0]?.lines,
    faults.map(({ text }) => text),
  )
})

test('remedies follow the kinds, whatever the sentences say', () => {
  match(said([{ memoryTrouble: 'x', memoryShortages: ['tree'] }]), /zk du/)
  doesNotMatch(said([{ memoryTrouble: 'the tree needs', memoryShortages: ['client'] }]), /zk du/)
  match(said([{ state: 'closing', failure: 'x', failureKind: 'tls' }]), /TLS settings/)
  const ofOthers = { diskTrouble: 'x', diskTroubleKind: 'votersFull' } as const
  doesNotMatch(said([ofOthers, { diskTrouble: 'y', diskTroubleKind: 'full' }]), /Members? 1/)
})

test("a member that ends the tool's own connection says why, in place of a guess", () => {
  const refused = (agoMs: number): string => {
    const series = { kind: 'certificate', count: 1, forMs: 0, agoMs } as const
    return said([{ state: 'closing', failure: 'it ended', ...refusing(series) }])
  }
  match(refused(20), /just refused a connection from 10.0.0.7 \(why\)\.\nGive .* certificate/)
  doesNotMatch(refused(20), /maxClientCnxns/)
  match(refused(30_000), /it ended.*maxClientCnxns/s)
})

test('a closed quorum port is no longer reported once the self-checks reach it', () => {
  const slow = [{ kind: 'quorumPort', member: 1, others: [3], delayMs: 0 }] as const
  const { stops } = withFaults([])
  match(said([{ slow }], { stops }), /quorum port of member 1/)
  equal(said([{ slow }], { stops: { ...stops!, areQuorumPortsOpen: true } }), '')
})

test('a cut link is no longer reported once the self-checks have crossed it', () => {
  const slow = [{ kind: 'link', member: 1, others: [3], delayMs: 0 }] as const
  const { stops } = withFaults([])
  match(said([{ slow }], { stops }), /can't reach each other/)
  equal(said([{ slow }], { stops: { ...stops!, areQuorumPortsOpen: true } }), '')
})

test('the findings about a standalone server mention no other members', () => {
  const server = {
    id: 0,
    name: 'the server',
    isVoter: true,
    state: 'serving',
    diskTrouble: 'full',
  } as const
  const text = said([], {
    members: [server],
    stops: { ...withFaults([]).stops!, canCommit: false },
  })
  match(text, /restart the server.*cannot write to its disk/s)
  doesNotMatch(text, /voters|other member/)
})
