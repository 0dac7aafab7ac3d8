/** Tests the npm package as users get it: packed, installed in an empty folder, and used there. */
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join, relative, resolve } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { promisify } from 'node:util'
import { fourLetter } from '../../test/interop/harness/four-letter.ts'
import { poll } from '../../test/interop/harness/wait.ts'
import { OLDER_NODES, olderNode } from '../../test/interop/peers/older-node.ts'
import { runEveryCommand } from '../../tools/test-helpers/every-command.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { runInstalledServers } from '../../tools/test-helpers/installed-servers.ts'

const run = promisify(execFile)
const ROOT = resolve(import.meta.dirname, '..', '..')
const BIN = join(ROOT, 'node_modules', '.bin')

/** Uses the machine's own Node.js, which may be older than the one in node_modules. */
const PATHS = (process.env['PATH'] ?? '').split(delimiter).filter(path => !path.includes('.bin'))
const USERS_NODE = PATHS.map(path => join(path, 'node')).find(existsSync) ?? process.execPath

const EXAMPLES: Readonly<Record<string, RegExp>> = {
  'znodes.mjs': /^read "hello", version 0\nthe second write is refused: badVersion\n$/,
  'watch.mjs': /^\/example-worker: deleted\n$/,
  'lock.mjs': /^(\w+ holds the lock with token \d+\n){3}$/,
  'fencing.mjs': /^ann: written\nbob: written\nann: refused\n$/,
}

/** The first example of the client's page, for a server on this port. */
function example(port: number): string {
  const page = readFileSync(join(ROOT, 'docs', 'develop', 'client.md'), 'utf8')
  const [, code = ''] = /```js\n([^]*?)```/.exec(page) ?? []
  assert.match(code, /127\.0\.0\.1:2181,127\.0\.0\.1:2182/)
  return code.replace('127.0.0.1:2181,127.0.0.1:2182', `127.0.0.1:${port}`)
}

