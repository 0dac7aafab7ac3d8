/** Replays over the snapshots of Apache and of earlier releases, which are fuzzier than ours. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL, READ_ONLY_ACL } from '../../../lib/wire/records/data.ts'
import { setDataRecord } from '../../../lib/wire/records/set-data.ts'
import type { Txn, TxnBody } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { writeAclEntry } from '../../tree/acl-table.ts'
import { NOT_FOUND, ROOT } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import { DigestCheck } from '../../tree/digests/digest-check.ts'
import { Field } from '../../tree/memory/columns.ts'
import { writeSnapshotNode } from '../../tree/snapshot-node.ts'
import { newDatabase, RecordingLog, txnOf } from '../testing/fixtures.ts'
import { databaseTarget, TreeParser } from './tree-stream.ts'

/** Two sessions that fight over so few paths that most znodes end and return during a snapshot. */
class History {
  readonly live = newDatabase()
  readonly log: Txn[] = []
  readonly #random: TestRandom
  readonly #namesPaths: boolean
  readonly #sessions = [1n, 2n]

  constructor(random: TestRandom, namesPaths: boolean) {
    this.#random = random
    this.#namesPaths = namesPaths
  }

  write(count: number): void {
    for (let i = 0; i < count; i++) {
      const client = this.#random.int(2)
      const clientId = sessionId(this.#sessions[client]!)
      const body = this.#draw(clientId)
      if (body === undefined) continue
      if (body.type === OpCode.closeSession) this.#sessions[client]! += 2n
      const id = zxid(this.live.lastZxid + 1n)
      this.live.apply({ ...txnOf(id, body), clientId })
      this.log.push({ ...txnOf(id, body, this.live.tree.digest), clientId })
    }
  }

  #draw(session: bigint): TxnBody | undefined {
    const [random, { tree }] = [this.#random, this.live]
    if (random.oneIn(6)) {
      const paths = [...tree.ephemerals.of(session)].map(id => tree.path(id))
      return { type: OpCode.closeSession, paths: this.#namesPaths ? paths : null }
    }
    const above = random.pick(['', '', '/a', '/b', '/a/a'])
    const path = `${above}/${random.pick(['a', 'b'])}`
    const [parent, node] = [tree.find(above), tree.find(path)]
    const [data, acl] = [random.bytes(3), random.pick([OPEN_ACL, READ_ONLY_ACL])]
    if (node === NOT_FOUND) {
      if (parent === NOT_FOUND || tree.owner(parent) !== 0n) return undefined
      const parentCVersion = tree.columns.get(parent, Field.cversion) + 1
      const ephemeral = random.oneIn(2)
      const type = OpCode.create
      return createRecord({ type, path, data, acl, ephemeral, parentCVersion, ttlMs: 0 })
    }
    const { aversion, numChildren, version } = tree.stat(node)
    if (random.oneIn(3) && numChildren === 0) return { type: OpCode.delete, path }
    if (random.oneIn(2)) return { type: OpCode.setAcl, path, acl, version: aversion + 1 }
    return setDataRecord(OpCode.setData, path, data, version + 1)
  }
}

/** As Apache does, it notes the names of a znode's children, and looks each of them up later. */
function loadedSnapshotOf({ lastZxid, tree }: Database, meanwhile: () => void): Database {
  const out = new Writer().int(0).vector(tree.acls.listing().entries, writeAclEntry)
  const waiting = ['']
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    meanwhile()
    const id = tree.find(path)
    if (id === NOT_FOUND) continue
    writeSnapshotNode(tree, out, id)
    for (const name of tree.childNames(id)) waiting.push(`${path}/${name}`)
  }
  const loaded = newDatabase()
  new TreeParser(databaseTarget(loaded)).push(out.string('/').copy())
  loaded.lastZxid = lastZxid
  return loaded
}

function pictureOf({ tree }: Database, hasPzxid: boolean): unknown {
  const znodes = new Map<string, unknown>()
  for (let id = ROOT; id !== -1; id = tree.nextInScan(id)) {
    const stat = { ...tree.stat(id), ...(hasPzxid ? {} : { pzxid: 0n }) }
    znodes.set(tree.path(id), [tree.data(id), tree.acl(id), stat])
  }
  return znodes
}

for (const [namesPaths, outcome, expected] of [
  [true, 'the live tree', ['right']],
  [false, 'all but some pzxids, and no false alarm', ['right', 'unknown']],
] as const) {
  test(`a log ${namesPaths ? 'with' : 'without'} the paths of closed sessions gives ${outcome}`, () => {
    const verdicts = new Set<string>()
    fc.assert(
      fc.property(fc.integer(), seed => {
        const random = new TestRandom(seed)
        const history = new History(random, namesPaths)
        const { live, log } = history
        history.write(30)
        const loaded = loadedSnapshotOf(live, () => history.write(random.int(random.pick([2, 12]))))
        const point = { zxid: live.lastZxid, treeDigest: live.tree.digest }
        history.write(random.int(3))
        const check = new DigestCheck(loaded, point, new RecordingLog())
        for (const txn of log.slice(Number(loaded.lastZxid))) {
          loaded.apply(txn)
          check.after(txn)
        }
        check.end()
        assert.deepEqual(pictureOf(loaded, namesPaths), pictureOf(live, namesPaths))
        verdicts.add(check.verdict)
      }),
      { numRuns: 400, endOnFailure: true },
    )
    assert.deepEqual([...verdicts].sort(), expected)
  })
}
