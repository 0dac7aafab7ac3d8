/**
 * Each snapshot, with the log after it, gives exactly the tree and the sessions of the member that
 * wrote it. A restart would show a difference only if it happened to load that snapshot.
 */
import { isSameBytes } from '../../../lib/base/bytes.ts'
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { Reader, UNLIMITED_FIELD_BYTES } from '../../../lib/wire/reader.ts'
import { readTxn } from '../../../lib/wire/records/txn.ts'
import { zxidOfName } from '../../../node/storage/file-names.ts'
import { SnapshotParser } from '../../../node/storage/snapshots/snapshot-format.ts'
import { databaseTarget } from '../../../node/storage/snapshots/tree-stream.ts'
import { type DataTree, NOT_FOUND, ROOT } from '../../../node/tree/data-tree.ts'
import { Database } from '../../../node/tree/database.ts'
import { Field } from '../../../node/tree/memory/columns.ts'
import { entriesIn, isLogged } from '../machine/durable-history.ts'
import { listOf } from '../machine/files.ts'
import { type Machine, VERSION_DIR } from '../machine/machine.ts'
import type { File } from '../machine/volume.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class Snapshots implements Property {
  readonly name = 'a snapshot and its log give the live tree'
  checks = 0
  readonly #checked = new WeakSet<File>()
  /** `Volume.nameChanges` at the last time that all snapshots of a member had been checked. */
  readonly #doneAt = new Map<Machine, number>()

  afterEvent(machines: readonly Machine[]): void {
    for (const machine of machines) {
      const { nameChanges } = machine.volume
      if (this.#doneAt.get(machine) === nameChanges) continue
      const live = machine.serving?.pipeline.database
      if (live === undefined) continue
      if (this.#checkNew(machine, live)) this.#doneAt.set(machine, nameChanges)
    }
  }

  /** Returns false if the log has yet to catch up with the tree. */
  #checkNew(machine: Machine, live: Database): boolean {
    const { disk, hasRot, id, isHarmed, volume } = machine
    const isSound = !hasRot && !isHarmed && disk?.isTamperedWith === false
    for (const path of listOf(volume, 'snapshot')) {
      const file = volume.find(path)
      if (!isSound) this.#checked.add(file)
      if (this.#checked.has(file)) continue
      const from = zxid(zxidOfName(path.slice(VERSION_DIR.length + 1)) ?? 0n)
      const logs = listOf(volume, 'log').map(each => volume.find(each))
      if (from !== live.lastZxid && !logs.some(log => isLogged(log, live.lastZxid))) return false
      this.#checked.add(file)
      this.checks++
      const problem = judge(file, from, logs, live)
      if (problem === undefined) continue
      throw new Violation(this.name, `${path} of member ${id} at ${hex(live.lastZxid)}: ${problem}`)
    }
    return true
  }
}

function judge(file: File, from: Zxid, logs: readonly File[], live: Database): string | undefined {
  const loaded = new Database(live.tree.options)
  const parser = new SnapshotParser(databaseTarget(loaded))
  parser.push(file.content)
  parser.finish()
  loaded.lastZxid = from
  const reader = new Reader(undefined, UNLIMITED_FIELD_BYTES)
  for (const log of logs) {
    for (const entry of entriesIn(log, loaded.lastZxid, live.lastZxid)) {
      reader.resetToPart(entry)
      loaded.apply(readTxn(reader))
    }
  }
  // A learner that gets a fuzzy tree from its leader has no way to make up for this.
  const isNamed = loaded.unnamedDeletions === 0
  return (
    differentZnode(loaded.tree, live.tree) ??
    differentSessions(loaded, live) ??
    (isNamed ? undefined : 'a closeSession deletes znodes without naming them') ??
    (loaded.tree.acls.takeMissedList() ? 'an ACL is not listed, which stops Apache' : undefined)
  )
}

function differentSessions({ sessions }: Database, live: Database): string | undefined {
  const isSame =
    sessions.size === live.sessions.size &&
    [...sessions].every(([id, timeoutMs]) => live.sessions.get(id) === timeoutMs)
  return isSame ? undefined : 'the sessions differ'
}

function differentZnode(loaded: DataTree, live: DataTree): string | undefined {
  for (let id = ROOT; id !== -1; id = live.nextInScan(id)) {
    const path = live.path(id)
    const other = loaded.find(path)
    if (other === NOT_FOUND) return `${path} is missing`
    // A member rewrites this znode from its configuration, without a transaction.
    if (path === '/zookeeper/config') continue
    const [value, wanted] = [loaded.data(other), live.data(id)]
    if (value === null || wanted === null ? value !== wanted : !isSameBytes(value, wanted)) {
      return `${path} has another value`
    }
    for (let field: number = Field.czxid; field <= Field.owner + 1; field++) {
      if (loaded.columns.get(other, field) === live.columns.get(id, field)) continue
      return `${path} has the Stat ${show(loaded.stat(other))} instead of ${show(live.stat(id))}`
    }
    if (loaded.hasOpenAcl(other) && live.hasOpenAcl(id)) continue
    if (show(loaded.acl(other)) !== show(live.acl(id))) return `${path} has another ACL`
  }
  return loaded.nodeCount === live.nodeCount ? undefined : 'deleted znodes have returned'
}

function show(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    typeof each === 'bigint' ? each.toString(16) : each,
  )
}
