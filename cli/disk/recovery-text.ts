/**
 * The text of `zk recover`: what is on each member's disk, and what would be lost by keeping the
 * data of one member.
 */

import { escapeName } from '../../lib/base/escape-text.ts'
import type { DiskReport } from '../../lib/wire/disk-report.ts'
import { hex, type PeerId } from '../../lib/wire/ids.ts'
import { lastWriteTime, memberListText } from '../../node/zab/disks/disk-text.ts'
import { keepsSessions, stateToken } from '../../node/zab/disks/recovery.ts'
import { historyContains } from '../../node/zab/disks/terms.ts'
import { formatTable } from '../table.ts'

export { apacheRefusal } from '../../node/zab/disks/recovery.ts'

export interface ReportedDisk {
  readonly member: PeerId
  /**
   * The member's state. With `not reached`, the disk is known only from another member's earlier
   * report.
   */
  readonly state:
    | 'leads'
    | 'serves'
    | 'waits for you'
    | 'chosen, no quorum'
    | 'no leader'
    | 'not reached'
  readonly report: DiskReport
  /** True if the member's tree has failed its digest. */
  readonly isTreeWrong?: boolean
  /** The member's report that a second ensemble exists, if it has detected one. */
  readonly split?: string | undefined
  /** The folders in which the member has set data aside, instead of deleting it. */
  readonly setAside?: readonly string[]
}

export function isServing({ state }: ReportedDisk): boolean {
  return state === 'leads' || state === 'serves'
}

/** Returns the notices that `zk recover` shows in addition to its table of disks. */
export function recoveryNotices(disks: readonly ReportedDisk[]): readonly string[] {
  const waiting = disks.filter(({ state }) => state === 'chosen, no quorum')
  const folders = disks.flatMap(({ member, setAside = [] }) =>
    setAside.map(folder => `Member ${member} has set data aside in ${escapeName(folder)}.`),
  )
  const wayBack =
    'That data is not in the table, and --member does not bring it back. To return to it: stop ' +
    'that member, replace its version-2 by the one in the folder, write the ids of the voters ' +
    '(such as 1,2,3) into a file `recover` beside it, and start it (docs/troubleshooting/quorum-lost.md#set-aside-data).'
  const wrong = disks.filter(({ isTreeWrong }) => isTreeWrong === true)
  return [
    wrong.map(
      ({ member }) =>
        `The tree of member ${member} fails its digest, so some znode in it is wrong. Prefer another member or a backup (docs/troubleshooting/startup.md#the-tree-fails-its-digest).`,
    ),
    waiting.map(({ member }) => awaitingQuorumText(member)),
    folders.length === 0 ? [] : [...folders, wayBack],
  ].flat()
}

export function awaitingQuorumText(member: PeerId): string {
  return (
    `Member ${member} has been chosen for the recovery, and is waiting for a quorum of its voters. ` +
    'Neither Ctrl-C nor a restart cancels this choice, but you can choose another member. ' +
    'If other members accept writes meanwhile, you may have to run `zk recover` again.'
  )
}

/**
 * Explains why a recovery hasn't led to a quorum. One possible cause is that two recoveries have
 * the same epoch, in which case neither of them overrides the other.
 */
export function noQuorumText(member: PeerId, disks: readonly ReportedDisk[]): string {
  const own = disks.find(disk => disk.member === member)?.report
  const rival = disks.find(
    ({ report: { ensembleId, recovery } }) =>
      recovery !== undefined &&
      recovery.epoch === own?.recovery?.epoch &&
      ensembleId !== own.ensembleId,
  )
  if (rival === undefined)
    return `Member ${member} has no quorum yet. Start its voters, or run \`zk recover\` again.`
  return `Another recovery chose member ${rival.member} at the same moment. The members wait until you run \`zk recover\` again.`
}

/**
 * Returns a fingerprint of the consequences of a recovery that keeps the data of `member`. `zk
 * recover` shows these consequences to the user. If the fingerprint changes afterwards, what the
 * user saw is outdated.
 */
