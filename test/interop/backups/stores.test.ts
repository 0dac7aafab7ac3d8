/** The promises of `ObjectStore`, for a folder, SeaweedFS, Azurite and fake-gcs-server. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { after, describe, test } from 'node:test'
import { ContainerSASPermissions } from '@azure/storage-blob'
import type { RestoreSummary } from '../../../archive/io/data-directory.ts'
import { openStore } from '../../../archive/io/open-store.ts'
import { mapInBatches } from '../../../archive/io/read-catalog.ts'
import { PART_BYTES } from '../../../archive/io/upload-parts.ts'
import type { ObjectStore } from '../../../archive/store.ts'
import { connect } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { Ensemble } from '../ensemble/ensemble.ts'
import { run } from '../peers/command.ts'
import { s3Programs } from '../peers/s3.ts'
import { AZURE_KEY, AZURE_URL, startAzure } from './azure-server.ts'
import { ArchiverProcess, zk, zkJson } from './commands.ts'
import { type Fault, startRelay } from './faulty-relay.ts'
import { GCS_URL, startGcs } from './gcs-server.ts'
import { BUCKET, KEYS, S3Server } from './s3-server.ts'

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-stores-'))
const [s3, azure, gcs] = await Promise.all([S3Server.start('seaweedfs'), startAzure(), startGcs()])
const env = { ...s3.env, ...azure.env, ...gcs.env }
Object.assign(process.env, env)

after(async () => {
  await Promise.all([s3.stop(), azure.stop(), gcs.stop()])
  rmSync(folder, { recursive: true })
})

const S3_LOGIN = `access_key_id=${KEYS.AWS_ACCESS_KEY_ID},secret_access_key=${KEYS.AWS_SECRET_ACCESS_KEY}`
/** `remote` is rclone's name for the same bucket. */
const CLOUDS = [
  {
    url: AZURE_URL,
    server: azure,
    remote: `:azureblob,account=account,key='${AZURE_KEY}',endpoint='${azure.endpoint}':backups`,
  },
  {
    url: GCS_URL,
    server: gcs,
    remote: `:gcs,anonymous,endpoint='${gcs.endpoint}/storage/v1/':backups`,
  },
  {
    url: `s3://${BUCKET}`,
    server: s3,
    remote: `:s3,provider=SeaweedFS,${S3_LOGIN},endpoint='${s3.endpoint}':${BUCKET}`,
  },
] as const

/** The pattern's length doesn't divide a part, so parts in the wrong order would show. */
const content = (bytes: number): Buffer => Buffer.alloc(bytes, 'pattern')
const keysIn = async (store: ObjectStore, prefix: string, after?: string): Promise<string[]> =>
  (await store.list(prefix, after)).map(({ key }) => key).sort()

for (const location of [folder, ...CLOUDS.map(({ url }) => `${url}/apps/z k+ü`)]) {
  void describe(location === folder ? 'a folder' : location, () => {
    const opened = openStore(location, env)

    void test('replaces, lists and deletes an object, and a missing one is damage', async () => {
      const store = await opened
      const startedMs = Date.now()
      for (const value of ['first', 'second']) await store.write('one/a', [Buffer.from(value)])
      await store.write('one-more/a', [content(1)])
      equal(await text(store.read('one/a')), 'second')
      const listed = await store.list('one/')
      const writtenMs = listed[0]?.writtenMs ?? 0
      deepEqual(listed, [{ key: 'one/a', bytes: 6, writtenMs, isCold: false }])
      // Some stores count whole seconds.
      ok(startedMs - 1000 <= writtenMs && writtenMs <= Date.now() + 1000)
      await store.remove('one/a')
      await store.remove('one/a')
      deepEqual(await store.list('one/'), [])
      await rejects(buffer(store.read('one/a')), { kind: 'damaged', object: `${location}/one/a` })
    })

    void test('keeps objects of every size', async () => {
      const store = await opened
      for (const bytes of [0, PART_BYTES, 2 * PART_BYTES, 2 * PART_BYTES + 1]) {
        const whole = content(bytes)
        await store.write('sizes/a.gz', [whole.subarray(0, 5), whole.subarray(5)])
        ok(whole.equals(await buffer(store.read('sizes/a.gz'))), `${bytes} bytes`)
      }
    })

    void test('shows nothing of an upload that fails', async () => {
      const store = await opened
      function* failing() {
        yield content(2 * PART_BYTES)
        throw new Error('broken')
      }
      await store.write('failed/old', [Buffer.from('old')])
      for (const key of ['failed/old', 'failed/new'])
        await rejects(store.write(key, failing()), /broken/)
      deepEqual(await keysIn(store, 'failed/'), ['failed/old'])
      equal(await text(store.read('failed/old')), 'old')
    })

    void test('lists more than one page, also from a given key', async () => {
      const store = await opened
      const keys = Array.from({ length: 1005 }, (_, i) => `many/${1000 + i}`)
      await mapInBatches(keys, key => store.write(key, [content(1)]))
      deepEqual(await keysIn(store, 'many/'), keys)
      deepEqual(
        (await keysIn(store, 'many/', keys[1])).filter(key => key > keys[1]!),
        keys.slice(2),
      )
    })
  })
}

