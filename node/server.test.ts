import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { isCollected } from '../lib/base/io/testing/garbage.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import { zxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { parseZooCfg } from './config/zoo-cfg.ts'
import { openServer } from './io/testing/server.ts'
import { TestClient } from './pipeline/testing/client.ts'
import { NO_LOG, type TestMember, testConfig } from './pipeline/testing/member.ts'
import type { Server } from './server.ts'
import { MemoryDisk } from './storage/memory-disk.ts'
import { newDatabase } from './storage/testing/fixtures.ts'
import type { Database } from './tree/database.ts'
import { Field } from './tree/memory/columns.ts'

/** Returns a member over a new database, and the one with which it started. */
async function replaced(): Promise<{
  readonly server: Server
  readonly before: WeakRef<Database>
}> {
  const server = await openServer(testConfig())
  const before = new WeakRef(server.pipeline.database)
  const database = newDatabase()
  database.lastZxid = zxid(1n)
  server.pipeline.startOver(database)
  return { server, before }
}

test('the tree of the start does not stay in memory when another one replaces it', async () => {
  const { server, before } = await replaced()
  assert.ok(await isCollected(before))
  assert.equal(server.pipeline.database.lastZxid, 1n)
})

test('the only voter keeps serving reads when other programs fill its disk', async () => {
  const text = `dataDir=/data
initLimit=5
syncLimit=5
standaloneEnabled=false
server.1=127.0.0.1:1:2;3`
  const systemProperties = new Map([['zookeeper.preAllocSize', '64']])
  const readFile = (path: string) => (path.endsWith('myid') ? '1' : undefined)
  const config = parseZooCfg({ text, path: undefined, systemProperties, readFile })
  const disk = new MemoryDisk()
  disk.capacityBytes = 32 << 20
  const server = await openServer(config, { disk })
  await server.serve()
  const until = async (isDone: () => boolean): Promise<void> => {
    for (let turns = 0; !isDone() && turns < 10_000; turns++) await setImmediate()
  }
  await until(() => server.pipeline.isServing && disk.paths.some(path => path.endsWith('ballast')))
  await disk.writeFile('/other', new Uint8Array((await disk.space('/')).freeBytes), { sync: false })
  const { pipeline } = server
  const member = { pipeline, database: pipeline.database, durableZxid: zxid(2n ** 40n) }
  const client = new TestClient(member as unknown as TestMember, '127.0.0.1', 1, false)
  try {
    client.attach({ timeOut: 10_000 })
    await until(() => client.session !== undefined || client.isEnded)
    client.read(OpCode.exists, '/')
    assert.deepEqual(
      [pipeline.role, client.isOpen, client.last.err],
      ['leader', true, ErrorCode.ok],
    )
  } finally {
    await disk.remove('/other')
    await server.stop()
  }
})

for (const isLost of [true, false]) {
  test(`a start ${isLost ? 'names and stores lost' : 'says nothing of intact'} ACLs`, async t => {
    const disk = new MemoryDisk()
    const earlier = await openServer(testConfig(), { disk })
    const { tree } = earlier.pipeline.database
    if (isLost) tree.columns.set(tree.find('/zookeeper/quota'), Field.aclId, 99)
    await earlier.snapshots.take()
    await earlier.stop()
    const warnings: unknown[] = []
    const warn = (_event: string, facts?: object) => void warnings.push(...Object.values(facts!))
    const server = await openServer(testConfig(), { disk, log: { ...NO_LOG, warn } })
    t.after(() => server.stop())
    await server.serve()
    assert.equal(warnings.includes('1 znode (/zookeeper/quota)'), isLost)
    assert.equal(server.snapshots.isWriting, isLost)
  })
}
