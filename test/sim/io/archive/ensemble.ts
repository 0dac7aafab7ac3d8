/** An ensemble as its archiver sees it: a model of the leader's quorum port, with a real tree. */
import { EventEmitter } from 'node:events'
import { epochOf, makeZxid, sessionId, type Zxid } from '../../../../lib/wire/ids.ts'
import { OpCode } from '../../../../lib/wire/opcodes.ts'
import { Reader } from '../../../../lib/wire/reader.ts'
import { createRecord } from '../../../../lib/wire/records/create.ts'
import {
  encodeAncestry,
  encodeLeaderInfo,
  encodeQuorumPacket,
  PacketType,
  ProtocolFeature,
} from '../../../../lib/wire/records/quorum.ts'
import { DIGEST_VERSION, type TxnBody, writeTxn } from '../../../../lib/wire/records/txn.ts'
import { Writer } from '../../../../lib/wire/writer.ts'
import { SNAPSHOT_SIGNATURE } from '../../../../node/io/links/quorum-receiver.ts'
import { TreeWriter } from '../../../../node/storage/snapshots/tree-stream.ts'
import type { Database } from '../../../../node/tree/database.ts'
import type { World } from '../../event-scheduler.ts'
import { after, every, type Host, trueMs } from './runtime.ts'

/** The part of a socket that a link uses. */
export class Connection extends EventEmitter {
  destroyed = false
  readonly #host: Host
  readonly #ensemble: SimEnsemble

  constructor(host: Host, ensemble: SimEnsemble) {
    super()
    this.#host = host
    this.#ensemble = ensemble
  }

  write(bytes: Uint8Array): void {
    after(1, () => this.#ensemble.receive(this, new Reader(bytes)))
  }

  deliver(bytes: Uint8Array): void {
    if (this.#host.isDead) this.destroyed = true
    after(1, () => this.destroyed || this.emit('data', bytes), this.#host)
  }

  setTimeout(): void {}

  destroy(): void {
    if (!this.destroyed) after(1, () => this.emit('close'), this.#host)
    this.destroyed = true
  }
}

/** The tree after one transaction. */
export interface Moment {
  readonly zxid: Zxid
  readonly timeMs: number
  readonly digest: bigint
  readonly entry: Uint8Array | null
}

/** An archiver that has missed more transactions gets the whole tree. */
const REMEMBERED = 20
const CHILDREN = 30
const OPEN = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]

export class SimEnsemble {
  readonly database: Database
  readonly moments: Moment[]
  /** Ensembles that may continue each other's archive have the same. */
  readonly line: string
  isIdle = false
  isStopped = false
  readonly #world: World
  /** Undefined: it is Apache's. */
  readonly #id: bigint | undefined
  /** True: the connection is up to date. */
  readonly #connections = new Map<Connection, boolean>()
  #epoch: number
  #counter = 0

  constructor(world: World, line: string, database: Database, id: bigint | undefined) {
    this.#world = world
    this.line = line
    this.database = database
    this.#id = id
    this.#epoch = epochOf(database.lastZxid) + 1
    this.moments = [
      { zxid: database.lastZxid, timeMs: 0, digest: database.tree.digest, entry: null },
    ]
    const alarm = every(2000, () => {
      if (this.isStopped) alarm.cancel()
      else if (!this.isIdle && world.random.chance(20)) this.write()
      else this.#broadcast(PacketType.ping, null)
    })
  }

  /** Starts on a copy of the disks, which hold this earlier tree and the same identity. */
  fromDisks(line: string, database: Database): SimEnsemble {
    const copy = new SimEnsemble(this.#world, line, database, this.#id)
    copy.moments.unshift(...this.moments.filter(({ zxid }) => zxid <= database.lastZxid))
    copy.moments.pop()
    return copy
  }

  write(body: TxnBody = this.#change()): void {
    const { database } = this
    const zxid = makeZxid(this.#epoch, ++this.#counter)
    const txn = { clientId: sessionId(1n), cxid: 0, zxid, timeMs: trueMs(), body }
    database.apply({ ...txn, digest: null })
    const { digest } = database.tree
    const treeDigest = BigInt.asIntN(64, digest)
    const writer = new Writer()
    writeTxn(writer, { ...txn, digest: { version: DIGEST_VERSION, treeDigest } })
    const entry = writer.copy()
    this.moments.push({ zxid, timeMs: txn.timeMs, digest, entry })
    this.#broadcast(PacketType.inform, entry)
  }

  deleteAll(): void {
    for (const path of [...Array.from({ length: CHILDREN }, (_, i) => `/app/${i}`), '/app']) {
      if (this.database.tree.find(path) >= 0) this.write({ type: OpCode.delete, path })
    }
  }

  /** All ensembles use the same paths, as copies of one application do. */
  #change(): TxnBody {
    const { tree } = this.database
    const path = tree.find('/app') < 0 ? '/app' : `/app/${this.#world.random.int(CHILDREN)}`
    if (tree.find(path) >= 0) return { type: OpCode.delete, path }
    const rest = { acl: OPEN, ephemeral: false, parentCVersion: -1, ttlMs: 0 }
    return createRecord({ type: OpCode.create, path, data: null, ...rest })
  }

  elect(): void {
    for (const connection of this.#connections.keys()) connection.destroy()
    this.#connections.clear()
    this.#epoch++
    this.#counter = 0
  }

  stop(): void {
    this.isStopped = true
    this.elect()
  }

  receive(connection: Connection, packet: Reader): void {
    const [type, zxid] = [packet.int(), packet.long() as Zxid]
    if (this.isStopped || connection.destroyed) connection.destroy()
    else if (type === PacketType.ackEpoch) this.#synchronise(connection, zxid)
    else if (type === PacketType.observerInfo) {
      const info = encodeLeaderInfo(this.#id === undefined ? 0 : ProtocolFeature.ancestry)
      this.#connections.set(connection, false)
      send(connection, PacketType.leaderInfo, makeZxid(this.#epoch, 0), info)
    }
  }

  #synchronise(to: Connection, known: Zxid): void {
    const { lastZxid } = this.database
    const recent = this.moments.slice(-REMEMBERED)
    const at = recent.findIndex(({ zxid }) => zxid === known)
    if (this.#id !== undefined) {
      send(to, PacketType.ancestry, known, encodeAncestry({ ensembleId: this.#id, checksum: 0 }))
    }
    if (known > lastZxid) return send(to, PacketType.trunc, lastZxid, null)
    send(to, at < 0 ? PacketType.snap : PacketType.diff, lastZxid, null)
    if (at < 0) {
      const tree = new TreeWriter(this.database)
      for (let chunk = tree.next(); chunk !== null; chunk = tree.next()) to.deliver(chunk.slice())
      tree.close()
      to.deliver(new Writer().string(SNAPSHOT_SIGNATURE).copy())
    } else
      for (const { zxid, entry } of recent.slice(at + 1)) send(to, PacketType.inform, zxid, entry)
    send(to, PacketType.newLeader, makeZxid(this.#epoch, 0), null)
    send(to, PacketType.upToDate, lastZxid, null)
    this.#connections.set(to, true)
  }

  #broadcast(type: PacketType, data: Uint8Array | null): void {
    for (const [connection, isUpToDate] of this.#connections) {
      if (connection.destroyed) this.#connections.delete(connection)
      else if (isUpToDate) send(connection, type, this.database.lastZxid, data)
    }
  }
}

function send(to: Connection, type: PacketType, zxid: Zxid, data: Uint8Array | null): void {
  to.deliver(encodeQuorumPacket({ type, zxid, data, authinfo: null }))
}
