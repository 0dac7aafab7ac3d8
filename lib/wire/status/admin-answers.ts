/**
 * Parses the answers of a zkcluster or Apache AdminServer. Any field may be absent. Some fields
 * aren't reported by Apache, by earlier zkcluster releases, or by a member that isn't serving.
 */

import { parseHostPort } from '../config-string.ts'
import type { PeerId } from '../ids.ts'
import { asList, asNumber, asText, type Raw } from '../untyped.ts'
import type { DiskFields, DisksFields, ObserverFields } from './admin-fields.ts'

export { asList, asNumber, asText }

export type AdminAnswer = Readonly<Record<string, unknown>>

/**
 * Returns the 99th percentile of a metric. The key under which it is reported depends on the
 * metrics provider.
 */
export function monitorP99(monitor: AdminAnswer, name: string): number | undefined {
  return asNumber(monitor[`${name}{quantile="0.99"}`]) ?? asNumber(monitor[`p99_${name}`])
}

/** The answer to `disks`, a command that Apache lacks. */
export interface DisksAnswer {
  readonly id: PeerId | undefined
  readonly isServing: boolean
  readonly isLeader: boolean
  /** True if the member waits for an administrator to choose between different histories. */
  readonly isConflict: boolean
  /** True if `zk recover` has chosen this member. */
  readonly isChosen: boolean
  /** True if the member's tree has failed its digest. */
  readonly isTreeWrong: boolean
  readonly split: string | undefined
  readonly setAside: readonly string[]
  readonly voters: readonly PeerId[]
  /** The epoch of the last recovery that the disk knows of, or 0 if there was none. */
  readonly epochRecovered: number
  /** A token that identifies the member's current state. A `recover` command must include it. */
  readonly token: string | undefined
  readonly recoveryRefusal: string | undefined
  /**
   * The report about the member's own disk, followed by the disk reports that it has received from
   * other members.
   */
  readonly disks: readonly ListedDisk[]
}

interface ListedDisk {
  readonly member: PeerId
  readonly znodes: number
  readonly zxid: string | undefined
  readonly lastWrite: string | undefined
  readonly ensembleId: string
  /** The encoded disk report, which `parseDiskReport` decodes. */
  readonly report: string
}

export function readDisks(answer: Raw<DisksFields>): DisksAnswer {
  return {
    id: asNumber(answer.myid),
    isServing: answer.is_serving === true,
    isLeader: answer.is_leader === true,
    isConflict: answer.is_conflict === true,
    isChosen: answer.is_chosen === true,
    isTreeWrong: answer.is_tree_wrong === true,
    split: asText(answer.split),
    setAside: asList(answer.set_aside, asText),
    voters: asList(answer.voters, asNumber),
    epochRecovered: asNumber(answer.epoch_recovered) ?? 0,
    token: asText(answer.token),
    recoveryRefusal: asText(answer.why_no_recovery),
    disks: asList(answer.disks, asDisk),
  }
}

function asDisk(value: unknown): ListedDisk | undefined {
  const disk = Object(value) as Raw<DiskFields>
  const member = asNumber(disk.member)
  if (member === undefined) return undefined
  return {
    member,
    znodes: asNumber(disk.znodes) ?? 0,
    zxid: asText(disk.zxid),
    lastWrite: asText(disk.last_write),
    ensembleId: asText(disk.ensemble_id) ?? '',
    report: asText(disk.report) ?? '',
  }
}

export interface ConnectedObserver {
  readonly id: PeerId
  readonly host: string
}

/** The answer to `observers`. */
export function readObservers(answer: AdminAnswer): readonly ConnectedObserver[] {
  return asList(answer['observers'], value => {
    const observer = Object(value) as Raw<ObserverFields>
    const id = asNumber(observer.sid)
    const host = parseHostPort(asText(observer.remote_socket_address) ?? '')?.host
    return id === undefined || host === undefined ? undefined : { id, host }
  })
}

/**
 * Returns the observers that have no `server.N` line in the configuration, sorted by id. Archivers
 * have negative ids, and are left out because they aren't members.
 */
export function unlistedObservers(
  connected: readonly ConnectedObserver[],
  listed: readonly { readonly id: PeerId | undefined }[],
): readonly ConnectedObserver[] {
  return [...new Map(connected.map(each => [each.id, each])).values()]
    .filter(({ id }) => id >= 0 && !listed.some(member => member.id === id))
    .sort((a, b) => a.id - b.id)
}
