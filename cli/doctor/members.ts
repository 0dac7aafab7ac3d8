/** The checks of `zk doctor` on the answers of the members. */

import { DAY_MS, formatBytes, formatCount, formatRoughTime } from '../../lib/base/amounts.ts'
import { imbalanceText } from '../../lib/base/rebalance.ts'
import {
  checkCapacity,
  checkDiskSpace,
  checkTreeMemory,
  growthsOf,
  levelForTimeLeft,
} from '../../lib/verdicts/findings/capacity.ts'
import {
  type CheckName,
  capitalize,
  type Diagnosis,
  type Finding,
  joinNames,
} from '../../lib/verdicts/findings/finding.ts'
import { WATCHES_REMEDY } from '../../lib/verdicts/findings/members.ts'
import type { AdminAnswer } from '../../lib/wire/status/admin-answers.ts'
import type { MemoryShortage } from '../../lib/wire/status/failure-kinds.ts'
import { shouldHaveClients } from '../../lib/wire/status/slow-members.ts'
import { SET_ADMIN_AUTH } from '../login-advice.ts'
import { DEFAULT_MAX_BUFFER } from '../request-size.ts'
import type { EnsembleStatus, MemberStatus } from '../status/status.ts'
import { adminGapText, nameOf } from '../status/status-findings.ts'
import { checkReportedAcls } from './lost-acls.ts'
import type { ServerSettings } from './znodes.ts'

/** The validity period of a certificate, in milliseconds since 1970. */
export interface CertificateValidity {
  readonly fromMs: number
  readonly untilMs: number
}

/** A member's answers. A field is undefined if the member didn't give that answer. */
export interface ExaminedMember {
  readonly status: MemberStatus
  /** `host:port` of its AdminServer. */
  readonly admin: string
  readonly monitor: AdminAnswer | undefined
  readonly properties: AdminAnswer | undefined
  /** The answer to `outlook`, which only zkcluster's members support. */
  readonly outlook: AdminAnswer | undefined
  readonly isPurging: boolean | undefined
  /** True if it shows its settings, paths and session ids only after a login. */
  readonly needsLogin?: boolean
  /** True if there was a login, but the user's TLS settings didn't let it go to this member. */
  readonly isLoginWithheld?: boolean
  /** The validity period of the certificate that the member presented on its client port. */
  readonly certificate: CertificateValidity | undefined
}

const NEAR_DESCRIPTORS = 0.85
const MANY = 100_000
const CERTIFICATE_MS: number = 30 * DAY_MS
/**
 * A short-lived certificate gets an expiry warning only if at most this fraction of its lifetime is
 * left. Certificates are normally renewed when a third is left, so an earlier warning would be a
 * false alarm.
 */
const CERTIFICATE_PART: number = 1 / 4

/**
 * Summarises the members' settings. `ownMaxBuffer` is the `jute.maxbuffer` of the clients, if the
 * user has given one. It is then used instead of the members' `jute.maxbuffer`.
 */
export function summarizeServerSettings(
  members: readonly ExaminedMember[],
  ownMaxBuffer: number | undefined,
): ServerSettings {
  const reported = members.flatMap(({ properties }) =>
    properties === undefined ? [] : [properties],
  )
  // A member whose low limit keeps it from joining rejects no write, and has a finding of its own.
  const buffers = members.flatMap(({ properties, status }) =>
    properties === undefined || !status.isServing
      ? []
      : [Number(properties['jute.maxbuffer']) || DEFAULT_MAX_BUFFER],
  )
  const isOn = (each: AdminAnswer): boolean =>
    /^true$/i.test(String(each['zookeeper.enforceQuota']))
  const fallback = buffers.length === 0 ? 'default' : 'members'
  return {
    maxBufferSource: ownMaxBuffer === undefined ? fallback : 'client',
    maxBufferBytes:
      ownMaxBuffer ?? (buffers.length === 0 ? DEFAULT_MAX_BUFFER : Math.min(...buffers)),
    // Quotas count as enforced only if all members that answered enforce them, because any voter
    // may become the leader.
    enforcesQuota: reported.length === 0 ? undefined : reported.every(isOn),
    areOurs: members.every(({ outlook }) => outlook !== undefined),
  }
}

