/** One self-check: the member's files, its new connections, and whether it keeps up. */
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import type { Timers } from '../../../lib/base/ports.ts'
import { type Member, votersOf } from '../../../lib/wire/config-string.ts'
import { counterOf, epochOf, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import {
  type FollowerCheck,
  linkFailureOf,
  type PeerCheck,
  type PortsReach,
  type SelfCheck,
  type ServingRole,
} from '../../../lib/wire/status/self-check.ts'
import type { WriteFailure } from '../../../lib/wire/status/self-check-codes.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'
import type { CheckExchange } from './exchange.ts'

/** The state of the running member. */
export interface ExaminedMember {
  readonly id: PeerId
  readonly role: () => ServingRole
  readonly appliedZxid: () => Zxid
  /** Undefined on a standalone server. */
  readonly describe: () => PeerDescription | undefined
  readonly lostFiles: () => string | undefined
  readonly logProblem: () => string | undefined
  /** Whether a write that the disk has refused is still waiting for space. */
  readonly isWaitingForSpace: () => boolean
}

export type FileFindings = Omit<
  SelfCheck,
  'id' | 'role' | 'zxid' | 'unapplied' | 'lostFiles' | 'followers' | 'peers'
>

export interface TestedPorts extends Pick<PeerCheck, 'now' | 'afterRestart'> {
  /** True if the other member has said that it has no reason to listen on its quorum port yet. */
  readonly isQuorumPortIdle: boolean
}

/** The parts of a self-check that need files or sockets. They end in time, and never reject. */
export interface Probes {
  readonly checkFiles: () => Promise<FileFindings>
  /** With `isDirect`, an observer tests the quorum port although it has observer masters. */
  readonly testPorts: (to: Member, isDirect?: boolean) => Promise<TestedPorts>
  /** The code of the member's `logProblem`, while it has one. */
  readonly logCode?: () => WriteFailure
}

/** A member that needs longer than this to reach a transaction counts as behind. */
const CATCH_UP_MS = 1000
const CATCH_UP_POLL_MS = 20
/** A new follower opens its quorum port with its next ping, which comes about once a second. */
const PORT_OPENS_MS = 1200
/**
 * On a slow disk, the check's own test file delays a write of the log, which then seems to hang.
 * So a problem of the log counts only if it is still there after this time.
 */
const DISK_SETTLES_MS = 1000
const UNTESTED: PortsReach = { election: null, quorum: null }

export async function examine(
  member: ExaminedMember,
  probes: Probes,
  exchange: CheckExchange,
  timers: Pick<Timers, 'after'>,
): Promise<SelfCheck> {
  const pause = (ms: number): Promise<void> => new Promise(done => timers.after(ms, done))
  const committed = member.describe()?.delivered
  const caughtUp = async (): Promise<void> => {
    for (let ms = 0; ms < CATCH_UP_MS && isAnyBehind(member, committed); ms += CATCH_UP_POLL_MS) {
      await pause(CATCH_UP_POLL_MS)
    }
  }
  const checkedFiles = probes.checkFiles()
  const [files, tested] = await Promise.all([
    checkedFiles,
    testPeers(member, probes, exchange, pause, checkedFiles),
    caughtUp(),
  ])
  const peers = files.usesObserverMasters ? await withFallback(member, probes, tested) : tested
  if (member.logProblem() !== undefined) await pause(DISK_SETTLES_MS)
  const logProblem = member.logProblem()
  return {
    id: member.id,
    role: member.role(),
    zxid: member.appliedZxid(),
    ...refusedWriteOf(member),
    ...files,
    ...omitUndefined({ lostFiles: member.lostFiles() }),
    ...(logProblem !== undefined && { logProblem, logCode: probes.logCode?.() ?? 'other' }),
    ...lagOf(member, committed),
    peers,
  }
}

/**
 * A single voter waits only as long as its disk refuses the write, and a start would fail in the
 * same way. The probe can miss that, because a used-up quota may still have room for its one byte.
 * A member with other voters also waits for its reserve, so its waiting proves nothing.
 */
function refusedWriteOf(member: ExaminedMember): FileFindings {
  const createProblem = member.logProblem()
  const isRefused = member.isWaitingForSpace() && otherVoters(member).length === 0
  return isRefused && createProblem !== undefined ? { createProblem, createCode: 'full' } : {}
}

export function otherVoters(member: ExaminedMember): readonly Member[] {
  const config = member.describe()?.committedConfig
  return config === undefined ? [] : votersOf(config).filter(({ id }) => id !== member.id)
}

async function testPeers(
  member: ExaminedMember,
  probes: Probes,
  exchange: CheckExchange,
  pause: (ms: number) => Promise<void>,
  files: Promise<FileFindings>,
): Promise<readonly PeerCheck[]> {
  const voters = otherVoters(member)
  const pongs = new Map(
    voters.flatMap(({ id }) =>
      exchange.understands(id) === true ? [[id, exchange.ping(id)]] : [],
    ),
  )
  // Without a connection to a voter, only a third member can say that the voter is running and
  // understands the test.
  const isVouchedFor = async (id: PeerId): Promise<boolean> =>
    (await Promise.all(pongs.values())).some(pong => pong?.testable?.includes(id) === true)
  const test = async (voter: Member): Promise<Pick<PeerCheck, 'now' | 'afterRestart'>> => {
    if (!(exchange.understands(voter.id) ?? (await isVouchedFor(voter.id)))) {
      return { now: UNTESTED, afterRestart: UNTESTED }
    }
    const first = await probes.testPorts(voter)
    const mayOpen = first.isQuorumPortIdle || [first.now, first.afterRestart].some(isOnlyRefused)
    if (!mayOpen || member.role() === 'none') return first
    await pause(PORT_OPENS_MS)
    return await probes.testPorts(voter)
  }
  const check = async (voter: Member): Promise<PeerCheck> => {
    const { id } = voter
    const answer = pongs.get(id) ?? (exchange.understands(id) ? exchange.ping(id) : undefined)
    const [{ now, afterRestart }, pong] = await Promise.all([test(voter), answer])
    const isLinked = exchange.understands(id) === false ? null : pong !== undefined
    return { id, isLinked, now, afterRestart }
  }
  const present = voters.map(check)
  // A voter that only zoo.cfg has so far may be the leader when this member returns.
  const { nextMembership } = await files
  const added = (nextMembership ? votersOf(nextMembership) : []).filter(
    ({ id }) => id !== member.id && !voters.some(voter => voter.id === id),
  )
  return await Promise.all([...present, ...added.map(check)])
}

/** An observer that reaches no observer master connects to the leader instead. */
async function withFallback(
  member: ExaminedMember,
  probes: Probes,
  peers: readonly PeerCheck[],
): Promise<readonly PeerCheck[]> {
  const leader = otherVoters(member).find(({ id }) => id === member.describe()?.leader)
  const isTestable = peers.some(({ id, now }) => id === leader?.id && now.election !== null)
  const hasMaster = peers.some(({ afterRestart }) => afterRestart.quorum === true)
  if (leader === undefined || !isTestable || hasMaster) return peers
  const { now, afterRestart } = await probes.testPorts(leader, true)
  return peers.map(peer => (peer.id === leader.id ? { ...peer, now, afterRestart } : peer))
}

/**
 * Whether only the quorum port has refused the connection. That port opens and closes with the
 * member's role, so it may have been tested just before the member answered that it is open.
 */
function isOnlyRefused(ports: PortsReach): boolean {
  return ports.election === true && linkFailureOf(ports, 'quorum') === 'refused'
}

function isAnyBehind(member: ExaminedMember, committed: Zxid | undefined): boolean {
  const { unapplied, followers } = lagOf(member, committed)
  return unapplied > 0 || followers.some(({ behind }) => behind > 0)
}

/**
 * Finds who hasn't reached `committed`, the newest commit at the start of the self-check. A busy
 * follower always lacks the very latest transactions, so those must not count.
 */
function lagOf(
  member: ExaminedMember,
  committed: Zxid | undefined,
): Pick<SelfCheck, 'unapplied' | 'followers'> {
  const peer = member.describe()
  if (peer === undefined || member.role() === 'none') return { unapplied: 0, followers: [] }
  const isOfThisEpoch = committed !== undefined && epochOf(committed) === peer.epoch
  const counter = (zxid: Zxid): number => (epochOf(zxid) === peer.epoch ? counterOf(zxid) : 0)
  const lack = (has: Zxid): number =>
    isOfThisEpoch && counter(has) < counterOf(committed)
      ? counter(peer.delivered) - counter(has)
      : 0
  const voters = otherVoters(member)
  const followers = peer.learners
    .filter(({ id, isSynced }) => isSynced && voters.some(voter => voter.id === id))
    .map(({ id, acked, hasSpace, isObserver }): FollowerCheck => {
      // A voter that temporarily observes sends no acknowledgements.
      return { id, behind: isObserver ? 0 : lack(acked), hasSpace: hasSpace !== false }
    })
  return {
    unapplied: lack(member.appliedZxid()),
    followers: peer.role === 'leading' ? followers : [],
  }
}
