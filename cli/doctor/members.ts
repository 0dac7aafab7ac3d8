/** The checks of `zk doctor` on the answers of the members. */

import { DAY_MS, formatBytes, formatCount, formatRoughTime } from '../../lib/base/amounts.ts'
import { imbalanceText } from '../../lib/base/rebalance.ts'
import type { AdminAnswer } from '../../lib/wire/admin-answers.ts'
import {
  DELAY_REMEDIES,
  describeDelayFinding,
  shouldHaveClients,
} from '../../lib/wire/slow-members.ts'
import { DEFAULT_MAX_BUFFER } from '../request-size.ts'
import {
  type EnsembleStatus,
  type MemberStatus,
  memoryShortageText,
  UNKNOWN_PORT_TEXT,
  uncheckedObservers,
} from '../status.ts'
import { checkReportedAcls } from './lost-acls.ts'
import {
  type DoctorCheckName,
  type DoctorFinding,
  type DoctorReport,
  levelForTimeLeft,
} from './report.ts'
import { checkRestarts } from './restarts.ts'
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
  /** The validity period of the certificate that the member presented on its client port. */
  readonly certificate: CertificateValidity | undefined
}

const FORECAST_MAX_MS: number = 30 * DAY_MS
/**
 * Limits how far a forecast looks ahead, as a multiple of the period over which growth was
 * measured. An application creates many znodes in its first minutes. Without this limit, that
 * growth would be projected over weeks.
 */
const REACH = 100
/**
 * Growth is reported as a problem only if it was measured over at least this period. Growth over a
 * shorter period may come from a single import, so it only causes a warning.
 */
const SUSTAINED_MS: number = 5 * 60_000
const NEAR = 0.85
const MANY = 100_000
const CERTIFICATE_MS: number = 30 * DAY_MS
/**
 * A short-lived certificate gets an expiry warning only if at most this fraction of its lifetime is
 * left. Certificates are normally renewed when a third is left, so an earlier warning would be a
 * false alarm.
 */
const CERTIFICATE_PART: number = 1 / 4

const TREE_REMEDY =
  'Give the members more memory, or delete znodes that you are sure their application no longer needs. `zk du` shows the largest subtrees, and `zk top` the clients that write.'
const WATCHES_REMEDY =
  'Find the client of that session in the Sessions view of the dashboard, or with the AdminServer command /commands/connections. If it leaks watches, restart it. If it needs that many, as a large Pinot controller can, make sure that the members have enough memory.'
/**
 * A member describes its own memory shortage in a text, and these phrases in that text identify the
 * kind of shortage. `zk doctor` uses them to choose the remedy. If the text reports a full tree,
 * `zk doctor` also omits its own message about the tree's size, because the member's text names the
 * cause.
 */
const FULL_TREE = 'the tree needs'
const FULL_WATCHES = 'new watches are refused'
const MANY_CLIENTS = 'have lowered the limit'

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
  const buffers = reported.map(each => Number(each['jute.maxbuffer']) || DEFAULT_MAX_BUFFER)
  const isOn = (each: AdminAnswer): boolean =>
    /^true$/i.test(String(each['zookeeper.enforceQuota']))
  const fallback = reported.length === 0 ? 'default' : 'members'
  return {
    maxBufferSource: ownMaxBuffer === undefined ? fallback : 'client',
    maxBufferBytes:
      ownMaxBuffer ?? (reported.length === 0 ? DEFAULT_MAX_BUFFER : Math.min(...buffers)),
    // Quotas count as enforced only if all members that answered enforce them, because any voter
    // may become the leader.
    enforcesQuota: reported.length === 0 ? undefined : reported.every(isOn),
    areOurs: members.every(({ outlook }) => outlook !== undefined),
  }
}