export function consequencesFingerprint(member: PeerId, disks: readonly ReportedDisk[]): string {
  const chosen = disks.find(disk => disk.member === member)
  const marks = disks.map(disk => {
    // The fingerprint normally records whether `chosen` has all the changes that are on `disk`.
    // Omit this comparison if both members serve in the same ensemble, because its result could
    // change with every write.
    const isPeer =
      chosen === undefined ||
      ([chosen, disk].every(isServing) && chosen.report.ensembleId === disk.report.ensembleId)
    // Leave the last zxid of a serving member out of the fingerprint, because every write changes
    // it. Do the same for an unreachable member, which may still be serving.
    const mayWrite = isServing(disk) || disk.state === 'not reached'
    const token = stateToken(new Map([[disk.member, disk.report]]), mayWrite)
    return [disk.member, token, isPeer || isKeptBy(chosen, disk)]
  })
  return JSON.stringify([chosen?.state === 'leads', marks])
}

/** Describes what clients will notice. `former` lists the voters before the recovery. */
export function describeEffectOnClients(
  chosen: ReportedDisk,
  disks: readonly ReportedDisk[],
  former: readonly PeerId[],
  voters: readonly PeerId[],
): readonly string[] {
  if (keepsSessions(chosen.state === 'leads', former, voters))
    return ['Its clients keep their sessions.']
  const lines = ['All sessions end, with their ephemeral znodes and locks.']
  const serving = disks.filter(isServing).map(({ member }) => member)
  if (chosen.state === 'serves')
    lines.push('To keep the sessions, choose its leader instead, and leave out --voters.')
  if (chosen.state === 'no leader' && serving.length > 0) {
    lines.push(
      `Another ensemble is still serving clients on ${memberListText(serving)}, and will continue until member ${chosen.member} can reach it.`,
    )
  }
  return lines
}

export function diskJson({ member, state, report, setAside = [] }: ReportedDisk): object {
  const { ensembleId, last, znodes } = report
  const lastWrite = lastWriteTime(report) ?? null
  return {
    member,
    state,
    znodes,
    zxid: hex(last < 0n ? 0n : last),
    lastWrite,
    ensemble: hex(ensembleId),
    setAside,
  }
}

export function describeDisks(disks: readonly ReportedDisk[]): readonly string[] {
  const rows = disks.map(({ member, state, report }) => [
    String(member),
    state,
    String(report.znodes),
    report.last < 0n ? '-' : hex(report.last),
    lastWriteTime(report) ?? '-',
    report.ensembleId === 0n ? '-' : hex(report.ensembleId),
  ])
  return formatTable([['MEMBER', 'STATE', 'ZNODES', 'ZXID', 'LAST WRITE', 'ENSEMBLE'], ...rows])
}

/**
 * Describes what each other disk would lose, in one sentence per disk. `members` holds the ids of
 * all configured members, so that those without a known disk are mentioned too.
 */
export function describeDataLosses(
  chosen: ReportedDisk,
  disks: readonly ReportedDisk[],
  members: readonly PeerId[],
): readonly string[] {
  const unknown = [...new Set(members)].filter(id => !disks.some(({ member }) => member === id))
  return [
    ...disks.filter(disk => disk !== chosen).map(disk => lossOf(chosen, disk)),
    ...unknown.map(id => `The disk of member ${id} is unknown. ${riskText(chosen)}`),
  ]
}

function riskText(chosen: ReportedDisk): string {
  return `If it has writes that member ${chosen.member} doesn't have, they may be lost.`
}

function areDifferent(a: ReportedDisk, b: ReportedDisk): boolean {
  return a.report.differsFrom.includes(b.member) || b.report.differsFrom.includes(a.member)
}

/** Whether `chosen` has every change of `disk`, or undefined if that is unknown. */
function isKeptBy(chosen: ReportedDisk, disk: ReportedDisk): boolean | undefined {
  const { lastWrite, terms, znodes } = disk.report
  if (znodes === 0) return true
  if (areDifferent(chosen, disk)) return false
  const isContained = historyContains(chosen.report.terms, terms, lastWrite)
  // `historyContains` compares the ranges of transactions that the two disks have in each epoch
  // (`terms`). These ranges don't cover data that was restored from a backup, so the result may be
  // undefined. In that case, look at the newest transaction that both disks have. If it is at least
  // as new as the last write on `disk`, then `chosen` has all changes of `disk`.
  return isContained === undefined && lastCommonZxid(chosen, disk) >= lastWrite ? true : isContained
}