export function checkVoterCount({ voters, margin }: EnsembleStatus): Diagnosis {
  if (voters !== 2 || margin === undefined) return { findings: [], unchecked: [] }
  const text = 'The ensemble has two voters. Unless it has an oracle, writes stop if either fails.'
  const remedy = 'Add a third voter.'
  return { findings: [{ level: 'warning', check: 'quorum', text, remedy }], unchecked: [] }
}

/** Whether some members have far more clients than others. */
export function checkBalance({ members, hasQuorum, slow = [], split }: EnsembleStatus): Diagnosis {
  const text = imbalanceText(
    members.flatMap(({ id, connections, unlisted }) =>
      // Subtract 1, because the count comes from `srvr`, and includes the connection that sent that
      // command. Observers without a `server.N` line (`unlisted`) aren't queried with `srvr`, so
      // their count is already right.
      id === undefined || connections === undefined
        ? []
        : [{ id, connections: Math.max(0, connections - (unlisted ? 0 : 1)) }],
    ),
  )
  const areAllFit = members.every(({ id }) => id === undefined || shouldHaveClients(id, slow))
  // Moving clients is no remedy for an application that leaks connections.
  const isLimited = members.some(({ troubles }) => troubles?.connectionTrouble !== undefined)
  if (text === undefined || !hasQuorum || split !== undefined || !areAllFit || isLimited)
    return { findings: [], unchecked: [] }
  const remedy =
    'Unless that is intended, `zk rebalance` moves clients. Read docs/operate/rebalance.md first.'
  return { findings: [{ level: 'warning', check: 'balance', text, remedy }], unchecked: [] }
}

export function checkMembers(members: readonly ExaminedMember[], nowMs: number): Diagnosis {
  const findings = members.flatMap(member => {
    const name = nameOf(member.status)
    const { outlook = {} } = member
    const reported = {
      fromMs: Number(outlook['certificate_not_before']),
      untilMs: Number(outlook['certificate_not_after']),
    }
    // Prefer the member's own report, which covers all of its certificates, including those for
    // connections to other members.
    const certificate = reported.untilMs > 0 ? reported : member.certificate
    return [
      checkMemory(member, name),
      checkWatchMemory(member, name),
      checkClientMemory(member, name),
      checkDisk(member, name),
      checkDescriptors(member, name),
      checkWatches(member, name),
      checkReportedAcls(outlook['lost_acls'], name),
      certificate && checkCertificate(`The certificate of ${name}`, certificate, nowMs),
    ].filter(each => each !== undefined)
  })
  const together = (
    check: CheckName,
    isSo: (member: ExaminedMember) => boolean,
    text: (names: string) => string,
    remedy: string,
  ): void => {
    const names = namesOf(members.filter(isSo))
    if (names !== '') findings.push({ level: 'warning', check, text: text(names), remedy })
  }
  together(
    'purging',
    ({ isPurging }) => isPurging === false,
    names => `Purging is off on ${names}. Snapshots and logs pile up until the disk is full.`,
    'Set autopurge.purgeInterval=1, unless another program deletes old files. Purging keeps three snapshots and their logs, so raise autopurge.snapRetainCount if you need more history.',
  )
  together(
    'force-sync',
    ({ properties }) => (properties?.['zookeeper.forceSync'] ?? 'yes') !== 'yes',
    names => `forceSync is off on ${names}. A power loss can undo writes that were acknowledged.`,
    'Remove forceSync=no.',
  )
  const owned = members.map(({ outlook }) => countOf(outlook?.['most_ephemerals'])).find(Boolean)
  if (owned !== undefined && owned.count >= MANY) {
    findings.push({
      level: 'warning',
      check: 'ephemerals',
      text: `${sessionName(owned)} owns ${formatCount(owned.count)} ephemeral znodes. A client that leaks them fills the memory.`,
      remedy:
        'Find the client in the Sessions view of the dashboard or with /commands/connections, and check whether it needs that many. If you set session.maxEphemerals, choose more than any application needs, because further creates fail.',
    })
  }
  return { findings, unchecked: gapsOf(members.filter(({ status }) => status.isServing)) }
}

