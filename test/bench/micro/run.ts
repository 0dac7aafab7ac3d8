/**
 * CPU time of hot functions in nanoseconds, as the median of seven runs: `node test/bench/micro/run.ts
 * [NAME…]`.
 */

import { adler32 } from '../../../lib/base/adler32.ts'
import { pooledCopyOf } from '../../../lib/wire/byte-pool.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { pathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { setDataRecord } from '../../../lib/wire/records/set-data.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { decodeUtf8, utf8Bytes } from '../../../lib/wire/utf8.ts'
import { dataViewOf } from '../../../lib/wire/views.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { PendingChanges } from '../../../node/pipeline/writes/pending-changes.ts'
import { DataTree } from '../../../node/tree/data-tree.ts'
import { CRC_START, crcUpdate } from '../../../node/tree/digests/crc.ts'
import { nodeDigest } from '../../../node/tree/digests/digest.ts'
import { hashBytes } from '../../../node/tree/memory/path-index.ts'
import { writeNodeData, writeNodeStat } from '../../../node/tree/replies/replies.ts'
import { median } from '../statistics.ts'
import { requestsTo } from './member.ts'

const RUNS = 7
const RUN_US = 60_000
const NODES = 65_536

const path = utf8Bytes('/app/services/node00')
const pathView = dataViewOf(path)
const value = new Uint8Array(100).fill(0x78)
const entry = new Uint8Array(250).fill(0x79)
const entryView = new DataView(entry.buffer)
const out = new Writer(1 << 16)
const tree = new DataTree({
  extendedTypes: true,
  emulate353: false,
  digestEnabled: true,
  hashSeed: 1,
})
const paths = Array.from({ length: NODES }, (_, i) => `/node-${String(i).padStart(12, '0')}`)
const allPaths = dataViewOf(utf8Bytes(paths.join('')))
const PATH_BYTES = paths[0]!.length
const ids = paths.map(text => tree.create(0, pathAndData(text, value), OPEN_ACL, 0, 0))
const changes = new PendingChanges(tree)
const requests = requestsTo(value)
const written = setDataRecord(OpCode.setData, paths[0]!, value, 1)

let counter = 0
let pendingZxid = 1n

/** The result of each call is used, so that the compiler cannot remove the call. */
const CASES: Readonly<Record<string, () => unknown>> = {
  'decode a path of 20 bytes': () => decodeUtf8(path, 0, path.length),
  'hash a path of 20 bytes': () => hashBytes(pathView, 0, path.length, counter++),
  'find one of 65,536 znodes by bytes': () => {
    counter = Math.imul(counter, 5) + 1
    return tree.findBytes(allPaths, (counter & (NODES - 1)) * PATH_BYTES, PATH_BYTES)
  },
  'write value and Stat of a znode': () => {
    out.clear()
    const id = ids[counter++ & (NODES - 1)]!
    writeNodeData(tree, out, id)
    writeNodeStat(tree, out, id)
    return out.length
  },
  'digest of a znode of 100 bytes': () => nodeDigest(tree, ids[counter++ & (NODES - 1)]!),
  'CRC-32 of 250 bytes': () => crcUpdate(CRC_START, entryView, 0, entry.length),
  'Adler-32 of 250 bytes': () => adler32(1, entry, 0, entry.length, entryView),
  'copy 100 bytes from a chunk': () => pooledCopyOf(entry, 10, 110),
  'write a setData transaction': () => {
    out.clear()
    writeTxn(out, {
      clientId: sessionId(7n),
      cxid: 1,
      zxid: zxid(0x100000001n),
      timeMs: 1_700_000_000_000,
      body: written,
      digest: { version: 2, treeDigest: 1n },
    })
    return out.length
  },
  'propose and undo a setData': () => {
    changes.begin(zxid(pendingZxid++), 1_700_000_000_000)
    const { view, pathStart, pathLength } = written.znode
    const node = changes.lookupBytes(view, pathStart, pathLength)
    if (node !== undefined) changes.setData(node, written)
    changes.undo()
    return changes.digest
  },
  'setData, from frame to reply': requests.setData,
  'getData, from frame to reply': requests.getData,
}

function nanoseconds(work: () => unknown): number {
  let sink: unknown
  for (let i = 0; i < 20_000; i++) sink = work()
  const runs: number[] = []
  for (let run = 0; run < RUNS; run++) {
    let calls = 0
    let tookUs = 0
    const before = process.cpuUsage()
    while (tookUs < RUN_US) {
      for (let i = 0; i < 1000; i++) sink = work()
      calls += 1000
      const { user, system } = process.cpuUsage(before)
      tookUs = user + system
    }
    runs.push((tookUs * 1000) / calls)
  }
  if (sink === undefined)
    throw new Error('a case must return a value, or the compiler may remove it')
  return median(runs)
}

const wanted = process.argv.slice(2)
for (const [name, work] of Object.entries(CASES)) {
  if (wanted.length > 0 && !wanted.some(word => name.includes(word))) continue
  process.stdout.write(`${nanoseconds(work).toFixed(0).padStart(7)} ns  ${name}\n`)
}
