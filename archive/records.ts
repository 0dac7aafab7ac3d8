/** The JSON in the objects of an archive (archive.md "Objects"). */
import { hex } from '../lib/wire/ids.ts'
import { decodeUtf8, utf8Bytes } from '../lib/wire/utf8.ts'
import { ArchiveError, damaged } from './errors.ts'
import type { Copy, Header, Mark, OwnerRecord, Segment } from './names.ts'
import { timeText } from './target.ts'

/** Rises only if older readers would misread an object. They ignore unknown fields. */
const FORMAT = 1

/**
 * Why a timeline began. `first`: the archive had none. `gap`: the leader no longer had the
 * transactions after its parent. `other-history`: the ensemble was created, restored or recovered.
 */
export type Cause = 'first' | 'gap' | 'other-history'

export interface HeaderFields {
  readonly cause: Cause
  /** The time of its first copy. */
  readonly began: string
  /** The identity of the ensemble. Apache's ensembles have none. */
  readonly ensemble?: string | undefined
  /** The timeline that the archiver could not continue, and its end. */
  readonly parent?:
    | { readonly timeline: string; readonly zxid: string; readonly time: string }
    | undefined
  /** The zxid of its first copy. Archivers without owner records wrote no field from here on. */
  readonly firstZxid?: string | undefined
  readonly owner?: string | undefined
  /** Quorum ports, for messages. */
  readonly members?: string | undefined
  /** Tells another archiver after which silence this one has stopped. */
  readonly intervalMs?: number | undefined
  /** What its archiver has promised. It also binds the archivers of its successors. */
  readonly retentionMs?: number | undefined
  /** A shorter one that an archiver asks for. An archiver that needs more removes it. */
  readonly proposedRetentionMs?: number | undefined
  /** The time of its oldest copy when `retentionMs` was set. Absent: `began`. */
  readonly keptFrom?: string | undefined
  /** See `Descent` for these three. */
  readonly generation?: number | undefined
  readonly history?: string | undefined
  readonly follows?: Readonly<Record<string, string>> | undefined
  /** Timelines that a take-over has ended. */
  readonly replaces?: readonly string[] | undefined
  /** The first copy may not be stored yet. */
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
  /** The checksum of the transaction log after this record. */
  readonly sha256: string
  /** The checksum of the transaction `after`. Absent: the segment follows a full copy. */
  readonly afterSha256?: string | undefined
  /** The same for the header alone, which Apache never rewrites. Absent before version 0.3.0. */
  readonly afterHeaderSha256?: string | undefined
}

interface FieldsOf {
  readonly header: HeaderFields
  readonly owner: HeaderFields
  readonly copy: CopyFields
  readonly segment: SegmentFields
  readonly mark: object
}

type Recorded = OwnerRecord | Header | Copy | Segment | Mark

/** Every record repeats its name, so that a renamed or copied object is noticed. */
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

/** One line. */
export function encodeRecord<T extends Recorded>(
  named: T,
  fields: FieldsOf[T['kind']],
): Uint8Array {
  const identity = { format: FORMAT, ...identityOf(named) }
  // Fields that were read from another record still have its identity.
  return utf8Bytes(`${JSON.stringify({ ...identity, ...fields, ...identity })}\n`)
}

/** `place` names the object in messages. Throws ArchiveError. */
export function parseRecord<T extends Recorded>(
  named: T,
  bytes: Uint8Array,
  place: string,
): FieldsOf[T['kind']] {
  const record = objectOf(decodeUtf8(bytes, 0, bytes.length))
  const format = record?.['format']
  if (record === undefined || typeof format !== 'number') {
    throw damaged(place, 'is no object of an archive')
  }
  if (format > FORMAT) {
    const what = `has format ${format}; expected ${FORMAT}, or a newer zkcluster to read it`
    throw new ArchiveError('damaged', `${place}: ${what}`)
  }
  for (const [name, expected] of Object.entries(identityOf(named))) {
    if (record[name] === expected) continue
    const found = JSON.stringify(record[name])
    throw damaged(place, `belongs elsewhere: its ${name} is ${found}; expected "${expected}"`)
  }
  if (!zxidsIn(record).every(each => typeof each === 'string' && /^0x[\da-f]+$/.test(each))) {
    throw damaged(place, 'has a zxid that cannot be read')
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