void describe('the npm package', () => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-package-'))
  before(async () => {
    await run('npm', ['pack', '--pack-destination', folder], { cwd: ROOT })
    // The output of `npm pack --json` differs between versions of npm.
    const [tarball] = globSync('*.tgz', { cwd: folder })
    writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }')
    // Offline, because the package has no dependencies.
    await run('npm', ['install', '--offline', `./${tarball}`], { cwd: folder })
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  void test('it holds built JavaScript, its types, and no test', () => {
    const installed = join(folder, 'node_modules', 'zkcluster')
    const paths = readdirSync(installed, { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile())
      .map(({ parentPath, name }) => relative(installed, join(parentPath, name)))
    const strange =
      /^(package\.json|README\.md|LICENSE|NOTICE|bin\/.*\.js|dist\/.*(\.c?js|\.js\.lines|types\/package\.json|\.d\.ts|NOTICES\.txt)|dist\/dashboard\/.*)$/
    assert.ok(paths.length > 20)
    assert.deepEqual(
      paths.filter(path => !strange.test(path) || /\btest-|\.test\./.test(path)),
      [],
    )
  })

  void test(`its commands work, and the examples run on ${USERS_NODE}`, async () => {
    const [port = 0] = await freePorts(1)
    const command = join(folder, 'node_modules', '.bin', 'zkcluster')
    const lines = [
      `dataDir=${join(folder, 'data')}`,
      `clientPort=${port}`,
      'clientPortAddress=127.0.0.1',
      'admin.enableServer=false',
    ]
    writeFileSync(join(folder, 'zoo.cfg'), lines.join('\n'))
    const member = spawn(process.execPath, [command, 'zoo.cfg'], { cwd: folder, stdio: 'ignore' })
    const exited = once(member, 'exit')
    try {
      await poll('the member serves', async () => {
        assert.equal(member.exitCode, null)
        const answer = await fourLetter(port, 'srvr', 1000).catch(() => '')
        return answer.includes('Mode: standalone') ? true : undefined
      })
      assert.match(await fourLetter(port, 'srvr'), /-zkcluster-\S+-[0-9a-f]{12}, built on /)
      writeFileSync(join(folder, 'example.js'), example(port))
      const { stdout } = await run(USERS_NODE, ['example.js'], { cwd: folder })
      assert.equal(stdout, 'hello 0\n')
      for (const name of ['zk', 'zkCli.sh']) {
        const program = join(folder, 'node_modules', '.bin', name)
        const { stdout } = await run(USERS_NODE, [
          program,
          '-server',
          `127.0.0.1:${port}`,
          'ls',
          '/',
        ])
        assert.match(stdout, /^\[zookeeper\]\n$/m, name)
      }
      cpSync(join(ROOT, 'examples'), join(folder, 'examples'), { recursive: true })
      for (const [file, printed] of Object.entries(EXAMPLES)) {
        const args = [join('examples', file), `127.0.0.1:${port}`]
        const { stdout } = await run(USERS_NODE, args, { cwd: folder, timeout: 60_000 })
        assert.match(stdout, printed)
      }
      const zk = join(folder, 'node_modules', '.bin', 'zk')
      const files = join(folder, 'data', 'version-2')
      // Each loads its own part of the package. What it finds depends on how busy the machine is.
      for (const line of [
        'health zoo.cfg',
        'top --once zoo.cfg',
        `log ${files}`,
        `snapshot ${files}`,
      ]) {
        const done = run(USERS_NODE, [zk, ...line.split(' ')], { cwd: folder })
        const { stdout } = await done.catch((error: unknown) => error as { stdout: string })
        assert.match(stdout, /serves|ROLE|transactions|znodes/, line)
      }
    } finally {
      member.kill()
      await exited
    }
  })

  void test('it leaves out the libraries of Azure and Google, and says how to get them', async () => {
    const zk = join(folder, 'node_modules', '.bin', 'zk')
    // If a library were there after all, these would stop it before its first request.
    const missing = join(folder, 'missing')
    const env = { ...process.env, ZK_AZURE_KEYS: missing, GOOGLE_APPLICATION_CREDENTIALS: missing }
    for (const url of ['azure://account/backups', 'gs://backups']) {
      await assert.rejects(run(USERS_NODE, [zk, 'backups', url], { env }), /run `npm install /)
    }
  })

  void test(`every command of zk works on ${USERS_NODE}`, () => runEveryCommand(USERS_NODE, folder))

  // The bundler's target covers only syntax. These are the functions that the compiler allows
  // (`lib` in tsconfig.io.json) and Node.js 20 lacks.
  void test('it calls no function that Node.js 20 lacks', () => {
    const newer =
      /(\w\.(groupBy|withResolvers|transfer(ToFixedLength)?)|DisposableStack|URL\.parse)\(.*/g
    const files = globSync(
      join(folder, 'node_modules/zkcluster/dist/{zk,client,kerberos,bin,testing}/*.*js'),
    )
    assert.ok(files.length > 10)
    const calls = files.flatMap(file => readFileSync(file, 'utf8').match(newer) ?? [])
    assert.deepEqual(calls, [], 'lib/base/node-20.ts has replacements')
  })

  void test(`its servers run on ${USERS_NODE}`, () => runInstalledServers(USERS_NODE, folder))

  for (const version of OLDER_NODES) {
    void test(`its servers run on Node.js ${version}`, async () => {
      await runInstalledServers(await olderNode(version), folder)
    })
  }

  void test('tests of its users can start servers', async () => {
    const code = `import assert from 'node:assert'
import { connect, Lock } from 'zkcluster'
import { startEnsemble, startServer } from 'zkcluster/testing'
for (const start of [startServer, startEnsemble]) {
  const server = await start()
  const zk = await connect(server.connectString)
  await new Lock(zk, '/lock').run(async ({ token }) => assert.ok(token > 0n))
  await zk.close()
  await server.stop()
}
console.log('done')
`
    writeFileSync(join(folder, 'servers.js'), code)
    const { stdout } = await run(process.execPath, ['servers.js'], { cwd: folder })
    assert.equal(stdout, 'done\n')
  })

  void test('require gives the exports of import, as the same objects if Node.js can', async () => {
    const code = `const required = require('zkcluster')
import('zkcluster').then(imported => {
  const lacking = Object.keys(imported).filter(name => !(name in required))
  console.log(lacking.length, imported.ZkError === required.ZkError)
})`
    const printed = async (...flags: readonly string[]): Promise<string> =>
      (await run(process.execPath, [...flags, '-e', code], { cwd: folder })).stdout
    assert.equal(await printed(), '0 true\n')
    assert.equal(await printed('--no-experimental-require-module'), '0 false\n')
    cpSync(join(ROOT, 'examples', 'own-server.cjs'), join(folder, 'own-server.cjs'))
    await run(process.execPath, ['own-server.cjs'], { cwd: folder })
  })

  void test('its types are found', async () => {
    const code = `import { connect, type Hold, op, type ZkClient, ZkError } from 'zkcluster'
import { startEnsemble } from 'zkcluster/testing'
export async function read(zk: ZkClient): Promise<string> {
  const [{ path }, stat] = await zk.multi([op.create('/a'), op.setData('/a', 'x')])
  const version: number = stat.version
  return path + version + (await zk.getData('/a')).text
}
export const client: Promise<ZkClient> = connect('a', { tls: { ca: 'x' } })
const once = { once: true }
export const heard = (hold: Hold) => hold.signal.addEventListener('abort', () => {}, once)
const ensemble = startEnsemble({ voters: 1 })
export const members: Promise<number> = ensemble.then(({ members }) => members.length)
// @ts-expect-error: a number is no path
export const wrong = (zk: ZkClient) => zk.getData(1)
export const isMissing = (error: unknown) => error instanceof ZkError && error.code === 'noNode'
`
    writeFileSync(join(folder, 'use.ts'), code)
    const page = readFileSync(join(ROOT, 'docs', 'develop', 'client.md'), 'utf8')
    const examples = [...page.matchAll(/^```[jt]s\n(.*?)^```/gms)].map(([, example = ''], i) => {
      writeFileSync(join(folder, `example-${i}.mts`), example)
      return `example-${i}.mts`
    })
    assert.ok(examples.length >= 7)
    const given = `declare const zk: import('zkcluster').ZkClient
declare const report: string
declare const store: { write(report: string, token: bigint): Promise<void> }
declare function lead(signal: AbortSignal): Promise<void>
`
    writeFileSync(join(folder, 'given.d.ts'), given)
    const types = ['--typeRoots', join(ROOT, 'node_modules', '@types'), '--types', 'node']
    const flags = ['--strict', '--noEmit', '--module', 'nodenext', '--target', 'es2022']
    await run(join(BIN, 'tsc'), [...flags, ...types, 'use.ts', 'given.d.ts', ...examples], {
      cwd: folder,
    })
  })
})
