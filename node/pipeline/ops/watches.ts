/**
 * addWatch (106), checkWatches (17), removeWatches (18): client.md "Rules of each operation".
 * setWatches (101) and setWatches2 (105): client.md "Watches after a reconnect".
 */

import { ErrorCode } from '../../../lib/wire/errors.ts'
import { AddWatchMode, EventType, WatcherType } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { mayRead, mayStat } from '../../auth/subtrees.ts'
import { type DataTree, NOT_FOUND } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import { EncodedPath } from '../../tree/encoded-path.ts'
import { Field } from '../../tree/memory/columns.ts'
import { WatchMode } from '../../tree/watches/watch-table.ts'
import { writeNotification } from '../../tree/watches/watches.ts'
import type { Connection, WantedWatch } from '../connections/connection.ts'
import type { ReadHandler } from './operation.ts'

const requested = new EncodedPath()

/** Reads a path. The result is valid only until the next call. */
function readPath(reader: Reader): EncodedPath {
  const length = reader.range()
  if (length < 0) throw new JuteError('null path')
  return requested.ofRequest(reader.view, reader.rangeStart, length)
}

export const addWatch: ReadHandler = (database, connection, reader, out) => {
  const path = readPath(reader)
  const mode = reader.int()
  let err: ErrorCode = ErrorCode.marshallingError
  if (mode === AddWatchMode.persistent) {
    err = add(database, connection, path, 'both', WatchMode.persistent, false)
  } else if (mode === AddWatchMode.persistentRecursive) {
    err = add(database, connection, path, 'data', WatchMode.recursive, false)
  }
  if (err === ErrorCode.ok) out.int(0)
  return err
}

/** Sets a watch, or returns the error that refuses it. */
function add(
  { watches }: Database,
  connection: Connection,
  path: EncodedPath,
  wanted: WantedWatch,
  mode: number,
  isRestored: boolean,
): ErrorCode {
  const err = connection.watchRefusal(watches, path, wanted, isRestored)
  if (err !== ErrorCode.ok) return err
  if (wanted !== 'child') watches.data.add(path, connection, mode)
  if (wanted !== 'data') watches.child.add(path, connection, mode)
  return err
}

const ALL = WatchMode.standard | WatchMode.persistent | WatchMode.recursive

/**
 * Maps each watcher type to the watch modes that it covers in the table of data watches and in the
 * table of child watches.
 */
const MODES = new Map<number, { readonly data: number; readonly child: number }>([
  [WatcherType.children, { data: 0, child: WatchMode.standard }],
  [WatcherType.data, { data: WatchMode.standard, child: 0 }],
  [WatcherType.any, { data: ALL, child: ALL }],
  [WatcherType.persistent, { data: WatchMode.persistent, child: WatchMode.persistent }],
  [WatcherType.persistentRecursive, { data: WatchMode.recursive, child: 0 }],
])

export const checkWatches: ReadHandler = (database, connection, reader) => {
  return checkOrRemove(database, connection, reader, false)
}

export const removeWatches: ReadHandler = (database, connection, reader) => {
  return checkOrRemove(database, connection, reader, true)
}

function checkOrRemove(
  database: Database,
  connection: Connection,
  reader: Reader,
  remove: boolean,
): ErrorCode {
  const path = readPath(reader)
  const modes = MODES.get(reader.int())
  if (modes === undefined) return ErrorCode.marshallingError
  const { data, child } = database.watches
  const held =
    (data.modes(path, connection) & modes.data) | (child.modes(path, connection) & modes.child)
  if (held === 0) return ErrorCode.noWatcher
  if (remove) {
    data.remove(path, connection, modes.data)
    child.remove(path, connection, modes.child)
  }
  return ErrorCode.ok
}

/** One of the lists of paths in a setWatches request. */
interface WatchList {
  readonly wanted: WantedWatch
  readonly mode: number
  /** Checks whether a user who is restricted to certain subtrees may watch a path in this list. */
  readonly may: typeof mayRead
  /**
   * Returns the event that the client has missed since the zxid `since`, if any. This field is
   * absent for persistent watches, because their missed events aren't sent.
   */
  readonly missed?: (tree: DataTree, node: number, since: bigint) => EventType | undefined
}

