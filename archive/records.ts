/** The JSON in the objects of an archive (archive.md "Objects"). */
import { hex } from '../lib/wire/ids.ts'
import { decodeUtf8, utf8Bytes } from '../lib/wire/utf8.ts'
import { ArchiveError, damagedObjectError } from './errors.ts'
import type { FullCopy, IdleMark, LogSegment, OwnerRecord, TimelineHeader } from './object-names.ts'
import { timeText } from './target.ts'

/**
 * The format version. It is raised only if older readers would misread an object. New fields don't
 * need that, because readers ignore unknown fields.
 */
const FORMAT = 1

/**
 * Why a timeline began:
 * - `first`: the archive was empty.
 * - `gap`: the leader no longer had the transactions that followed the parent timeline.
 * - `other-history`: the ensemble was newly created, restored or recovered.
 */
export type TimelineStartCause = 'first' | 'gap' | 'other-history'

export interface HeaderFields {
  readonly cause: TimelineStartCause
  /** The time of the timeline's first full copy of the tree. */
  readonly began: string
  /** The identity of the ensemble. Apache's ensembles have none. */
  readonly ensemble?: string | undefined
  /**
   * The timeline that came before this one, and that the archiver could not continue. `zxid` and
   * `time` say where that timeline ended.
   */
  readonly parent?:
    | { readonly timeline: string; readonly zxid: string; readonly time: string }
    | undefined
  /**
   * The zxid of the timeline's first full copy of the tree. This field and the following ones are
   * missing if the timeline was begun by an older version of the archiver, from before
   * `OwnerRecord` existed.
   */
  readonly firstZxid?: string | undefined
  readonly owner?: string | undefined
  /** The ensemble's quorum addresses. */
  readonly members?: string | undefined
  /**
   * The archiver's upload interval. Other archivers use it to work out how long this archiver must
   * be silent before they consider it stopped.
   */
  readonly intervalMs?: number | undefined
  /**
   * How long backups must be kept, as set by this timeline's archiver. The archivers of later
   * timelines must respect this retention too.
   */
  readonly retentionMs?: number | undefined
  /**
   * A shorter retention that an archiver has proposed. If another archiver needs a longer
   * retention, it removes the proposal.
   */
  readonly proposedRetentionMs?: number | undefined
  /**
   * The time of the timeline's oldest remaining backup, as of the moment when `retentionMs` was
   * set. If this field is absent, the timeline's start time (`began`) is used instead.
   */
  readonly keptFrom?: string | undefined
  /** `generation`, `history` and `follows` are explained at the type `TimelineDescent`. */
  readonly generation?: number | undefined
  readonly history?: string | undefined
  readonly follows?: Readonly<Record<string, string>> | undefined
  /**
   * The names of the timelines that this timeline replaced. A timeline replaces others when a user
   * lets an ensemble take over the archive.
   */
  readonly replaces?: readonly string[] | undefined
  /** True as long as the timeline's first full copy of the tree isn't known to be stored. */
  readonly pending?: true | undefined
}

export interface CopyFields {
  /** The digest of the tree. */
  readonly digest: string
  readonly znodes: number
  /** Size and checksum of the compressed snapshot. */
  readonly bytes: number
  readonly sha256: string
}

export interface SegmentFields {
  readonly transactions: number
  /** The checksum of the transaction log that follows this record in the segment. */
  readonly sha256: string
  /**
   * The checksum of the last transaction before the segment. It is absent if the segment directly
   * follows a full copy of the tree.
   */
  readonly afterSha256?: string | undefined
  /**
   * Like `afterSha256`, but covers only the transaction's header. Apache may later encode the same
   * transaction with a different body, but never with a different header. Versions before 0.3.0
   * didn't write this field.
   */
  readonly afterHeaderSha256?: string | undefined
}

interface FieldsOf {
  readonly header: HeaderFields
  readonly owner: HeaderFields
  readonly copy: CopyFields
  readonly segment: SegmentFields
  readonly mark: object
}

type Recorded = OwnerRecord | TimelineHeader | FullCopy | LogSegment | IdleMark

/**
 * Returns the parts of a stored object's name as fields. The same fields are written into the
 * object's JSON record, so that a reader notices if the object has been renamed or copied.
 */
function identityOf(named: Recorded): Readonly<Record<string, string>> {
  const { kind, timeline } = named
  if (named.kind === 'header') return { kind: 'timeline', timeline }
  if (named.kind === 'owner') return { kind, timeline }
  const place =
    named.kind === 'segment'
      ? { after: hex(named.after), last: hex(named.last) }
      : { zxid: hex(named.zxid) }
  return { kind, timeline, ...place, time: timeText(named.timeMs) }
}

/** Encodes a record as one line of JSON. */
export function encodeRecord<T extends Recorded>(
  named: T,
  fields: FieldsOf[T['kind']],
): Uint8Array {
  const identity = { format: FORMAT, ...identityOf(named) }
  // Spread `identity` again after `fields`, so that its values win. `fields` may have been copied
  // from another record, and may still contain that record's identity.
  return utf8Bytes(`${JSON.stringify({ ...identity, ...fields, ...identity })}\n`)
}

/**
 * Parses a record, and throws ArchiveError if it is invalid. `place` names the object in messages.
 */
export function parseRecord<T extends Recorded>(
  named: T,
  bytes: Uint8Array,
  place: string,
): FieldsOf[T['kind']] {
  const record = objectOf(decodeUtf8(bytes, 0, bytes.length))
  const format = record?.['format']
  if (record === undefined || typeof format !== 'number') {
    throw damagedObjectError(place, 'is no object of an archive')
  }
  if (format > FORMAT) {
    const what = `has format ${format}; expected ${FORMAT}, or a newer zkcluster to read it`
    throw new ArchiveError('damaged', `${place}: ${what}`)
  }
  for (const [name, expected] of Object.entries(identityOf(named))) {
    if (record[name] === expected) continue
    const found = JSON.stringify(record[name])
    throw damagedObjectError(
      place,
      `belongs elsewhere: its ${name} is ${found}; expected "${expected}"`,
    )
  }
  if (!zxidsIn(record).every(each => typeof each === 'string' && /^0x[\da-f]+$/.test(each))) {
    throw damagedObjectError(place, 'has a zxid that cannot be read')
  }
  return record as unknown as FieldsOf[T['kind']]
}

function zxidsIn({ parent, firstZxid, follows }: Partial<HeaderFields>): readonly unknown[] {
  return [
    parent === undefined ? '0x0' : parent?.zxid,
    firstZxid ?? '0x0',
    ...Object.values(follows ?? {}),
  ]
}

function objectOf(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? { ...value } : undefined
  } catch {
    return undefined
  }
}
