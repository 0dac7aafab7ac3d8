/** The settings that would leave data unprotected stop both the start and `zkcluster --check`. */
import { equal, match } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePorts } from '../dev/free-ports.ts'

const MAIN = join(import.meta.dirname, '..', '..', 'main.ts')
const LOGIN = 'enforce.auth.enabled=true\nenforce.auth.schemes=super'

test('the check finds what stops the start', { tags: ['slow'] }, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'refusals-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [client, ...ports] = await freePorts(7)
  const servers = [1, 2, 3].map(id => `server.${id}=127.0.0.1:${ports.pop()}:${ports.pop()}\n`)
  const base = `dataDir=${folder}\nclientPort=${client}\ninitLimit=5\nsyncLimit=5
    admin.enableServer=false\nquorumListenOnAllIPs=true\n${servers.join('')}`
  writeFileSync(join(folder, 'myid'), '1')
  const run = (lines: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) => {
    writeFileSync(join(folder, 'zoo.cfg'), base + lines)
    const command = [MAIN, ...args, join(folder, 'zoo.cfg')]
    return spawnSync(process.execPath, command, { env, encoding: 'utf8', timeout: 60_000 })
  }
  for (const [lines, remedy] of [
    ['client.tlsrequired=true', /write it as client.tlsRequired/],
    ['sslQuorum=true\nssl.quorum.keyStore.location=/k.pem', /expected ssl.quorum.trustStore/],
    [LOGIN, /or set quorum.firewalled=true/],
  ] as const) {
    for (const args of [['--check'], []]) {
      const { status, stderr } = run(lines, args)
      equal(status, 2, `${args.join()} ${lines}`)
      match(stderr, remedy)
    }
  }
  equal(readdirSync(folder).sort().join(), 'myid,zoo.cfg')
  equal(run(`${LOGIN}\nquorum.firewalled=true`, ['--check']).status, 0)
  for (const env of [{ ZK_POD_DOMAIN: 'zk-headless' }, { ZK_STANDS_IN_FOR: 'official' }]) {
    equal(run(LOGIN, ['--check'], env).status, 0, JSON.stringify(env))
  }
})
