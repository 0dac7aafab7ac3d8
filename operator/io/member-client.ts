/**
 * Talks to members through the AdminServer, the four-letter word `conf`, and short sessions for
 * reconfigurations.
 */

import {
  askHttp,
  askJson,
  askPlainFourLetterWord,
  askToShedClients,
} from '../../lib/base/io/query-member.ts'
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { type ShedRequest, shedRequestBody } from '../../lib/base/rebalance.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { printHostPort } from '../../lib/wire/config-string.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import {
  type AdminAnswer,
  asList,
  asNumber,
  monitorP99,
  readDisks,
} from '../../lib/wire/status/admin-answers.ts'
import type { ArchiverStatus } from '../../lib/wire/status/archiver-status.ts'
import { collectMemberReport, type MemberReport } from '../../lib/wire/status/member-report.ts'
import { readSelfChecks } from '../../lib/wire/status/self-check.ts'
import type { SrvrMode } from '../../lib/wire/status/srvr.ts'
import { objectAt } from '../api/read.ts'
import type {
  Credentials,
  DiskAnswer,
  DiskSpace,
  EnsembleApi,
  LeaderAnswer,
  MemberAnswer,
  MemberLoad,
  MemberRole,
  ReconfigOutcome,
  Reconfiguration,
  ShadowAnswer,
} from '../ports/ensemble-api.ts'
import { reconfigure } from './reconfig-session.ts'
import { adminRoute, type MemberPorts } from './super-user.ts'

const TIMEOUT_MS = 2000
/**
 * The total time limit for querying a member (`describe`) whose pod is ready. If such a member is
 * slow, it may just be busy, so it gets more time than usual. The limit can't be much longer,
 * because the operator restarts a member only if its information is at most ten seconds old.
 */
const BUSY_TIMEOUT_MS = 7000
const COMMAND_TIMEOUT_MS = 10_000
/** With blocked ports, an examination takes 12 seconds, and may have to wait for an earlier one. */
const EXAMINATION_TIMEOUT_MS = 30_000

export class MemberClient implements EnsembleApi {
  readonly #ports: MemberPorts

  constructor(ports: MemberPorts = PORTS) {
    this.#ports = ports
  }

