/** The state that must be equal on all members once no request is in flight. */
import assert from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { Client, ok } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { dumpTree } from '../storage/disk.ts'
import type { Ensemble, Member } from './ensemble.ts'

/** Members log the digest of every 128th transaction, so this many writes produce another one. */
const DIGEST_INTERVAL = 128

/**
 * Waits until all members have applied the leader's transactions, then compares every znode, every
 * Stat and the digest of the tree. `members` defaults to the running ones.
 */
export async function assertSameState(
  ensemble: Ensemble,
  members: readonly Member[] = ensemble.running,
): Promise<void> {
  const [first] = members
  const { isSameConfig } = ensemble
  assert.ok(first !== undefined && members.length > 1, 'there are members to compare')
  const since = await writeUntilDigest(first)
  const take = async (): Promise<readonly (readonly string[])[]> => {
    for (const member of members) await syncWith(member)
    return Promise.all(members.map(async member => picture(member, isSameConfig)))
  }
  let pictures = await take()
  // An ephemeral may expire while the trees are read, so a difference counts only if it lasts.
  if (pictures.some(each => !isDeepStrictEqual(each, pictures[0]))) pictures = await take()
  assert.ok((pictures[0]?.length ?? 0) > 3, 'the tree is not empty')
  members.forEach((member, i) => {
    assert.deepEqual(pictures[i], pictures[0], `trees of members ${member.id} and ${first.id}`)
  })
  await assertSameDigests(members, since)
}

/**
 * A remedy has worked only if the running members can write, start again and read everything. The
 * write changes the root's value, so that tests can still compare the names of znodes.
 */
export async function assertCured(ensemble: Ensemble): Promise<void> {
  const members = ensemble.running
  const leader = await ensemble.awaitServing()
  const client = await leader.connect()
  ok(await client.setData('/', `cured at ${Date.now()}`))
  await client.close()
  const written = await persistentValues(leader)
  assert.match(written[0] ?? '', /^\/ [0-9a-f]+$/, 'the root has its new value')
  await ensemble.killAll()
  for (const { server } of members) await server.launch()
  await ensemble.awaitServing(members)
  for (const member of members) {
    assert.deepEqual(await persistentValues(member), written, `the tree of member ${member.id}`)
  }
}

/** Leaves out ephemerals and Stats, which change when a session expires during a restart. */
async function persistentValues(member: Member): Promise<readonly string[]> {
  await syncWith(member)
  const lines = await picture(member, false)
  return lines
    .filter(line => line.includes('"ephemeralOwner":"0"'))
    .map(line => line.replace(/ \{.*/, ''))
}

/** Returns the zxid before the writes. */
async function writeUntilDigest(member: Member): Promise<bigint> {
  const client = await Client.connect(member.port)
  const path = '/digest'
  const { zxid } = await client.create(path)
  const writes = Array.from({ length: DIGEST_INTERVAL }, () => client.setData(path, 'x'))
  for (const answer of await Promise.all(writes)) ok(answer)
  await client.close()
  return zxid
}

/** Later reads through `member` return every write that was acknowledged before. */
export async function syncWith(member: Member): Promise<void> {
  const client = await Client.connect(member.port)
  ok(await client.sync('/'))
  await client.close()
}

/**
 * The tree as text. The Stat of the configuration is left out, because every member writes it on
 * its own. So is its text if members know each other by different addresses.
 */
export async function picture(member: Member, isSameConfig: boolean): Promise<readonly string[]> {
  const lines = await dumpTree(member.port)
  return lines.map(line => {
    if (!line.startsWith('/zookeeper/config ')) return line
    return isSameConfig ? line.replace(/ \{.*/, '') : '/zookeeper/config'
  })
}

/** Compares digests after `since`. Earlier ones may differ, because fuzzy snapshots run ahead. */
async function assertSameDigests(members: readonly Member[], since: bigint): Promise<void> {
  const logs = await Promise.all(members.map(async member => digests(member)))
  const common = [...(logs[0]?.keys() ?? [])]
    .filter(zxid => BigInt(`0x${zxid}`) > since)
    .filter(zxid => logs.every(log => log.has(zxid)))
  assert.ok(common.length > 0, 'members have digests of common transactions')
  for (const zxid of common) {
    const values = logs.map(log => log.get(zxid))
    assert.deepEqual(
      values,
      values.map(() => values[0]),
      `digests of the tree at 0x${zxid}`,
    )
  }
}

/** Digests by zxid, from the answer to the four-letter word `hash`. */
async function digests(member: Member): Promise<ReadonlyMap<string, string>> {
  const text = await fourLetter(member.port, 'hash')
  return new Map(
    text
      .split('\n')
      .map(line => line.split(': '))
      .filter(parts => parts.length === 2)
      .map(([zxid = '', digest = '']) => [zxid, digest]),
  )
}