function gapsOf(members: readonly ExaminedMember[]): readonly string[] {
  const answered = members.filter(({ monitor }) => monitor !== undefined)
  // The status already names the members of ours whose AdminServer doesn't answer.
  const missed = members.filter(each => !answered.includes(each) && !each.status.unchecked)
  const strangers = missed.filter(({ status }) => status.missedAdmin?.cause === 'stranger')
  const silent = missed.filter(each => !strangers.includes(each))
  const foreign = answered.filter(({ outlook }) => outlook === undefined)
  const withheld = answered.filter(({ isLoginWithheld }) => isLoginWithheld === true)
  const closed = answered.filter(each => each.needsLogin === true && !withheld.includes(each))
  const unpurged = foreign.filter(({ isPurging }) => isPurging === undefined)
  const young = members.filter(
    ({ outlook }) => outlook !== undefined && growthsOf(outlook['memory_growth']).length === 0,
  )
  const admins = [...new Set(silent.map(({ admin }) => admin))].join(', ')
  const gaps = [
    [
      silent,
      `memory, disk and settings of %: the AdminServer does not answer at ${admins}; see --admin-port.`,
    ],
    [
      strangers,
      `memory, disk and settings of %. ${adminGapText(strangers.map(each => each.status))}`,
    ],
    [foreign, 'memory and disk of %: Apache ZooKeeper and earlier releases do not report them.'],
    [
      closed,
      `the settings, largest znodes and sessions of %: they need a login, so ${SET_ADMIN_AUTH}.`,
    ],
    [
      withheld,
      'the settings, largest znodes and sessions of %: they need a login, which could not be sent safely.',
    ],
    [unpurged, 'purging on %: name the zoo.cfg, as in `zk doctor zoo.cfg`.'],
    [young, 'growth of memory and disk on %: that needs half a minute of running.'],
  ] as const
  return gaps
    .filter(([some]) => some.length > 0)
    .map(([some, text]) => text.replace('%', () => namesOf(some)))
}

/** Whether the member itself reports such a shortage, so that a finding names it already. */
function reports({ status }: ExaminedMember, ...kinds: readonly MemoryShortage[]): boolean {
  return kinds.some(kind => status.troubles?.memoryShortages?.includes(kind))
}

function checkMemory(member: ExaminedMember, name: string): Finding | undefined {
  const { monitor = {}, outlook } = member
  if (reports(member, 'tree')) return undefined
  return checkTreeMemory(name, {
    usedBytes: Number(monitor['memory_used_bytes']),
    maxBytes: Number(monitor['memory_refusal_bytes']),
    growths: outlook?.['memory_growth'],
  })
}

function checkWatchMemory(member: ExaminedMember, name: string): Finding | undefined {
  const { outlook = {} } = member
  if (reports(member, 'watches', 'crowd')) return undefined
  const usedBytes = Number(outlook['watches_bytes'])
  const maxBytes = Number(outlook['watches_max_bytes'])
  const most = countOf(outlook['most_watches'])
  const holder = most?.session === undefined ? '' : ` (${most.session})`
  const state = `Watches take ${formatBytes(usedBytes)} of the memory of ${name}. From ${formatBytes(maxBytes)} on, the session with most watches${holder} gets no new ones.`
  const usage = { usedBytes, maxBytes, growths: outlook['watches_growth'] }
  return checkCapacity('memory', state, WATCHES_REMEDY, usage)
}

