/** Migrations from Apache as its popular packages start it, with awkward data in the tree. */

import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { digestAcl } from '../../../client/io/index.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { acl, Client, ok } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { BITNAMI, PACKAGINGS, type Packaging } from '../harness/packagings.ts'
import { type ServerKind, startServer } from '../harness/server.ts'
import { writeAwkwardData } from '../storage/awkward-data.ts'
import { over } from '../storage/disk.ts'
import { APACHE, type Ensemble, type Member, withEnsemble } from './ensemble.ts'
import { picture, syncWith } from './state.ts'

/** Small, so that the members have snapshots with digests, and logs that follow them. */
const SNAP_COUNT = 100

async function mismatchesOf({ port }: Member): Promise<number> {
  return Number(/^zk_digest_mismatches_count\t(\d+)/m.exec(await fourLetter(port, 'mntr'))?.[1])
}

/** Writes more awkward data. Then all members must have the same tree, and ours no complaint. */
async function writeAndCompare(ensemble: Ensemble, top: string): Promise<void> {
  const leader = await ensemble.awaitServing()
  await writeAwkwardData(leader.port, top)
  const expected = await picture(leader, false)
  for (const member of ensemble.running) {
    await syncWith(member)
    assert.deepEqual(await picture(member, false), expected, `${top} on member ${member.id}`)
    if (member.kind === 'apache') continue
    assert.equal(member.logged(/digest differs|are missing|asks for a snapshot/), undefined)
    assert.equal(await mismatchesOf(member), 0)
    const aside = readdirSync(member.dataDir, { recursive: true, encoding: 'utf8' })
    assert.ok(!aside.some(name => name.includes('set-aside')), `member ${member.id} kept its data`)
  }
}

/** The rehearsal that the guides recommend, and a look into the past, which loads one znode. */
async function rehearse({ dataDir }: Member): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-rehearsal-'))
  try {
    cpSync(join(dataDir, 'version-2'), join(folder, 'backup', 'version-2'), { recursive: true })
    const restore = await typed('127.0.0.1:1', [`restore ${folder}/backup ${folder}/rehearsal`])
    assert.match(restore.out, /\d+ znodes, digest/, restore.err)
    const past = `--from ${folder}/backup --at ${new Date().toISOString()} --wait 0s`
    const get = await typed('127.0.0.1:1', [`get /shadow/服务-€/kept ${past}`])
    assert.equal(get.out, '服务-€\n', get.err)
    assert.doesNotMatch(restore.err + get.err, /was used|transactions are missing|tree changed/)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

async function swap(ensemble: Ensemble, members: readonly Member[], kind: ServerKind) {
  for (const member of members) await member.server.terminate()
  for (const member of members) await ensemble.replace(member, kind)
}

async function migrate(ensemble: Ensemble, { charset }: Packaging): Promise<void> {
  const [first, second, observer] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
  const isUtf8 = charset === 'UTF-8'

  // A live migration begins with observers, and continues only if they count no mismatch.
  await writeAndCompare(ensemble, '/shadow')
  assert.equal(observer.logged(/without a UTF-8 locale/)?.includes(charset) ?? false, !isUtf8)
  await rehearse(first)

  // Server by server: one of ours starts on Apache's files, and votes beside Apache.
  await swap(ensemble, [first], 'ours')
  await first.server.launch()
  await writeAndCompare(ensemble, '/swapped')

  // Under our leader, Apache has the right data, but may report the opposite.
  await swap(ensemble, [first, second], 'ours')
  await ensemble.replace(first, 'apache')
  await ensemble.startUnder(second)
  await writeAndCompare(ensemble, '/led')
  assert.equal(first.logged(/Digests are not matching/) === undefined, isUtf8)
  assert.equal((await mismatchesOf(first)) === 0, isUtf8)
  await rehearse(first)

  // An adoption of volumes stops all servers, and starts ours on their files.
  await swap(ensemble, ensemble.members, 'ours')
  for (const member of ensemble.members) await member.server.launch()
  await writeAndCompare(ensemble, '/adopted')
}

void describe('a migration raises no false alarm', { concurrency: 2 }, () => {
  for (const packaging of PACKAGINGS) {
    void test(`from ${packaging.name}`, async () => {
      const plans = [APACHE, APACHE, { kind: 'ours', role: 'observer' } as const]
      const options = { packaging, cfg: { snapCount: SNAP_COUNT } }
      await withEnsemble(plans, options, ensemble => migrate(ensemble, packaging))
    })
  }
})

/** Lets Apache from Bitnami's image write a data directory, and then serves it with ours. */
async function acrossTheMove(
  before: (client: Client) => Promise<void>,
  after: (client: Client, server: { readonly log: string; connectString: string }) => Promise<void>,
): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), 'zkcluster-move-'))
  try {
    await over('apache', dataDir, { packaging: BITNAMI }, async port => {
      const client = await Client.connect(port)
      await before(client)
      await client.close()
    })
    const server = await startServer('ours', { dataDir, cfg: { enforceQuota: true } })
    try {
      const client = await Client.connect(server.port)
      await after(client, server).finally(() => client.destroy())
    } finally {
      await server.stop()
    }
  } finally {
    rmSync(dataDir, { recursive: true })
  }
}

void test("a non-ASCII password needs the guide's step before the move", () =>
  acrossTheMove(
    async client => {
      ok(await client.auth('digest', 'ann:größe'))
      const own = acl(31, 'auth', '')
      const { scheme, id } = digestAcl('ann', 'größe')
      ok(await client.create('/as-it-was', { acl: [own] }))
      ok(await client.create('/prepared', { acl: [own, acl(31, scheme, id)] }))
    },
    async client => {
      ok(await client.auth('digest', 'ann:größe'))
      assert.equal((await client.getData('/as-it-was')).err, ErrorCode.noAuth)
      ok(await client.getData('/prepared'))
    },
  ))

void test('malformed quota text from an older server is reported, and can be deleted', () =>
  acrossTheMove(
    async client => {
      const quota = '/zookeeper/quota/app'
      for (const path of ['/app', quota]) ok(await client.create(path))
      ok(await client.create(`${quota}/zookeeper_limits`, { data: 'count=ten;countHardLimit=2' }))
      ok(await client.create(`${quota}/zookeeper_stats`, { data: 'count=0,bytes=0' }))
    },
    async (client, server) => {
      ok(await client.create('/app/a'))
      assert.equal((await client.create('/app/b')).err, ErrorCode.quotaExceeded)
      assert.equal(server.log.match(/quota is malformed.*app\/zookeeper_limits/g)?.length, 1)
      const listed = await typed(server.connectString, ['listquota /app'])
      assert.match(listed.err, /this quota is malformed/)
      assert.equal((await typed(server.connectString, ['delquota /app'])).err, '')
      ok(await client.create('/app/b'))
    },
  ))