/** The newest transaction that both disks are known to have, or 0 if there is none. */
function lastCommonZxid({ report: a }: ReportedDisk, { report: b }: ReportedDisk): bigint {
  return [...a.terms, ...b.terms]
    .map(({ last }) => last)
    .filter(
      zxid => historyContains(a.terms, b.terms, zxid) && historyContains(b.terms, a.terms, zxid),
    )
    .reduce((newest, zxid) => (zxid > newest ? zxid : newest), 0n)
}

function lossOf(chosen: ReportedDisk, disk: ReportedDisk): string {
  const { member, report } = disk
  if (disk.state === 'not reached') {
    const old = `Member ${member} was not reached, so its disk may hold more than the table shows.`
    return `${old} ${riskText(chosen)}`
  }
  const isDifferent = areDifferent(chosen, disk)
  const isKept = isKeptBy(chosen, disk)
  if (isKept === true) return `Member ${member} loses nothing.`
  const common = lastCommonZxid(chosen, disk)
  const after = common === 0n || isDifferent ? '' : ` after ${hex(common)}`
  const time = lastWriteTime(report)
  const range = `its changes${after} up to ${hex(report.lastWrite)}${time ? ` (${time})` : ''}`
  const verb = isKept === undefined ? 'may lose' : 'loses'
  const later = isServing(disk)
    ? ', and any writes that it accepts before it learns of the recovery'
    : ''
  return `Member ${member} ${verb} ${range}${later}. It keeps a copy in its set-aside folder.`
}

/**
 * Warns that a detached volume or a backup may hold newer data than the disks that the members have
 * now.
 */
export function newerBackupWarning(chosen: ReportedDisk): readonly string[] {
  if (isServing(chosen) || chosen.report.last < 0n) return []
  return [
    'Acknowledged writes that are on none of these disks will be lost. If a volume was replaced, ' +
      'as after `docker compose down`, reattach the old one instead.',
    `If \`zk backups\` shows a later zxid than ${hex(chosen.report.last)}, a restore keeps more ` +
      'writes (docs/troubleshooting/quorum-lost.md#what-a-recovery-does).',
  ]
}

/**
 * Describes the change of voters. `former` lists the voters before the recovery, and `reached` the
 * members that are known to be running.
 */
export function describeVoterChange(
  voters: readonly PeerId[],
  former: readonly PeerId[],
  reached: readonly PeerId[],
  disks: readonly ReportedDisk[],
): readonly string[] {
  const lines = [`The voters are ${voters.join(', ')}.`]
  const dropped = former.filter(id => !voters.includes(id))
  if (dropped.length > 0) {
    lines.push(`These members will no longer vote: ${dropped.join(', ')}.`)
  }
  // Only zkcluster members report their disks. So if a former voter sent no report, it may be
  // running Apache ZooKeeper.
  const unknown = dropped.filter(id => !disks.some(({ member }) => member === id))
  if (unknown.length > 0) {
    const all = [...voters, ...dropped].sort((a, b) => a - b).join(',')
    lines.push(
      `If Apache ZooKeeper runs on ${memberListText(unknown)}: such members keep their former voters, and ` +
        'can form a second ensemble. Keep Apache members stopped until you have recovered again ' +
        `with --voters ${all}. Start zkcluster members before that second recovery.`,
    )
  }
  if (former.filter(id => !reached.includes(id)).length * 2 > former.length) {
    lines.push(
      'The unreachable members are a majority of the former voters, so they could form a second ensemble. Before you start them, make sure that they can reach this one.',
    )
  }
  const there = voters.filter(id => reached.includes(id))
  if (there.length * 2 <= voters.length) {
    lines.push(
      'Too few voters have answered to form a quorum. Check whether the others are down, or only their AdminServers are unreachable.',
      `If they are down, you can continue without them by adding --voters ${there.join(',')}`,
    )
    if (disks.some(isServing)) {
      lines.push('The chosen member stops serving all clients until a quorum of these voters runs.')
    }
  }
  return lines
}
