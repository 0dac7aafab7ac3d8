import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { LOCAL_SECRETS, PROOF_HEADER, secretFileText } from '../../../lib/base/io/admin-secret.ts'
import { askHttp } from '../../../lib/base/io/query-member.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { fakeView } from '../../admin/testing/view.ts'
import { NO_LOG } from '../../pipeline/testing/member.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { sealLog, unsealLog } from '../watchdog/sealed-log.ts'
import { startAdminServer } from './admin-server.ts'
import { newSecret, removeLeftovers, SecretFiles } from './secret-files.ts'

function setUp(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'zkcluster-secret-'))
  t.after(() => rmSync(root, { recursive: true }))
  const folders = { dataDir: `${root}/data`, temporary: `${root}/tmp`, sharedMemory: `${root}/shm` }
  for (const folder of Object.values(folders)) mkdirSync(folder)
  const secret = newSecret()
  const warnings: string[] = []
  const log = { ...NO_LOG, warn: (text: string) => void warnings.push(text) }
  const files = new SecretFiles(secret, 8080, folders, log)
  return { folders, secret, files, warnings, own: `${folders.dataDir}/adminSecret` }
}

test('the secret is only for its user, replaces whatever was there, and comes back', async t => {
  const { folders, secret, files, own } = setUp(t)
  writeFileSync(`${folders.dataDir}/other`, 'kept', { mode: 0o666 })
  symlinkSync('other', own)
  for (const damage of [() => {}, () => rmSync(own)]) {
    damage()
    await files.renew()
    for (const path of [own, join(folders.temporary, files.copyName)]) {
      assert.equal(readFileSync(path, 'utf8'), `Authorization: secret ${secret}\n`)
      assert.equal(statSync(path).mode & 0o777, 0o600)
    }
  }
  assert.equal(readFileSync(`${folders.dataDir}/other`, 'utf8'), 'kept')
  assert.deepEqual(readdirSync(folders.sharedMemory), [])
  files.remove()
  assert.deepEqual([readdirSync(folders.dataDir), readdirSync(folders.temporary)], [['other'], []])
})

test('shared memory is used only while no other folder works, and no folder at all is a warning', async t => {
  const { folders, files, warnings } = setUp(t)
  for (const [folder, count] of [
    [folders.dataDir, 0],
    [folders.temporary, 1],
  ] as const) {
    rmSync(folder, { recursive: true })
    await files.renew()
    assert.equal(readdirSync(folders.sharedMemory).length, count)
  }
  mkdirSync(folders.dataDir)
  await files.renew()
  assert.deepEqual([readdirSync(folders.sharedMemory), warnings], [[], []])
  for (const folder of [folders.dataDir, folders.sharedMemory]) rmSync(folder, { recursive: true })
  await files.renew()
  await files.renew()
  assert.deepEqual(warnings, ["the administrator's secret cannot be written"])
})

test('the copies of killed members are removed, and those of running ones stay', async t => {
  const { folders, files } = setUp(t)
  await files.renew()
  const ended = execFileSync('sh', ['-c', 'echo $$'], { encoding: 'utf8' }).trim()
  const kept = [`zkcluster-admin-1-${process.ppid}-ab`, 'zkcluster-admin-notes']
  for (const name of [
    ...kept,
    `zkcluster-admin-1-${ended}-ab`,
    `zkcluster-admin-1-${process.pid}-ab`,
  ]) {
    writeFileSync(join(folders.temporary, name), '')
  }
  await removeLeftovers(folders, files.copyName)
  assert.deepEqual(readdirSync(folders.temporary).sort(), [...kept, files.copyName].sort())
})

test('a tool proves the secret, and another server cannot use that proof', async t => {
  const { folders, secret, own } = setUp(t)
  const view = fakeView({ hasRight: () => false })
  const slices = new TimeSlicer(systemClock, systemTimers)
  const member = await startAdminServer(
    {
      view,
      secret,
      slices,
      clock: systemClock,
      log: NO_LOG,
      trustsForwardedFor: false,
      commandUrl: '/commands',
    },
    { host: '127.0.0.1', port: 0, idleTimeoutMs: 30_000 },
  )
  t.after(() => member.close())
  const url = `http://127.0.0.1:${member.port}/commands/dump`
  const isShown = async () => !(await askHttp(url, 10_000)).text.includes('needs_login')
  writeFileSync(own, secretFileText(secret))
  LOCAL_SECRETS.addDataDir(folders.dataDir)
  assert.equal(await isShown(), false)
  LOCAL_SECRETS.useUnlessOverridden({ ZK_ADMIN_AUTH: 'digest a:b' })
  assert.equal(await isShown(), false)
  LOCAL_SECRETS.useUnlessOverridden({})
  assert.deepEqual([await isShown(), await isShown()], [true, true])

  const other = createServer((request, response) => response.end(request.headers[PROOF_HEADER]))
  t.after(() => other.close().closeAllConnections())
  await once(other.listen(0, '127.0.0.1'), 'listening')
  const { text: proofs } = await askHttp(
    `http://127.0.0.1:${(other.address() as AddressInfo).port}`,
    10_000,
  )
  assert.ok(proofs !== '' && !proofs.includes(secret))
  assert.match(
    await (await fetch(url, { headers: { [PROOF_HEADER]: proofs } })).text(),
    /needs_login/,
  )
})

test('the log of a stuck member opens only with its secret', () => {
  const [secret, other] = [newSecret(), newSecret()]
  const sealed = sealLog(['one', '/zwei/ü'], secret)
  assert.deepEqual(unsealLog(sealed, [other, secret]), ['one', '/zwei/ü'])
  assert.deepEqual([unsealLog(sealed, [other]), unsealLog('', [secret])], [undefined, undefined])
})