const ONE_SHOT_LISTS: readonly WatchList[] = [
  { wanted: 'data', mode: WatchMode.standard, may: mayStat, missed: missedData },
  { wanted: 'data', mode: WatchMode.standard, may: mayStat, missed: missedCreation },
  { wanted: 'child', mode: WatchMode.standard, may: mayRead, missed: missedChildren },
]
const ALL_LISTS: readonly WatchList[] = [
  ...ONE_SHOT_LISTS,
  { wanted: 'both', mode: WatchMode.persistent, may: mayRead },
  { wanted: 'data', mode: WatchMode.recursive, may: mayRead },
]

function missedData(tree: DataTree, node: number, since: bigint): EventType | undefined {
  if (node === NOT_FOUND) return EventType.nodeDeleted
  return tree.long(node, Field.mzxid) > since ? EventType.nodeDataChanged : undefined
}

function missedCreation(_tree: DataTree, node: number): EventType | undefined {
  return node === NOT_FOUND ? undefined : EventType.nodeCreated
}

function missedChildren(tree: DataTree, node: number, since: bigint): EventType | undefined {
  if (node === NOT_FOUND) return EventType.nodeDeleted
  return tree.long(node, Field.pzxid) > since ? EventType.nodeChildrenChanged : undefined
}

export const setWatches: ReadHandler = (database, connection, reader) => {
  return rearm(database, connection, reader, ONE_SHOT_LISTS)
}

export const setWatches2: ReadHandler = (database, connection, reader) => {
  return rearm(database, connection, reader, ALL_LISTS)
}

/**
 * Restores a client's watches after a reconnect. The whole request is read before anything is
 * changed, so a truncated request has no effect.
 */
function rearm(
  database: Database,
  connection: Connection,
  reader: Reader,
  lists: readonly WatchList[],
): ErrorCode {
  const since = reader.long()
  const start = reader.position
  if (!lists.every(() => skipPaths(reader))) return ErrorCode.marshallingError
  reader.position = start
  const { tree } = database
  const { subtrees } = connection
  for (const { wanted, mode, may, missed } of lists) {
    for (let left = reader.int(); left > 0 && connection.isOpen; left--) {
      const length = reader.range()
      const path = requested.ofRange(reader.view, reader.rangeStart, length)
      const node = missed === undefined ? NOT_FOUND : tree.find(path)
      // Replace malformed UTF-8 in the path. This can be skipped if a znode was found, because the
      // path is then well-formed. A znode's path never contains malformed UTF-8 or the replacement
      // character.
      if (node === NOT_FOUND) path.repair()
      if (subtrees !== undefined && !may(subtrees, path.text)) continue
      const event = missed?.(tree, node, since)
      if (event !== undefined) {
        if (node === NOT_FOUND || connection.mayRead(tree.acl(node)))
          catchUp(connection, event, path)
      } else if (add(database, connection, path, wanted, mode, true) !== ErrorCode.ok) {
        // The watch was refused. Clients ignore errors from setWatches, so this client would wait
        // for events that never come. Disconnect it, so that it tries another member.
        connection.refuse('this member cannot restore all of its watches', 'memory')
      }
    }
  }
  return ErrorCode.ok
}

/** Skips a list of paths. Returns false if the list or one of its paths is null. */
function skipPaths(reader: Reader): boolean {
  const count = reader.int()
  for (let i = 0; i < count; i++) if (reader.range() < 0) return false
  return count >= 0
}

/**
 * The zxid that is put into the notification of an event that the client missed while it was
 * disconnected.
 */
const CATCH_UP = -1n
const frame = new Writer()

function catchUp(connection: Connection, type: EventType, path: EncodedPath): void {
  frame.clear()
  writeNotification(frame, type, path, CATCH_UP)
  connection.catchUp(frame.bytes, frame.length)
}
