/** Reads one snapshot, under any file name, as far as it can be read. */

import { ArchiveError } from '../../archive/errors.ts'
import { newDatabase } from '../../archive/replay.ts'
import { type TreeScope, WHOLE_TREE } from '../../archive/scope.ts'
import { hex } from '../../lib/wire/ids.ts'
import {
  LOST_ACL_REMEDY,
  type LostAcls,
  lostAclsText,
  lostZnodesText,
} from '../../lib/wire/lost-acl.ts'
import { JuteError, type Reader } from '../../lib/wire/reader.ts'
import type { ByteSource, Compression, Disk } from '../../node/storage/disk.ts'
import { fileSource } from '../../node/storage/disk.ts'
import { zxidOfName } from '../../node/storage/file-names.ts'
import { unnamedSnapshotSource } from '../../node/storage/snapshots/snapshot.ts'
import {
  SNAPSHOT_HEADER_BYTES,
  SnapshotParser,
  type SnapshotTrailer,
} from '../../node/storage/snapshots/snapshot-format.ts'
import type { TreeTarget } from '../../node/storage/snapshots/tree-stream.ts'
import { StorageError } from '../../node/storage/storage-error.ts'
import type { Database } from '../../node/tree/database.ts'
import { findLostAcls } from '../../node/tree/lost-acls.ts'
import { shorteningValues } from './shortened-values.ts'

export interface SnapshotRead {
  readonly file: string
  /** A database with everything that could be read. */
  readonly database: Database
  /** The number of bytes that are missing at the end of each shortened value, by path. */
  readonly dropped: ReadonlyMap<string, number>
  /** Undefined if the file is damaged. */
  readonly trailer: SnapshotTrailer | undefined
  /** The number of znodes that were read, not counting the built-in ones. */
  readonly znodes: number
  /** The uncompressed size of the readable part of the file. */
  readonly readableBytes: number
  readonly problem: string | undefined
}

/** The size of a session's record, which has its id and its timeout. */
const SESSION_BYTES = 12
const COUNT_BYTES = 4

/**
 * Rejects with StorageError `io` if the file cannot be read. Rejects with ArchiveError if `scope`
 * finds that the process is running out of memory.
 */
export async function readSnapshotFile(
  disk: Disk,
  compression: Compression,
  path: string,
  scope: TreeScope = WHOLE_TREE,
  values: 'whole' | 'shortened' = 'whole',
): Promise<SnapshotRead> {
  const database = newDatabase()
  const seen = { znodes: 0, bytes: SNAPSHOT_HEADER_BYTES + COUNT_BYTES }
  const dropped = new Map<string, number>()
  const loader = scope.loader(database)
  const target = values === 'whole' ? loader : shorteningValues(loader, database, dropped)
  const parser = new SnapshotParser(counting(target, seen))
  let trailer: SnapshotTrailer | undefined
  let problem: string | undefined
  try {
    const source = await unnamedSnapshotSource(fileSource(disk, path), compression)
    trailer = await parse(source, parser)
  } catch (error) {
    if (error instanceof ArchiveError) throw error
    // Any error that isn't an I/O error means that the file is damaged, because a damaged file can
    // make the parser fail in any way.
    if (error instanceof StorageError || isSystemError(error)) throw error
    problem = (error as Error).message
  }
  const name = path.slice(path.lastIndexOf('/') + 1)
  const named = zxidOfName(name)
  if (named !== null && named >= 0n) database.lastZxid = named
  const { znodes, bytes: readableBytes } = seen
  return { file: path, database, dropped, trailer, znodes, readableBytes, problem }
}

async function parse(source: ByteSource, parser: SnapshotParser): Promise<SnapshotTrailer> {
  for (let chunk = await source.next(); chunk !== null; chunk = await source.next()) {
    parser.push(chunk)
  }
  return parser.finish()
}

function isSystemError(error: unknown): boolean {
  return (
    !(error instanceof JuteError) && /^E[A-Z]+$/.test(String((error as { code?: unknown }).code))
  )
}

function counting(target: TreeTarget, seen: { znodes: number; bytes: number }): TreeTarget {
  const measured = (take: (reader: Reader) => void) => {
    return (reader: Reader): void => {
      const length = reader.end - reader.position
      take(reader)
      seen.bytes += length
    }
  }
  return {
    session: (id, timeoutMs) => {
      target.session(id, timeoutMs)
      seen.bytes += SESSION_BYTES
    },
    acls: measured(reader => target.acls(reader)),
    node: measured(reader => {
      target.node(reader)
      seen.znodes++
    }),
    end: () => target.end(),
  }
}

export interface SnapshotReport {
  readonly file: string
  readonly znodes: number
  readonly sessions: number
  readonly ephemerals: number
  /** Bytes of paths and values. */
  readonly dataBytes: number
  readonly lastZxid: string
  /** The znodes whose ACL is not in the file. */
  readonly lostAcls: LostAcls
  readonly readableBytes: number
  readonly problem: string | undefined
}

export function snapshotReport(read: SnapshotRead): SnapshotReport {
  const { file, database, znodes, trailer, readableBytes, problem } = read
  const { tree, sessions, lastZxid } = database
  const newest = trailer?.lastZxid ?? lastZxid
  return {
    file,
    znodes,
    sessions: sessions.size,
    ephemerals: tree.ephemerals.count,
    dataBytes: [...read.dropped.values()].reduce(
      (sum, bytes) => sum + bytes,
      tree.approximateDataSize,
    ),
    lastZxid: hex(newest > lastZxid ? newest : lastZxid),
    lostAcls: findLostAcls(tree, Number.POSITIVE_INFINITY),
    readableBytes,
    problem,
  }
}

export function snapshotReportText(report: SnapshotReport): string {
  if (report.lostAcls.count === 0) return summaryText(report)
  return [
    summaryText(report),
    `Warning: this file lacks the ACL of ${lostZnodesText(report.lostAcls)}.`,
    'If the ACLs were set while this snapshot was written, restoring it together with its transaction log brings them back.',
    'Where an ACL is still missing after a restore, only the super user has access.',
    LOST_ACL_REMEDY,
  ].join('\n  ')
}

function summaryText(report: SnapshotReport): string {
  const { file, znodes, sessions, ephemerals, dataBytes, lastZxid, readableBytes, problem } = report
  const sum = `${znodes} znodes (${ephemerals} ephemeral, ${dataBytes} bytes), ${sessions} sessions`
  if (problem === undefined) return `${file}: whole; ${sum}, up to ${lastZxid}`
  return `${file}: DAMAGED (${problem}); readable to byte ${readableBytes}, unpacked: ${sum}`
}

/**
 * Returns a warning if znodes of a restored tree have lost their ACLs. The loss is permanent,
 * because the restore replays no further transactions that could set those ACLs again.
 */
export function lostAclWarning({ tree }: Database): string | undefined {
  const lost = findLostAcls(tree)
  return lost.count === 0 ? undefined : `Warning: ${lostAclsText(lost)}\n  ${LOST_ACL_REMEDY}`
}
