/**
 * A client for machines.ts, which runs in a container. It writes with one session until it is
 * stopped, and then fails unless every member has that session and every acknowledged write.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, ZkError } from '../../client/io/index.ts'

const MEMBERS = ['zk1:2181', 'zk2:2181', 'zk3:2181']
const PAUSE_MS = 100
const LIMIT_MS = 900_000

let endMs = LIMIT_MS
process.on('SIGTERM', () => (endMs = 0))
const zk = await connect(MEMBERS.join(), { sessionTimeoutMs: 40_000 })
await zk.create('/writes')
await zk.create('/writes/session', '', { mode: 'ephemeral' })
const acknowledged = ['session']
for (let i = 0; performance.now() < endMs; i++) {
  try {
    await zk.create(`/writes/${i}`)
    acknowledged.push(String(i))
    process.stdout.write(`${acknowledged.length}\n`)
  } catch (error) {
    if (!(error instanceof ZkError) || error.code !== 'connectionLoss') throw error
  }
  await sleep(PAUSE_MS)
}
for (const member of MEMBERS) {
  const reader = await connect(member)
  await reader.sync('/writes')
  const stored = new Set((await reader.getChildren('/writes')).children)
  assert.deepEqual(
    acknowledged.filter(name => !stored.has(name)),
    [],
    `lost on ${member}`,
  )
  await reader.close()
}
await zk.close()