function checkClientMemory({ monitor = {} }: ExaminedMember, name: string): Finding | undefined {
  const usedBytes = Number(monitor['memory_clients_bytes'])
  const maxBytes = Number(monitor['memory_clients_max_bytes'])
  const state = `Connections, watches, requests and replies take ${formatBytes(usedBytes)} of the memory of ${name}. Above ${formatBytes(maxBytes)}, the client that holds most is disconnected.`
  const remedy =
    'The Sessions view of the dashboard shows who holds watches, and `zk top --by bytes` who transfers most. Or give the members more memory.'
  return checkCapacity('memory', state, remedy, { usedBytes, maxBytes })
}

function checkDisk(
  { outlook = {}, isPurging, status }: ExaminedMember,
  name: string,
): Finding | undefined {
  if (status.troubles?.diskTrouble !== undefined) return undefined
  const [sizeBytes = 0, freeBytes = 0, reserveBytes = 0] = ['size', 'free', 'reserve'].map(each => {
    return Number(outlook[`disk_${each}_bytes`])
  })
  const growths = outlook['disk_growth']
  return checkDiskSpace(name, { sizeBytes, freeBytes, reserveBytes, isPurging, growths })
}

function checkDescriptors({ monitor = {} }: ExaminedMember, name: string): Finding | undefined {
  const [open = 0, max = 0] = ['open', 'max'].map(each =>
    Number(monitor[`${each}_file_descriptor_count`]),
  )
  if (!(max > 0 && open >= max * NEAR_DESCRIPTORS)) return undefined
  return {
    level: 'warning',
    check: 'descriptors',
    text: `${capitalize(name)} has ${formatCount(open)} of ${formatCount(max)} files and sockets open. Near the limit it refuses new clients.`,
    remedy: 'Raise the limit (ulimit -n), or find the clients with many connections.',
  }
}

function checkWatches(member: ExaminedMember, name: string): Finding | undefined {
  if (reports(member, 'watches')) return undefined
  const most = countOf(member.outlook?.['most_watches'])
  if (most === undefined || most.count < MANY) return undefined
  return {
    level: 'warning',
    check: 'watches',
    text: `${sessionName(most)} has ${formatCount(most.count)} watches on ${name}. A client that leaks them fills the memory.`,
    remedy: WATCHES_REMEDY,
  }
}

/** The session's id is missing if it needs a login. */
interface SessionCount {
  readonly session: string | undefined
  readonly count: number
}

function countOf(value: unknown): SessionCount | undefined {
  const { session, count } = (value ?? {}) as AdminAnswer
  if (typeof count !== 'number') return undefined
  return { session: typeof session === 'string' ? session : undefined, count }
}

function sessionName({ session }: SessionCount): string {
  return session === undefined ? 'One session' : `Session ${session}`
}

/**
 * Returns a finding if a certificate has expired or will expire soon. `subject` names the
 * certificate at the start of the finding's text.
 */
export function checkCertificate(
  subject: string,
  { fromMs, untilMs }: CertificateValidity,
  nowMs: number,
): Finding | undefined {
  const leftMs = untilMs - nowMs
  if (leftMs > Math.min(CERTIFICATE_MS, (untilMs - fromMs) * CERTIFICATE_PART)) return undefined
  const date = new Date(untilMs).toISOString().slice(0, 16).replace('T', ' ')
  const when =
    leftMs > 0 ? `expires in ${formatRoughTime(leftMs)}` : `expired ${formatRoughTime(-leftMs)} ago`
  return {
    level: levelForTimeLeft(leftMs),
    check: 'certificate',
    text: `${subject} ${when}, at ${date} UTC. From then on, new connections with it fail.`,
    remedy: 'Renew it. If its file is new already, restart the program that uses it.',
  }
}

function namesOf(members: readonly ExaminedMember[]): string {
  return joinNames(members.map(({ status }) => nameOf(status)))
}
