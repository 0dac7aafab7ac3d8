/** Sessions end and ACLs change while a snapshot is being written, and both servers replay that. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { acl, Client, ok } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { dumpTree, files, over, type Picture } from './disk.ts'

const EPHEMERAL = { flags: CreateMode.ephemeral }
const CASES = [
  { name: 'the paths almost fill jute.maxbuffer', isListed: true, nameLength: 198 },
  { name: 'the paths exceed jute.maxbuffer', isListed: true, nameLength: 199 },
  { name: 'closeSessionTxn.enabled=false', isListed: false, nameLength: 100 },
]
/** Compressing this many megabytes takes much longer than the writes that must fall into it. */
const BALLAST_COUNT = 30
const SNAPSHOTS = {
  snapCount: 10_400,
  'snapshot.logSizeFactor': 0,
  'snapshot.compression.method': 'gz',
}

function locksOf(nameLength: number): string[] {
  return Array.from({ length: 4999 }, (_, i) => `/locks/${String(i).padStart(nameLength, '0')}`)
}

function aclFor(user: string) {
  return [acl(31, 'world', 'anyone'), acl(1, 'digest', `${user}:hash`)]
}

/** A snapshot writes newer siblings first: `/early`, its ballast, and only then all the rest. */
async function fill(owner: Client, locks: readonly string[]): Promise<void> {
  for (const path of ['/locks', '/guarded', '/early']) ok(await owner.create(path))
  const created = [...locks, '/early/lock'].map(path => owner.create(path, EPHEMERAL))
  for (const answer of await Promise.all(created)) ok(answer)
  for (let i = 0; i < BALLAST_COUNT; i++) {
    ok(await owner.create(`/early/ballast${i}`, { data: randomBytes(1_000_000) }))
  }
}

async function changeDuringSnapshot(
  port: number,
  dataDir: string,
  locks: readonly string[],
): Promise<Picture> {
  const isWriting = () => readdirSync(join(dataDir, 'version-2')).some(n => n.endsWith('.gz.tmp'))
  const owner = await Client.connect(port, { timeOut: 30_000 })
  const other = await Client.connect(port, { timeOut: 30_000 })
  await fill(owner, locks)
  while (!isWriting()) {
    await Promise.all(Array.from({ length: 50 }, () => other.setData('/guarded', 'padding')))
  }
  ok(await other.create('/guarded/before'))
  ok(await other.setAcl('/guarded', aclFor('ann')))
  ok(await other.create('/guarded/after', { acl: aclFor('bob') }))
  ok(await other.create('/guarded/after/child'))
  ok(await owner.setData(locks[0]!, 'of the old owner'))
  ok(await owner.close())
  ok(await other.create(locks[0]!, { data: 'of the new owner' }))
  assert.ok(isWriting(), 'the snapshot has outlasted the writes')
  await until('the snapshot is complete', () => !isWriting(), 60_000)
  assert.equal((await files(dataDir, 'snapshot')).length, 2)
  await other.close()
  return dumpTree(port)
}

for (const { name, isListed, nameLength } of CASES) {
  void test(`a snapshot and its log give every write (${name})`, async t => {
    const folder = mkdtempSync(join(tmpdir(), 'zkcluster-changes-'))
    t.after(() => rmSync(folder, { recursive: true }))
    const written = join(folder, 'written')
    const cfg = { 'closeSessionTxn.enabled': isListed }
    const expected = await over('ours', written, { cfg: { ...cfg, ...SNAPSHOTS } }, port =>
      changeDuringSnapshot(port, written, locksOf(nameLength)),
    )
    for (const kind of ['ours', 'apache'] as const) {
      await t.test(`replayed by ${kind}`, async () => {
        const dataDir = join(folder, kind)
        cpSync(written, dataDir, { recursive: true })
        assert.deepEqual(await over(kind, dataDir, { cfg }, dumpTree), expected)
      })
    }
  })
}
