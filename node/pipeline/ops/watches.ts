/**
 * addWatch (106), checkWatches (17), removeWatches (18): client.md "Rules of each operation".
 * setWatches (101) and setWatches2 (105): client.md "Watches after a reconnect".
 */

import { ErrorCode } from '../../../lib/wire/errors.ts'
import { AddWatchMode, EventType, WatcherType } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { mayRead, mayStat } from '../../auth/subtrees.ts'
import { Field } from '../../tree/columns.ts'
import { NOT_FOUND } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import { WatchMode } from '../../tree/watch-table.ts'
import { writeNotification } from '../../tree/watches.ts'
import type { Connection, WantedWatch } from '../connection.ts'
import type { Read } from './operation.ts'

export const addWatch: Read = (database, connection, reader, out) => {
  const path = reader.text()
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
  path: string,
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

/** Watcher type -> its modes in the data table and in the child table. */
const MODES = new Map<number, { readonly data: number; readonly child: number }>([
  [WatcherType.children, { data: 0, child: WatchMode.standard }],
  [WatcherType.data, { data: WatchMode.standard, child: 0 }],
  [WatcherType.any, { data: ALL, child: ALL }],
  [WatcherType.persistent, { data: WatchMode.persistent, child: WatchMode.persistent }],
  [WatcherType.persistentRecursive, { data: WatchMode.recursive, child: 0 }],
])

export const checkWatches: Read = (database, connection, reader) => {
  return checkOrRemove(database, connection, reader, false)
}

export const removeWatches: Read = (database, connection, reader) => {
  return checkOrRemove(database, connection, reader, true)
}

function checkOrRemove(
  database: Database,
  connection: Connection,
  reader: Reader,
  remove: boolean,
): ErrorCode {
  const path = reader.text()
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

export const setWatches: Read = (database, connection, reader) => {
  return rearm(database, connection, reader, false)
}

export const setWatches2: Read = (database, connection, reader) => {
  return rearm(database, connection, reader, true)
}

/** Reads the whole request before it changes anything: a truncated request has no effect. */
function rearm(
  database: Database,
  connection: Connection,
  reader: Reader,
  withPersistent: boolean,
): ErrorCode {
  const since = reader.long()
  const { subtrees } = connection
  const readPaths = (may: typeof mayRead): readonly string[] | null => {
    const all = reader.strings()
    return subtrees === undefined || all === null ? all : all.filter(path => may(subtrees, path))
  }
  const data = readPaths(mayStat)
  const exist = readPaths(mayStat)
  const child = readPaths(mayRead)
  const persistent = withPersistent ? readPaths(mayRead) : []
  const recursive = withPersistent ? readPaths(mayRead) : []
  if (data === null || exist === null || child === null) return ErrorCode.marshallingError
  if (persistent === null || recursive === null) return ErrorCode.marshallingError
  const { tree } = database
  // Clients ignore errors of setWatches. Without its connection, this one tries another member.
  const restore = (path: string, wanted: WantedWatch, mode: number): void => {
    if (!connection.isOpen || add(database, connection, path, wanted, mode, true) === ErrorCode.ok)
      return
    connection.refuse('this member cannot restore all of its watches')
  }
  for (const path of data) {
    const node = tree.find(path)
    if (node === NOT_FOUND) deliverEvent(connection, EventType.nodeDeleted, path)
    else if (tree.long(node, Field.mzxid) > since) {
      tellReader(database, connection, EventType.nodeDataChanged, path, node)
    } else restore(path, 'data', WatchMode.standard)
  }
  for (const path of exist) {
    const node = tree.find(path)
    if (node === NOT_FOUND) restore(path, 'data', WatchMode.standard)
    else tellReader(database, connection, EventType.nodeCreated, path, node)
  }
  for (const path of child) {
    const node = tree.find(path)
    if (node === NOT_FOUND) deliverEvent(connection, EventType.nodeDeleted, path)
    else if (tree.long(node, Field.pzxid) > since) {
      tellReader(database, connection, EventType.nodeChildrenChanged, path, node)
    } else restore(path, 'child', WatchMode.standard)
  }
  for (const path of persistent) restore(path, 'both', WatchMode.persistent)
  for (const path of recursive) restore(path, 'data', WatchMode.recursive)
  return ErrorCode.ok
}

/** Catch-up events carry zxid -1. */
const CATCH_UP = -1n

function deliverEvent(connection: Connection, type: EventType, path: string): void {
  const frame = new Writer(64 + path.length * 3)
  writeNotification(frame, type, path, CATCH_UP)
  connection.notify(frame.bytes, frame.length)
}

function tellReader(
  database: Database,
  connection: Connection,
  type: EventType,
  path: string,
  node: number,
): void {
  if (connection.mayRead(database.tree.acl(node))) deliverEvent(connection, type, path)
}
