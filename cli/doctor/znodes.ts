/** The checks of `zk doctor` that need only the client protocol. */

import type { ZkClient } from '../../client/client.ts'
import { hasErrorCode, ignoreErrorCode } from '../../client/retry.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { quotasWithin } from '../../client/subtree/read.ts'
import { ignoreDeletedZnode } from '../../client/subtree/requests.ts'
import { sequenceCounterOf } from '../../client/subtree/sequence.ts'
import { walkSubtree } from '../../client/walk.ts'
import { grantsToEveryone } from '../../client/znodes.ts'
import { DAY_MS, formatCount, formatRoughTime } from '../../lib/base/amounts.ts'
import { LargestItems } from '../../lib/base/largest.ts'
import { levelForTimeLeft } from '../../lib/verdicts/findings/capacity.ts'
import type { CheckName, Diagnosis, Finding } from '../../lib/verdicts/findings/finding.ts'
import { hex } from '../../lib/wire/ids.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { QUOTA_LIMITS_NAME, QUOTA_PATH } from '../../lib/wire/paths.ts'
import { isQuotaEnforced } from '../quotas.ts'
import { DEFAULT_MAX_BUFFER } from '../request-size.ts'
import { type SeenZnode, serverSurvey, utf8Length } from '../subtree-survey.ts'
import { LostAclCheck } from './lost-acls.ts'
import { NEAR_LIMIT_SHARE, type SizedValueOrList, shareOfLimitText, sizeFinding } from './sizes.ts'

/** What the checks know about the members. */
export interface ServerSettings {
  readonly maxBufferBytes: number
  /**
   * Where `maxBufferBytes` comes from: the user's own setting for clients, the members' answers, or
   * the default if neither is available.
   */
  readonly maxBufferSource: 'client' | 'members' | 'default'
  /** Whether the members enforce quotas, or undefined if no AdminServer has reported it. */
  readonly enforcesQuota: boolean | undefined
  /** True if all members are known to run zkcluster rather than Apache ZooKeeper. */
  readonly areOurs: boolean
}

const COUNTER_MAX: number = 2 ** 31 - 1
const QUOTA_NEAR = 0.9
/**
 * A counter that will overflow within this time is reported even if it hasn't reached the usual
 * threshold (`NEAR_LIMIT_SHARE`). But it must have used at least the fraction `BEGUN` of its range.
 */
const SOON_MS: number = 90 * DAY_MS
const BEGUN = 0.1
/** The most znodes that one check names. It picks the worst ones. */
const NAMED_MAX = 5

const SEQUENCE_REMEDY =
  "If the znode is a lock or a queue, stop its clients while it has no children, and recreate it with the same value and ACL. Its numbers then start at 0 again, so don't do this if the application uses them as ids, as ClickHouse and BookKeeper do."
const VERSION_REMEDY =
  'Stop the application, and recreate the znode with the same value, ACL and children. Its versions then start at 0 again, so first check that the application keeps no copy of them, for example as fencing tokens.'

export class ZnodeChecks {
  readonly #servers: ServerSettings
  readonly #nowMs: number
  readonly #worst = new Map<CheckName, LargestItems<readonly [part: number, Finding]>>()
  readonly #counts = new Map<CheckName, number>()
  /**
   * For each session, how many bytes the paths of its ephemeral znodes take up in the transaction
   * that closes the session.
   */
  readonly #ephemeralBytes = new Map<bigint, number>()
  /** The large values and lists. They are judged last, because the limit may not be known yet. */
  readonly #sizes = new Map<string, SizedValueOrList>()

  constructor(servers: ServerSettings, nowMs: number) {
    this.#servers = servers
    this.#nowMs = nowMs
  }

