/** An administrator who can read the member's files needs no super user for any remedy. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { CREATOR_ONLY, connect } from '../../../client/io/index.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { http } from '../harness/http.ts'
import { type Server, startServer } from '../harness/server.ts'
import { poll, until } from '../harness/wait.ts'
import { Calls, FailingCalls, NEEDS_LINUX } from '../storage/failing-calls.ts'
import { withServer } from '../storage/remedies.ts'

const ZK = join(import.meta.dirname, '../../../cli/io/zk.ts')
let server: Server

before(async () => {
  const cfg = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1' }
  server = await startServer('ours', { cfg })
  await until('the secret is written', () => server.log.includes("administrator's secret"))
  await protect(server)
})
after(() => server?.stop())

async function protect({ connectString }: Server): Promise<void> {
  const auth = [{ scheme: 'digest', auth: 'ann:password' }]
  await using zk = await connect(connectString, { auth })
  await zk.create('/protected', 'the last copy', { acl: CREATOR_ONLY })
}

function run(program: string, args: readonly string[], variables = {}): Promise<string> {
  const options = { cwd: server.folder, env: { ...process.env, ...variables } }
  return new Promise(resolve => {
    execFile(program, args, options, (_, out, problems) => resolve(out + problems))
  })
}

async function assertDownloads({ adminPort }: Server): Promise<void> {
  const [download = ''] = commandBlocks(
    'troubleshooting/deleted-files.md',
    "If the disk can't be written",
  )
  const file = join(server.folder, 'zk.snapshot')
  rmSync(file, { force: true })
  assert.match(await run('sh', ['-c', download.replaceAll('8080', String(adminPort))]), /last_zxid/)
  assert.match(readFileSync(file, 'latin1'), /the last copy/)
}

void test('zk uses the secret by itself, and otherwise says what it could not see', async () => {
  for (const [command, missing] of [
    ['expiries', /Not checked: .* need a login/],
    ['top --once', /No clients and paths of this server: they need a login/],
    ['doctor --quick', /Not checked: the settings, largest znodes and sessions .* need a login/],
  ] as const) {
    const args = [ZK, '-server', server.connectString, ...command.split(' ')]
    assert.match(await run(process.execPath, args, { ZK_ADMIN_AUTH: 'digest eve:x' }), missing)
    assert.doesNotMatch(await run(process.execPath, args), /need a login/)
  }
})

void test("the guide's command downloads a protected last copy after dataDir was deleted", async () => {
  rmSync(server.dataDir, { recursive: true, maxRetries: 5 })
  await poll('the loss is noticed', async () => {
    return (
      (await http(server.adminPort, '/commands/zabstate')).text.includes('lost_files') || undefined
    )
  })
  const headers = { Authorization: 'digest anybody:anybody' }
  assert.equal((await http(server.adminPort, '/commands/snapshot', { headers })).status, 403)
  await assertDownloads(server)

  const saved = await http(server.adminPort, '/commands/save', { method: 'POST', headers })
  assert.equal(saved.status, 200)
  await server.kill()
  await server.start()
  await using zk = await connect(server.connectString)
  await zk.create('/after-the-remedy')
  await assert.rejects(zk.getData('/protected'), { code: 'noAuth' })
})

for (const [state, code, kinds] of [
  ['full', 'ENOSPC', Calls.growth],
  ['read-only', 'EROFS', Calls.changes],
] as const) {
  const name = `the guide's command works while the deleted dataDir is ${state}`
  void test(name, { skip: NEEDS_LINUX }, async t => {
    const calls = await FailingCalls.during(t)
    await withServer({ prefix: calls.prefix }, async failing => {
      await protect(failing)
      calls.fail(code, kinds, failing.dataDir)
      rmSync(failing.dataDir, { recursive: true, maxRetries: 5 })
      await until('the loss is noticed', () => failing.log.includes('data files are lost'))
      await assertDownloads(failing)
      await failing.kill()
    })
  })
}