export function checkEnsemble({
  members,
  hasQuorum,
  margin,
  voters,
  gap,
  slow = [],
  split,
  stops,
}: EnsembleStatus): DoctorReport {
  const findings: DoctorFinding[] = []
  const remedy =
    '`zk status` shows the members, and the log of a member says why it does not serve.'
  if (split !== undefined) {
    const decide =
      'Check again in a minute. If both sides still serve, decide: one loses its writes.'
    findings.push({ level: 'problem', check: 'quorum', text: split, remedy: decide })
  } else if (!hasQuorum) {
    findings.push({
      level: 'problem',
      check: 'quorum',
      text: members.every(({ role }) => role.startsWith('not reachable'))
        ? `No ${gap === undefined ? 'member' : 'server that was named'} answers, so it is unknown whether there is a quorum.`
        : `No quorum was found${gap === undefined ? ', so clients cannot write' : ' among the members that are known'}.`,
      remedy,
    })
  }
  for (const status of members) {
    const { isServing, isVoter, role, refusal, join } = status
    const name = capital(nameOf(status))
    if (!isServing && role !== UNKNOWN_PORT_TEXT) {
      const isLast = isVoter && margin === 0
      // On a shared machine, the AdminServer that answered may belong to another member.
      const isOwn =
        join !== undefined &&
        status.disk?.trouble === undefined &&
        (status.id ?? join.id) === join.id
      const why = isOwn
        ? `, because ${join.reason}`
        : ` (${refusal?.reason ?? status.disk?.trouble ?? role})`
      const text = `${name} does not serve${why}.${isLast ? ' If one more voter fails, writes stop.' : ''}`
      findings.push({
        // If the member refuses to serve until an administrator runs a recovery, that is a problem
        // and not just a warning. The member may hold writes that the others lack.
        level: isLast || !hasQuorum || refusal !== undefined ? 'problem' : 'warning',
        check: 'quorum',
        text,
        remedy,
      })
    }
    findings.push(...diskFindings(status))
  }
  const restarts = checkRestarts(split === undefined && hasQuorum ? stops : undefined, members)
  findings.push(...restarts.findings, ...shortageFindings(members))
  for (const finding of slow) {
    const level = finding.kind === 'quorumPort' ? 'warning' : 'problem'
    const text = describeDelayFinding(finding)
    findings.push({ level, check: 'delays', text, remedy: DELAY_REMEDIES[finding.kind] })
  }
  if (voters === 2 && margin !== undefined) {
    const text =
      'The ensemble has two voters. Unless it has an oracle, writes stop if either fails.'
    findings.push({ level: 'warning', check: 'quorum', text, remedy: 'Add a third voter.' })
  }
  const gaps = gap === undefined ? [] : [`the list of members; ${gap}.`]
  return { findings, unchecked: [...gaps, ...uncheckedObservers(members), ...restarts.unchecked] }
}

function diskFindings(status: MemberStatus): DoctorFinding[] {
  const { disk } = status
  const name = capital(nameOf(status))
  const findings: DoctorFinding[] = []
  if (disk?.trouble !== undefined) {
    const text = `${name} reports a disk problem: ${disk.trouble}.`
    findings.push({ level: 'problem', check: 'disk', text, remedy: 'Look at that disk now.' })
  }
  if (disk !== undefined && disk.setAside.length > 0) {
    const text = `${name} has set data aside in ${disk.setAside.join(', ')}. It may hold writes that the ensemble lacks.`
    findings.push({
      level: 'warning',
      check: 'disk',
      text,
      remedy:
        'Read it with `zk log`, and save the writes that you need. Then delete only that folder.',
    })
  }
  return findings
}

function shortageFindings(members: readonly MemberStatus[]): DoctorFinding[] {
  const findings: DoctorFinding[] = []
  // Remove duplicates, because for members on one machine, `zk` may have asked the same AdminServer
  // several times.
  const shortages = members.flatMap(({ memory }) =>
    memory === undefined ? [] : [memoryShortageText(memory)],
  )
  for (const text of new Set(shortages)) {
    const remedies = [
      ...(text.includes(FULL_TREE) ? [TREE_REMEDY] : []),
      ...(text.includes(FULL_WATCHES) ? [WATCHES_REMEDY] : []),
      ...(text.includes(MANY_CLIENTS) ? ['Check the clients at that address.'] : []),
    ]
    const remedy =
      remedies.join(' ') ||
      'Remove that cause, or give the members more memory (docs/troubleshooting/memory.md).'
    findings.push({ level: 'problem', check: 'memory', text: `${text}.`, remedy })
  }
  return findings
}

/** Whether some members have far more clients than others. */
export function checkBalance({
  members,
  hasQuorum,
  slow = [],
  split,
}: EnsembleStatus): DoctorReport {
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
  if (text === undefined || !hasQuorum || split !== undefined || !areAllFit)
    return { findings: [], unchecked: [] }
  const remedy =
    'Unless that is intended, `zk rebalance` moves clients. Read docs/operate/rebalance.md first.'
  return { findings: [{ level: 'warning', check: 'balance', text, remedy }], unchecked: [] }
}