  znode(znode: SeenZnode): void {
    const { path, stat, listBytes } = znode
    const { ephemeralOwner: owner } = stat
    this.#keepSize({ check: 'child-list', path, bytes: listBytes, count: stat.numChildren })
    this.#keepSize({ check: 'value', path, bytes: stat.dataLength })
    this.#checkCounter(znode, 'sequence', 'sequence counter', sequenceCounterOf(stat))
    this.#checkCounter(znode, 'version', 'version', stat.version >>> 0)
    this.#checkCounter(znode, 'version', 'ACL version', stat.aversion >>> 0)
    if (owner === 0n || this.#servers.areOurs) return
    this.#ephemeralBytes.set(owner, (this.#ephemeralBytes.get(owner) ?? 0) + 4 + utf8Length(path))
  }

  /** Adds sizes that members have reported, unless those znodes were already read. */
  reported(sizes: readonly SizedValueOrList[]): void {
    for (const sized of sizes) this.#keepSize(sized)
  }

  /** The largest size that `findings` compares with `jute.maxbuffer`. */
  get largestBytes(): number {
    const sizes = [...this.#sizes.values()].map(({ bytes }) => bytes)
    return [...sizes, ...this.#ephemeralBytes.values()].reduce((a, b) => Math.max(a, b), 0)
  }

  /** Returns the findings. Call this once, after the last znode. */
  findings(maxBufferBytes: number = this.#servers.maxBufferBytes): readonly Finding[] {
    for (const sized of this.#sizes.values()) {
      const finding = sizeFinding(sized, maxBufferBytes, this.#servers.maxBufferSource === 'client')
      if (finding !== undefined) this.#add(sized.bytes / maxBufferBytes, finding)
    }
    for (const [session, bytes] of this.#ephemeralBytes) {
      this.#checkEphemerals(session, bytes, maxBufferBytes)
    }
    return [...this.#worst].flatMap(([check, { items }]) => {
      const more = (this.#counts.get(check) ?? 0) - items.length
      return items.map(([, finding], i) => {
        const isLast = more > 0 && i === items.length - 1
        return isLast
          ? { ...finding, text: `${finding.text} There are ${formatCount(more)} more like this.` }
          : finding
      })
    })
  }

  #keepSize(sized: SizedValueOrList): void {
    const key = `${sized.check} ${sized.path}`
    const leastBytes = Math.min(this.#servers.maxBufferBytes, DEFAULT_MAX_BUFFER) * NEAR_LIMIT_SHARE
    if (sized.bytes >= leastBytes && !this.#sizes.has(key)) this.#sizes.set(key, sized)
  }

  #checkCounter({ path, stat }: SeenZnode, check: CheckName, name: string, count: number): void {
    const part = count / COUNTER_MAX
    if (part < BEGUN) return
    const ageMs = this.#nowMs - stat.ctime
    // Compute the counter's average growth rate since the znode was created. Built-in znodes have
    // no creation time, so their rate is unknown.
    const isPaced = stat.ctime > 0 && ageMs > 0
    const leftMs = isPaced ? (ageMs * (COUNTER_MAX - count)) / count : Number.POSITIVE_INFINITY
    const isOver = count >= COUNTER_MAX
    if (part < NEAR_LIMIT_SHARE && leftMs > SOON_MS) return
    // The version counters of the built-in znode /zookeeper/config are -1. That means "no version",
    // and isn't an overflow.
    if (count === 2 ** 32 - 1 && !isPaced) return
    const pace = isPaced ? ` At its average pace it ends in ${formatRoughTime(leftMs)}.` : ''
    const state = isOver
      ? `has reached its end, ${formatCount(COUNTER_MAX)}.`
      : `is at ${formatCount(count)} of ${formatCount(COUNTER_MAX)}.${pace}`
    const isSequence = check === 'sequence'
    const effect = isSequence
      ? 'sequential creates fail or get negative numbers, and locks and queues lose their order'
      : 'versions are negative, and a conditional write with -1 matches every version'
    this.#add(part, {
      level: isOver || part >= 0.99 ? 'problem' : levelForTimeLeft(leftMs),
      check,
      text: `The ${name} of ${path} ${state} From the end on, ${effect}.`,
      remedy: isSequence ? SEQUENCE_REMEDY : VERSION_REMEDY,
    })
  }

  #checkEphemerals(session: bigint, bytes: number, maxBufferBytes: number): void {
    if (bytes < maxBufferBytes * NEAR_LIMIT_SHARE) return
    this.#add(bytes / maxBufferBytes, {
      level: bytes > maxBufferBytes ? 'problem' : 'warning',
      check: 'ephemerals',
      text:
        `The ephemeral znodes of session ${hex(session)} have paths of ${shareOfLimitText(bytes, maxBufferBytes)}. ` +
        'An Apache leader lists them in one transaction when the session ends. Members cannot read a transaction far above that limit.',
      remedy:
        'Let the client own fewer ephemeral znodes, or set closeSessionTxn.enabled=false on all members.',
    })
  }

  #add(part: number, finding: Finding): void {
    const { check } = finding
    const worst = this.#worst.get(check) ?? new LargestItems(NAMED_MAX, ([each]) => each)
    // Only the worst findings of each check are listed. Rank problems above warnings, so that a
    // warning never takes the place of a problem.
    worst.add([part + (finding.level === 'problem' ? 1 : 0), finding])
    this.#worst.set(check, worst)
    this.#counts.set(check, (this.#counts.get(check) ?? 0) + 1)
  }
}