  async describe(host: string, isReady: boolean = false): Promise<MemberAnswer | undefined> {
    const endMs = performance.now() + (isReady ? BUSY_TIMEOUT_MS : 0)
    const leftMs = (): number => Math.max(TIMEOUT_MS, Math.round(endMs - performance.now()))
    try {
      const [pod, report, stop] = await Promise.all([
        this.#get(host, '/pod', leftMs()),
        collectMemberReport(command => this.#get(host, `/commands/${command}`, leftMs())),
        this.#get(host, '/commands/ok_to_stop?cached=true', leftMs()),
      ])
      // Send `conf` last. Otherwise `monitor` would count the connection that carries `conf` as a
      // client connection.
      const conf = await askPlainFourLetterWord(host, this.#ports.client, 'conf', leftMs())
      // Discard an incomplete answer to `conf`. It would look like a configuration in which some
      // members are missing.
      const answer =
        report && combineMemberAnswers(pod, report, conf.end === 'closed' ? conf.text : '')
      return answer && 'checks' in stop ? { ...answer, checks: readSelfChecks(stop) } : answer
    } catch {
      // The state of a member that does not answer is unknown.
      return undefined
    }
  }

  async examine(host: string): Promise<void> {
    await askJson(this.#url(host, '/commands/ok_to_stop'), EXAMINATION_TIMEOUT_MS)
  }

  #url(host: string, path: string): string {
    return `http://${printHostPort({ host, port: this.#ports.admin })}${path}`
  }

  async #get(host: string, path: string, timeoutMs: number): Promise<AdminAnswer> {
    const { status, text } = await askHttp(this.#url(host, path), timeoutMs)
    if (status !== 200) return {}
    const answer: unknown = JSON.parse(text)
    return typeof answer === 'object' && answer !== null ? (answer as AdminAnswer) : {}
  }

  reconfig(host: string, as: Credentials, change: Reconfiguration): Promise<ReconfigOutcome> {
    return reconfigure(host, this.#ports, as, change)
  }

  handOver(host: string, as: Credentials, to: number | undefined): Promise<string | undefined> {
    return this.#command(host, as, `/commands/hand_over${to === undefined ? '' : `?to=${to}`}`)
  }

  async shed(host: string, as: Credentials, request: ShedRequest): Promise<number | string> {
    try {
      const { url, tls } = adminRoute(host, this.#ports.admin, as)
      return await askToShedClients(url, `digest ${as.digest}`, shedRequestBody(request), tls)
    } catch (error) {
      return String(error)
    }
  }

  async describeDisk(host: string): Promise<DiskAnswer | undefined> {
    return ownDisk((await askJson(this.#url(host, '/commands/disks'), TIMEOUT_MS)) ?? {})
  }

  recover(
    host: string,
    as: Credentials,
    voters: readonly number[] | undefined,
    token: string | undefined,
  ): Promise<string | undefined> {
    const query = new URLSearchParams(omitUndefined({ voters: voters?.join(','), token }))
    return this.#command(host, as, `/commands/recover?${query.toString()}`)
  }

  async describeArchiver(host: string): Promise<ArchiverStatus | undefined> {
    const answer = await askJson(this.#url(host, '/status'), TIMEOUT_MS)
    const isStatus = ['reason', 'message'].every(key => typeof answer?.[key] === 'string')
    return isStatus ? ({ requests: {}, ...answer } as ArchiverStatus) : undefined
  }

  async requestCopy(host: string, token: string, name: string): Promise<string | undefined> {
    const url = this.#url(host, `/copies/${name}`)
    return await askHttp(url, TIMEOUT_MS, `Bearer ${token}`).then(
      ({ status }) => (status === 200 ? undefined : `status ${status}`),
      String,
    )
  }

  /** Sends an AdminServer command, and returns the refusal, if any. */
  async #command(host: string, as: Credentials, path: string): Promise<string | undefined> {
    try {
      const auth = `digest ${as.digest}`
      const { url, tls } = adminRoute(host, this.#ports.admin, as)
      const { status, text } = await askHttp(url + path, COMMAND_TIMEOUT_MS, auth, undefined, tls)
      return errorIn(text) ?? (status === 200 ? undefined : `status ${status}`)
    } catch (error) {
      return String(error)
    }
  }
}

function errorIn(body: string): string | undefined {
  try {
    const { error } = JSON.parse(body) as { error?: string | null }
    return error ?? undefined
  } catch {
    return `it answers ${body.slice(0, 100)}`
  }
}

/** Combines a member's answers. Returns undefined if they don't contain its id. */
export function combineMemberAnswers(
  pod: AdminAnswer,
  report: MemberReport,
  conf: string,
): MemberAnswer | undefined {
  const { metrics: monitor, troubles } = report
  const { memoryTrouble, slow, setAside = [] } = troubles
  const id = report.id ?? asNumber(pod['id'])
  if (id === undefined) return undefined
  const role = report.isBroadcasting ? roleOf(report.mode) : 'looking'
  return {
    id,
    role,
    isServing: role !== 'looking',
    isVoting: report.isVoting,
    // Even a member that isn't serving clients can report the last zxid on its disk.
    zxid: zxidOf(report.zxid ?? pod['zxid']),
    version: typeof monitor['version'] === 'string' ? versionOf(monitor['version']) : '',
    membership: report.isBroadcasting ? membershipOf(conf) : undefined,
    lastSeenConfig: zxidIn(pod['lastSeenConfig']),
    leader: role === 'leader' ? leaderOf(monitor) : undefined,
    connections: report.connections ?? 0,
    readLatencyMs: monitorP99(monitor, 'readlatency'),
    ...omitUndefined({ load: loadOf(monitor) }),
    settings: typeof pod['settings'] === 'string' ? pod['settings'] : undefined,
    loginRevision: asNumber(pod['loginRevision']),
    ...(Array.isArray(pod['certificates']) && { certificates: pod['certificates'].map(String) }),
    space: spaceOf(pod),
    ...failedLookupsOf(pod),
    // The rest of these reports is a remedy that only applies outside Kubernetes.
    refusal: report.refusalCause,
    split: report.splitCause,
    memoryTrouble,
    ...(isTreeFull(report) && { isTreeFull: true }),
    ...omitUndefined({ memoryLimitBytes: asNumber(monitor['memory_limit_bytes']) }),
    ...(troubles.diskTroubleKind === 'lostFiles' && { lostFiles: troubles.diskTrouble }),
    ...(slow && { slow }),
    setAside,
    ...(pod['calledBy'] === undefined ? {} : { shadow: shadowOf(pod, monitor) }),
  }
}

/**
 * The figures are exact from the member's start on, whereas its report follows within a second. The
 * report lasts until there is some room again, which keeps the condition from flapping.
 */
function isTreeFull({
  troubles: { memoryShortages = [] },
  metrics: monitor,
}: MemberReport): boolean {
  const usedBytes = asNumber(monitor['memory_used_bytes']) ?? 0
  const mostBytes = asNumber(monitor['memory_refusal_bytes']) ?? 0
  return memoryShortages.includes('tree') || (mostBytes > 0 && usedBytes >= mostBytes)
}

function failedLookupsOf(pod: AdminAnswer): Pick<MemberAnswer, 'failedLookups'> {
  const found = Object.entries(objectAt(pod, 'failedLookups')).flatMap(([host, code]) =>
    typeof code === 'string' ? [[host, code] as const] : [],
  )
  return found.length === 0 ? {} : { failedLookups: Object.fromEntries(found) }
}

function loadOf(monitor: AdminAnswer): MemberLoad | undefined {
  const utilizationPercent = asNumber(monitor['load_utilization_percent'])
  if (utilizationPercent === undefined) return undefined
  const figure = (name: string): number => asNumber(monitor[name]) ?? 0
  return {
    utilizationPercent,
    writePercent: figure('load_write_utilization_percent'),
    readsPerSecond: figure('load_reads_per_second'),
    busiestClientPercent: figure('load_busiest_client_percent'),
    ephemeralOwners: figure('load_ephemeral_owners'),
    ownerRequestPercent: asNumber(monitor['load_ephemeral_owner_requests_percent']),
    cpuPressurePercent: asNumber(monitor['load_cpu_pressure_percent']),
    flushMs: monitorP99(monitor, 'sync_processor_queue_flush_time_ms') ?? 0,
    treeBytes: figure('memory_used_bytes'),
  }
}

function shadowOf(pod: AdminAnswer, monitor: AdminAnswer): ShadowAnswer {
  return {
    calledBy: asList(pod['calledBy'], asNumber),
    hasComparedDigests: pod['hasComparedDigests'] === true,
    digestMismatches: asNumber(monitor['digest_mismatches_count']) ?? 0,
    treeBytes: asNumber(monitor['memory_used_bytes']) ?? 0,
  }
}

function ownDisk(answer: AdminAnswer): DiskAnswer | undefined {
  const { id, disks, epochRecovered, voters, isConflict, token } = readDisks(answer)
  const [own] = disks
  if (own === undefined || own.member !== id) return undefined
  const { znodes, lastWrite, ensembleId } = own
  const zxid = zxidOf(own.zxid)
  return { id, znodes, zxid, lastWrite, ensembleId, epochRecovered, voters, isConflict, token }
}

function spaceOf(pod: AdminAnswer): DiskSpace | undefined {
  const freeBytes = asNumber(pod['freeBytes'])
  const snapshotBytes = asNumber(pod['snapshotBytes'])
  if (freeBytes === undefined || snapshotBytes === undefined) return undefined
  const logFreeBytes = asNumber(pod['logFreeBytes'])
  const space = { freeBytes, snapshotBytes }
  return logFreeBytes === undefined ? space : { ...space, logFreeBytes }
}

function roleOf(state: SrvrMode | undefined): MemberRole {
  return state === 'leader' || state === 'follower' || state === 'observer' ? state : 'looking'
}

function leaderOf(monitor: AdminAnswer): LeaderAnswer {
  const count = (name: string): number => asNumber(monitor[name]) ?? 0
  return {
    syncedFollowers: count('synced_followers'),
    syncedNonVotingFollowers: count('synced_non_voting_followers'),
    syncedObservers: count('synced_observers'),
    leadingForMs: count('leader_uptime'),
  }
}

function zxidOf(text: unknown): Zxid {
  return zxidIn(text) ?? (-1n as Zxid)
}

function zxidIn(text: unknown): Zxid | undefined {
  const isZxid = typeof text === 'string' && /^-?0x[0-9a-f]{1,16}$/i.test(text)
  if (!isZxid) return undefined
  return BigInt.asIntN(64, text.startsWith('-') ? -BigInt(text.slice(1)) : BigInt(text)) as Zxid
}

/** Returns the part before the comma in `3.9.6-<hash>, built on ...`. */
function versionOf(text: string): string {
  return text.split(',')[0] ?? text
}

/** The lines after `membership:` in the answer to `conf`. */
function membershipOf(conf: string): string | undefined {
  const at = conf.indexOf('membership:')
  if (at < 0) return undefined
  const lines = conf
    .slice(at + 'membership:'.length)
    .split('\n')
    .map(line => line.trim())
    .filter(line => /^(server|group|weight)\.\d+=|^version=/.test(line))
  return lines.length === 0 ? undefined : lines.join('\n')
}