export function checkMembers(members: readonly ExaminedMember[], nowMs: number): DoctorReport {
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
    check: DoctorCheckName,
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
      text: `Session ${owned.session} owns ${formatCount(owned.count)} ephemeral znodes. A client that leaks them fills the memory.`,
      remedy:
        'Find the client in the Sessions view of the dashboard or with /commands/connections, and check whether it needs that many. If you set session.maxEphemerals, choose more than any application needs, because further creates fail.',
    })
  }
  return { findings, unchecked: gapsOf(members.filter(({ status }) => status.isServing)) }
}

function gapsOf(members: readonly ExaminedMember[]): readonly string[] {
  const silent = members.filter(({ monitor }) => monitor === undefined)
  const foreign = members.filter(each => !silent.includes(each) && each.outlook === undefined)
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
    [foreign, 'memory and disk of %: Apache ZooKeeper and earlier releases do not report them.'],
    [unpurged, 'purging on %: name the zoo.cfg, as in `zk doctor zoo.cfg`.'],
    [young, 'growth of memory and disk on %: that needs half a minute of running.'],
  ] as const
  return gaps
    .filter(([some]) => some.length > 0)
    .map(([some, text]) => text.replace('%', () => namesOf(some)))
}

function checkMemory(
  { monitor = {}, outlook, status }: ExaminedMember,
  name: string,
): DoctorFinding | undefined {
  if (status.memory?.reason.includes(FULL_TREE) === true) return undefined
  const usedBytes = Number(monitor['memory_used_bytes'])
  const maxBytes = Number(monitor['memory_refusal_bytes'])
  if (!(usedBytes > 0 && maxBytes > 0)) return undefined
  const state = `The tree takes ${formatBytes(usedBytes)} of the memory of ${name}. From ${formatBytes(maxBytes)} on, writes that add data are refused.`
  return checkCapacity(
    'memory',
    state,
    TREE_REMEDY,
    usedBytes,
    maxBytes,
    outlook?.['memory_growth'],
  )
}

function checkWatchMemory(
  { outlook = {}, status }: ExaminedMember,
  name: string,
): DoctorFinding | undefined {
  if ([FULL_WATCHES, MANY_CLIENTS].some(text => status.memory?.reason.includes(text)))
    return undefined
  const usedBytes = Number(outlook['watches_bytes'])
  const maxBytes = Number(outlook['watches_max_bytes'])
  if (!(usedBytes > 0 && maxBytes > 0)) return undefined
  const most = countOf(outlook['most_watches'])
  const holder = most === undefined ? '' : ` (${most.session})`
  const state = `Watches take ${formatBytes(usedBytes)} of the memory of ${name}. From ${formatBytes(maxBytes)} on, the session with most watches${holder} gets no new ones.`
  return checkCapacity(
    'memory',
    state,
    WATCHES_REMEDY,
    usedBytes,
    maxBytes,
    outlook['watches_growth'],
  )
}

function checkClientMemory(
  { monitor = {} }: ExaminedMember,
  name: string,
): DoctorFinding | undefined {
  const usedBytes = Number(monitor['memory_clients_bytes'])
  const maxBytes = Number(monitor['memory_clients_max_bytes'])
  if (!(usedBytes > 0 && maxBytes > 0)) return undefined
  const state = `Connections, watches, requests and replies take ${formatBytes(usedBytes)} of the memory of ${name}. Above ${formatBytes(maxBytes)}, the client that holds most is disconnected.`
  const remedy =
    'The Sessions view of the dashboard shows who holds watches, and `zk top --by bytes` who transfers most. Or give the members more memory.'
  return checkCapacity('memory', state, remedy, usedBytes, maxBytes, undefined)
}