/** What `zk doctor` can learn about sizes without reading the znodes. */
export interface SizeSources {
  /** The largest value and list that the members have reported, with paths below the chroot. */
  readonly reported: readonly SizedValueOrList[]
  /**
   * Estimates the members' `jute.maxbuffer` if they haven't reported it. The result may be
   * `enoughBytes` if the limit is higher than that.
   */
  readonly measure: (storedBytes: number, enoughBytes: number) => Promise<number>
}

/** Checks only the sizes that the members have reported. */
export function checkReportedSizes(
  servers: ServerSettings,
  reported: readonly SizedValueOrList[],
): Diagnosis {
  const checks = new ZnodeChecks(servers, 0)
  checks.reported(reported)
  return { findings: checks.findings(), unchecked: [] }
}

/** Reads every znode, and checks it. */
export async function checkTree(
  job: SubtreeJob,
  servers: ServerSettings,
  nowMs: number,
  sizes?: SizeSources,
): Promise<Diagnosis> {
  const checks = new ZnodeChecks(servers, nowMs)
  const acls = new LostAclCheck()
  let firstDenied: string | undefined
  let denied = 0
  const skip = (path: string): void => {
    firstDenied ??= path
    denied++
  }
  const { read, readBatch, progress } = serverSurvey({ ...job, skip }, '/')
  await walkSubtree('/', {
    readBatch,
    enter: async (path, _, known) => {
      const found = await read(path, known)
      if (found !== undefined) for (const check of [checks, acls]) check.znode(found)
      return { state: null, children: found?.children }
    },
    progress,
  })
  const more = denied > 1 ? ` and ${formatCount(denied - 1)} more` : ''
  const unchecked = denied === 0 ? [] : [`${firstDenied}${more}, which you may not read.`]
  checks.reported(sizes?.reported ?? [])
  const { largestBytes } = checks
  const isLimitNeeded =
    servers.maxBufferSource === 'default' && largestBytes >= DEFAULT_MAX_BUFFER * NEAR_LIMIT_SHARE
  const measured = isLimitNeeded
    ? await sizes?.measure(largestBytes, Math.ceil(largestBytes / NEAR_LIMIT_SHARE) + 1)
    : undefined
  return { findings: [...acls.findings(), ...checks.findings(measured)], unchecked }
}