// These tests mostly wait for delays and timeouts.
void describe('failures', { concurrency: true, timeout: 150_000 }, () => {
  for (const { url, server } of CLOUDS) {
    async function through(path: string, faultOf: (n: number) => Fault) {
      const relay = await startRelay(server, faultOf)
      return { ...relay, store: await openStore(`${url}/${path}`, relay.env) }
    }

    void test(`${url}: a missing bucket is no empty archive`, async () => {
      await rejects((await openStore(`${url}-missing`, env)).list('t/'), { kind: 'store' })
    })

    for (const fault of ['busy', 'reset'] as const) {
      void test(`${url}: every request is repeated after "${fault}", but not forever`, async () => {
        let isDown = false
        using relay = await through(fault, n => (isDown || n % 2 === 0 ? fault : undefined))
        const { store } = relay
        for (const whole of [content(1), content(PART_BYTES + 1)]) {
          await store.write('t/a', [whole])
          ok(whole.equals(await buffer(store.read('t/a'))))
        }
        await store.remove('t/a')
        deepEqual(await store.list('t/'), [])
        isDown = true
        await rejects(store.write('t/a', [content(1)]), { kind: 'store' })
        await rejects(buffer(store.read('t/a')), { kind: 'store' })
        await rejects(store.list('t/'), { kind: 'store' })
        await rejects(store.remove('t/a'), { kind: 'store' })
      })
    }

    void test(`${url}: a request that gets no answer is repeated`, async () => {
      using relay = await through('silent', n => (n === 1 ? 'silent' : undefined))
      await relay.store.write('t/a', [content(1)])
      deepEqual(await keysIn(relay.store, 't/'), ['t/a'])
    })

    for (const fault of ['cut', 'stalled'] as const) {
      void test(`${url}: a download that is ${fault} is no damage`, async () => {
        using relay = await through(fault, n => (n === 0 ? undefined : fault))
        await relay.store.write('t/a', [content(1000)])
        await rejects(buffer(relay.store.read('t/a')), { kind: 'store' })
      })
    }
  }
})

void test('Azure: only the tier Archive is cold, and folders are no objects', async () => {
  const store = await openStore(AZURE_URL, env)
  const blob = (name: string) => azure.container.getBlockBlobClient(name)
  await blob('tiers/folder').upload('', 0, { metadata: { hdi_isfolder: 'true' } })
  for (const tier of ['Archive', 'Cold', 'Cool']) {
    await store.write(`tiers/${tier}`, [Buffer.from(tier)])
    await blob(`tiers/${tier}`).setAccessTier(tier)
  }
  deepEqual(
    (await store.list('tiers/')).map(({ isCold }) => isCold),
    [true, false, false],
  )
  equal(await text(store.read('tiers/Cold')), 'Cold')
  await rejects(buffer(store.read('tiers/Archive')), { kind: 'damaged', message: /cold storage/ })
  await store.remove('tiers/Archive')
})

void test("Azure: a SAS token with the manual's permissions works, and a wrong key doesn't", async () => {
  const permissions = ContainerSASPermissions.parse('rwdl')
  const expiresOn = new Date(Date.now() + 3_600_000)
  const { search } = new URL(await azure.container.generateSasUrl({ permissions, expiresOn }))
  const wrong = { ...env, AZURE_STORAGE_KEY: btoa('wrong') }
  const store = await openStore(AZURE_URL, { ...wrong, AZURE_STORAGE_SAS_TOKEN: search })
  await store.write('sas/a', [content(PART_BYTES)])
  deepEqual(await keysIn(store, 'sas/'), ['sas/a'])
  equal((await buffer(store.read('sas/a'))).length, PART_BYTES)
  await store.remove('sas/a')
  await rejects(buffer((await openStore(AZURE_URL, wrong)).read('sas/a')), {
    kind: 'store',
    message: /sas\/a: Auth\w+Fail/,
  })
})

void test('Azure: an expired SAS token is called expired', async () => {
  const permissions = ContainerSASPermissions.parse('rwdl')
  const expiresOn = new Date(Date.now() - 3_600_000)
  const { search } = new URL(await azure.container.generateSasUrl({ permissions, expiresOn }))
  const store = await openStore(AZURE_URL, { ...env, AZURE_STORAGE_SAS_TOKEN: search })
  await rejects(store.write('sas/a', [content(1)]), /the SAS token expired at/)
  await rejects(store.list('sas/'), /the SAS token expired at/)
})

void test("an archive in each store restores, and so does rclone's copy in the next", async t => {
  const ensemble = await Ensemble.start([{ kind: 'ours' }, { kind: 'ours' }])
  t.after(() => ensemble.stop())
  const { connectString, configFile } = ensemble.member(1).server
  await using client = await connect(connectString)
  await client.create('/app')
  const rclone = join(await s3Programs(), 'rclone')
  const restore = (from: string) =>
    zkJson<RestoreSummary>(env, 'restore', from, mkdtempSync(join(folder, 'restored-')))
  for (const [i, { url, remote }] of CLOUDS.entries()) {
    const [port = 0] = await freePorts(1)
    const archiver = new ArchiverProcess(
      ['--interval', '0.2s', `${url}/zk`, configFile],
      env,
      port,
      folder,
    )
    archiver.start()
    t.after(() => archiver.end('SIGKILL'))
    await archiver.reaches(0n)
    const { mzxid } = await client.setData('/app', url)
    await archiver.reaches(mzxid)
    equal(await archiver.end('SIGTERM'), 0)

    const next = CLOUDS[(i + 1) % CLOUDS.length]!
    await run(rclone, ['copy', '--config', devNull, `${remote}/zk`, `${next.remote}/copy`])
    const [original, copy] = [await restore(`${url}/zk`), await restore(`${next.url}/copy`)]
    deepEqual([BigInt(copy.zxid), copy.digest], [mzxid, original.digest], url)
    match((await zk(env, 'backups', '--verify', `${next.url}/copy`)).stdout, /Every chain gives/)
  }
})