function checkDisk(
  { outlook = {}, isPurging, status }: ExaminedMember,
  name: string,
): DoctorFinding | undefined {
  const [sizeBytes = 0, freeBytes = 0, reserveBytes = 0] = ['size', 'free', 'reserve'].map(each => {
    return Number(outlook[`disk_${each}_bytes`])
  })
  if (!(sizeBytes > 0) || status.disk?.trouble !== undefined) return undefined
  const state = `The disk of ${name} has ${formatBytes(freeBytes)} of ${formatBytes(sizeBytes)} free, and takes no writes below ${formatBytes(reserveBytes)}.`
  const purge = isPurging === false ? 'set autopurge.purgeInterval=1' : 'remove unrelated files'
  const remedy = `Enlarge the volume, or ${purge}. Don't delete snapshots or transaction logs by hand, because the member needs them to start.`
  return checkCapacity(
    'disk',
    state,
    remedy,
    sizeBytes - freeBytes,
    sizeBytes - reserveBytes,
    outlook['disk_growth'],
  )
}

function checkCapacity(
  check: DoctorCheckName,
  state: string,
  remedy: string,
  usedBytes: number,
  maxBytes: number,
  growths: unknown,
): DoctorFinding | undefined {
  if (usedBytes >= maxBytes)
    return { level: 'problem', check, text: `${state} It is full.`, remedy }
  const [first] = growthsOf(growths)
    .map(({ spanMs, perMs }) => ({ spanMs, perMs, leftMs: (maxBytes - usedBytes) / perMs }))
    .filter(({ spanMs, leftMs }) => leftMs <= Math.min(FORECAST_MAX_MS, spanMs * REACH))
    .sort((a, b) => a.leftMs - b.leftMs)
  if (first === undefined) {
    const text = `${state} It is nearly full.`
    return usedBytes < maxBytes * NEAR ? undefined : { level: 'warning', check, text, remedy }
  }
  const { spanMs, perMs, leftMs } = first
  const pace = `${formatBytes(perMs * 3_600_000)} an hour, as in the last ${formatRoughTime(spanMs)}`
  return {
    level: spanMs < SUSTAINED_MS ? 'warning' : levelForTimeLeft(leftMs),
    check,
    text: `${state} At ${pace}, it is full in ${formatRoughTime(leftMs)}.`,
    remedy,
  }
}

function growthsOf(value: unknown): readonly { readonly spanMs: number; readonly perMs: number }[] {
  return (Array.isArray(value) ? (value as (AdminAnswer | null)[]) : []).map(each => ({
    spanMs: Number(each?.['seconds']) * 1000,
    perMs: Number(each?.['bytes_per_second']) / 1000,
  }))
}

function checkDescriptors(
  { monitor = {} }: ExaminedMember,
  name: string,
): DoctorFinding | undefined {
  const [open = 0, max = 0] = ['open', 'max'].map(each =>
    Number(monitor[`${each}_file_descriptor_count`]),
  )
  if (!(max > 0 && open >= max * NEAR)) return undefined
  return {
    level: 'warning',
    check: 'descriptors',
    text: `${capital(name)} has ${formatCount(open)} of ${formatCount(max)} files and sockets open. Near the limit it refuses new clients.`,
    remedy: 'Raise the limit (ulimit -n), or find the clients with many connections.',
  }
}

function checkWatches(
  { outlook, status }: ExaminedMember,
  name: string,
): DoctorFinding | undefined {
  if (status.memory?.reason.includes(FULL_WATCHES) === true) return undefined
  const most = countOf(outlook?.['most_watches'])
  if (most === undefined || most.count < MANY) return undefined
  return {
    level: 'warning',
    check: 'watches',
    text: `Session ${most.session} has ${formatCount(most.count)} watches on ${name}. A client that leaks them fills the memory.`,
    remedy: WATCHES_REMEDY,
  }
}

function countOf(value: unknown): { readonly session: string; readonly count: number } | undefined {
  const { session, count } = (value ?? {}) as AdminAnswer
  return typeof session === 'string' && typeof count === 'number' ? { session, count } : undefined
}

/**
 * Returns a finding if a certificate has expired or will expire soon. `subject` names the
 * certificate at the start of the finding's text.
 */
export function checkCertificate(
  subject: string,
  { fromMs, untilMs }: CertificateValidity,
  nowMs: number,
): DoctorFinding | undefined {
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

function nameOf({ id, server }: MemberStatus): string {
  return id === undefined ? `the server ${server}` : `member ${id}`
}

function namesOf(members: readonly ExaminedMember[]): string {
  const names = members.map(({ status }) => nameOf(status))
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

function capital(text: string): string {
  return text.slice(0, 1).toUpperCase() + text.slice(1)
}