export async function checkQuotas(
  zk: ZkClient,
  { enforcesQuota }: ServerSettings,
): Promise<Diagnosis> {
  const findings: Finding[] = []
  const add = (text: string, remedy: string, level: Finding['level'] = 'warning'): void => {
    findings.push({ level, check: 'quota', text, remedy })
  }
  const quotas = [...(await quotasWithin(zk, '/'))]
  const hard = quotas.filter(
    ([, each]) => (each.countHardLimit ?? each.byteHardLimit) !== undefined,
  )
  const malformed: (typeof quotas)[number][] = []
  for (const each of quotas) if ((await zk.getQuota(each[0]))?.isMalformed) malformed.push(each)
  if (malformed.length > 0) {
    add(
      `${subjectsOf(malformed)} a malformed quota, which may not be enforced.`,
      'Remove the quota with delquota, and set it again.',
    )
  }
  const soft = quotas.filter(each => !hard.includes(each) && !malformed.includes(each))
  if (soft.length > 0) {
    add(
      `${subjectsOf(soft)} only soft limits: the members log a warning above them, and refuse nothing.`,
      'If writes above a limit should fail, set hard limits well above the usage that listquota shows (setquota -N or -B), and enforceQuota=true on all members.',
    )
  }
  const isEnforced = hard.length === 0 || (enforcesQuota ?? (await isQuotaEnforced(zk)))
  if (isEnforced === false) {
    add(
      `${subjectsOf(hard)} hard limits, but quotas are not enforced.`,
      'Compare each limit with the usage that listquota shows, and raise those that are too low. Then set enforceQuota=true on all members, which makes writes above a limit fail.',
    )
  }
  const removable = isEnforced === false ? [] : await removableByAnyone(zk, hard)
  if (removable.length > 0) {
    add(
      `${subjectsOf(removable)} hard limits that every client may raise or remove.`,
      `As the super user, run \`zk setAcl -R ${QUOTA_PATH} world:anyone:r\`. From then on, only the super user can change quotas.`,
    )
  }
  for (const [path, { countHardLimit, byteHardLimit }] of isEnforced === false ? [] : hard) {
    const { usage } = (await zk.getQuota(path)) ?? {}
    for (const [used, limit, unit] of [
      [usage?.count ?? 0, countHardLimit, 'znodes'],
      [usage?.bytes ?? 0, byteHardLimit, 'bytes'],
    ] as const) {
      if (limit === undefined || used < limit * QUOTA_NEAR) continue
      add(
        `${path} has ${formatCount(used)} of the ${formatCount(limit)} ${unit} that its quota allows. Writes above it fail.`,
        'Raise the limit with setquota, or in the ZkNode or tenant that sets it. Or delete znodes that you are sure the application no longer needs.',
        used >= limit ? 'problem' : 'warning',
      )
    }
  }
  const unchecked =
    isEnforced === undefined
      ? ['whether quotas are enforced: you may not change /zookeeper/quota.']
      : []
  return { findings, unchecked }
}

/** While every client may change the ACL of `/`, the check of the root says that already. */
async function removableByAnyone<Quota extends readonly [string, unknown]>(
  zk: ZkClient,
  quotas: readonly Quota[],
): Promise<readonly Quota[]> {
  const root = zk.withChroot('')
  const isOpen = async (path: string, perm: number): Promise<boolean> => {
    const found = await ignoreErrorCode('noAuth', ignoreDeletedZnode(root.getAcl(path)))
    return found !== undefined && grantsToEveryone(found.acl, perm)
  }
  if (quotas.length === 0 || (await isOpen('/', Perms.admin))) return []
  const removable: Quota[] = []
  for (const quota of quotas) {
    const top = `${QUOTA_PATH}${zk.chroot}${quota[0] === '/' ? '' : quota[0]}`
    const mayRemove = await isOpen(top, Perms.delete)
    if (mayRemove || (await isOpen(`${top}/${QUOTA_LIMITS_NAME}`, Perms.write)))
      removable.push(quota)
  }
  return removable
}

/** Starts a sentence about quotas, such as `/a has` or `/a, /b and 3 others have`. */
function subjectsOf(quotas: readonly (readonly [string, unknown])[]): string {
  const named = quotas.slice(0, NAMED_MAX).map(([path]) => path)
  const more = quotas.length > NAMED_MAX ? ` and ${quotas.length - NAMED_MAX} others` : ''
  return `${named.join(', ')}${more} ${quotas.length === 1 ? 'has' : 'have'}`
}

/**
 * Waits for a check. If the check fails for lack of a permission, it is reported as unchecked, so
 * that the other checks still run.
 */
export async function skipCheckIfDenied(
  what: string,
  check: Promise<Diagnosis>,
): Promise<Diagnosis> {
  try {
    return await check
  } catch (error) {
    if (!hasErrorCode(error, 'noAuth', 'marshallingError')) throw error
    return { findings: [], unchecked: [`${what}: ${error.message}.`] }
  }
}
