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

const ZK = join(import.meta.dirname, '../../../cli/io/zk.ts')
let server: Server

before(async () => {
  const cfg = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1' }
  server = await startServer('ours', { cfg })
  await until('the secret is written', () => server.log.includes("administrator's secret"))
  const auth = [{ scheme: 'digest', auth: 'ann:password' }]
  await using zk = await connect(server.connectString, { auth })
  await zk.create('/protected', 'the last copy', { acl: CREATOR_ONLY })
})
after(() => server?.stop())

function run(program: string, args: readonly string[], variables = {}): Promise<string> {
  const options = { cwd: server.folder, env: { ...process.env, ...variables } }
  return new Promise(resolve => {
    execFile(program, args, options, (_, out, problems) => resolve(out + problems))
  })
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
  const [download = ''] = commandBlocks(
    'troubleshooting/deleted-files.md',
    "If the disk can't be written",
  )
  assert.match(
    await run('sh', ['-c', download.replaceAll('8080', String(server.adminPort))]),
    /last_zxid/,
  )
  assert.match(readFileSync(join(server.folder, 'zk.snapshot'), 'latin1'), /the last copy/)

  const saved = await http(server.adminPort, '/commands/save', { method: 'POST', headers })
  assert.equal(saved.status, 200)
  await server.kill()
  await server.start()
  await using zk = await connect(server.connectString)
  await zk.create('/after-the-remedy')
  await assert.rejects(zk.getData('/protected'), { code: 'noAuth' })
})
