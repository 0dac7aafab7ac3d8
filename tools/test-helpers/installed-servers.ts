/** Runs the servers of an installed npm package on a given Node.js. */
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { until } from '../../test/interop/harness/wait.ts'

const run = promisify(execFile)
const START_MS = 90_000
/** Java's HTTP client sends these headers with every request. */
const FROM_JAVA = { Connection: 'Upgrade, HTTP2-Settings', Upgrade: 'h2c', 'HTTP2-Settings': '' }

const USERS_TEST = `const { connect } = require('zkcluster')
const before = [Map.groupBy, Promise.withResolvers]
require('zkcluster/testing').startEnsemble().then(async ensemble => {
  const zk = await connect(ensemble.connectString)
  await zk.create('/a')
  await zk.close()
  await ensemble.stop()
  require('node:assert').deepStrictEqual([Map.groupBy, Promise.withResolvers], before)
  console.log('done')
})`

/** Starts and checks the servers of the package, which must be in the node_modules of `folder`. */
export async function runInstalledServers(node: string, folder: string): Promise<void> {
  assert.equal((await run(node, ['-e', USERS_TEST], { cwd: folder })).stdout, 'done\n')
  const command = join(folder, 'node_modules', '.bin', 'zkcluster')
  const cwd = mkdtempSync(join(folder, 'servers-'))
  await runEnsemble(node, command, cwd)

  const tls = 'dataDir=tls\nsecureClientPort=2281\nssl.keyStore.location=missing.pem'
  writeFileSync(join(cwd, 'tls.cfg'), tls)
  const isOlder = /^v(2[0-3]|24\.[0-8])\./.test((await run(node, ['--version'])).stdout)
  await assert.rejects(run(node, [command, '--check', 'tls.cfg'], { cwd }), {
    code: 2,
    stdout: isOlder ? /TLS needs Node\.js 24\.9/ : /missing\.pem/,
  })
}

async function runEnsemble(node: string, command: string, cwd: string): Promise<void> {
  const ensemble = spawn(node, [command], { cwd })
  const exited = once(ensemble, 'exit')
  let [said, complained] = ['', '']
  ensemble.stdout.on('data', (text: Buffer) => (said += text.toString()))
  ensemble.stderr.on('data', (text: Buffer) => (complained += text.toString()))
  try {
    const allServe = async (): Promise<boolean> => {
      assert.equal(complained, '')
      if (said.includes('ended')) assert.fail([said, ...memberLogs(cwd)].join('\n'))
      // The addresses follow the roles, and may arrive in a later chunk of the output.
      return /( (leads|follows|observes) .*){4}/.test(said) && said.includes('Ctrl-C')
    }
    await until('all four members serve', allServe, START_MS)
    const admin = /http:\S+(?=\/dashboard)/.exec(said)?.[0] ?? ''
    const hasPage = (): Promise<boolean> =>
      textAt(`${admin}/dashboard/`).then(
        text => text.includes('<script'),
        () => false,
      )
    await until('the dashboard is served', hasPage, START_MS)
    assert.match(await textAt(/http:\S+\/metrics/.exec(said)?.[0] ?? ''), /^znode_count /m)

    const posted = request(`${admin}/api/znodes/java`, { method: 'POST', headers: FROM_JAVA })
    const [response] = (await once(posted.end('from Java'), 'response')) as [IncomingMessage]
    assert.equal(response.resume().statusCode, 201)
    assert.match(await textAt(`${admin}/api/znodes/java`), /from Java/)

    const live = new WebSocket(`${admin.replace('http', 'ws')}/live`)
    await once(live, 'message', { signal: AbortSignal.timeout(START_MS) })
    live.close()
  } finally {
    ensemble.kill()
    await exited
  }
  for (const log of memberLogs(cwd)) {
    assert.doesNotMatch(log, /"level":"error"|is not a function|^[^{\n]/m)
  }
}

function memberLogs(cwd: string): string[] {
  return globSync(join(cwd, 'data', '*', 'member.log')).map(file => readFileSync(file, 'utf8'))
}

async function textAt(url: string): Promise<string> {
  return (await fetch(url)).text()
}
