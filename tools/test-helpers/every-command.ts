/** Runs every command of an installed `zk` once, for client/io/package.test.ts. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { COMMAND_NAMES } from '../../cli/io/command-catalog.ts'
import { type Ensemble, OURS, withEnsemble } from '../../test/interop/ensemble/ensemble.ts'
import { poll } from '../../test/interop/harness/wait.ts'

const SUPER = 'super:secret'
const TIMEOUT_MS = 120_000

/**
 * The commands to try. One shell runs them all, and exits with the code of the first one that
 * fails.
 */
const SCRIPT = `version; redo 0; help ls; completion bash; printwatches on; addauth digest ann:pw
  whoami; create -p /app/a one; set /app/a two; get -w /app/a; removewatches /app/a; addWatch /app
  stat /app; ls -R /app; tree /app; find --data two /app; du /app; cd /app; pwd; cd /; sync /
  setAcl /app/a world:anyone:cdrwa; getAcl /app/a; getAllChildrenNumber /app; getEphemerals /
  setquota -n 9 /app; listquota /app; delquota /app; export /app app.json; import app.json /b
  cp /b /c; mv /c /d; delete /d/a; rm -f /d; config; history; deleteall /app`.split(/\s*[;\n]\s*/)

interface Outcome {
  readonly isSuccess: boolean
  readonly output: string
}

class Zk {
  readonly unused: Set<string> = new Set(COMMAND_NAMES)
  readonly #node: string
  readonly #folder: string
  readonly #env: NodeJS.ProcessEnv

  constructor(node: string, folder: string, server: string) {
    this.#node = node
    this.#folder = folder
    this.#env = { ZK_SERVER: server, ZK_AUTH: `digest:${SUPER}`, ZK_ARCHIVE: 'archive' }
  }

  start(line: string, script: readonly string[] = []): { ended: Promise<Outcome>; stop(): void } {
    for (const each of [line, ...script]) this.unused.delete(each.split(' ')[0] ?? '')
    const args = ['node_modules/.bin/zk', ...line.split(' ').filter(Boolean)]
    const { promise, resolve } = Promise.withResolvers<Outcome>()
    const options = { cwd: this.#folder, env: this.#env, timeout: TIMEOUT_MS }
    const child = execFile(this.#node, args, options, (error, stdout, stderr) =>
      resolve({ isSuccess: error === null, output: stdout + stderr }),
    )
    child.stdin?.end(script.map(each => `${each}\n`).join(''))
    return { ended: promise, stop: () => void child.kill() }
  }

  async expect(line: string, printed: RegExp, script?: readonly string[]): Promise<void> {
    const { isSuccess, output } = await this.start(line, script).ended
    assert.ok(isSuccess && printed.test(output), `zk ${line}\n${output}`)
  }
}

/**
 * Runs the commands with the given Node.js. `folder` has the package in its node_modules. Fails if
 * `zk` has a command that isn't run.
 */
export async function runEveryCommand(node: string, folder: string): Promise<void> {
  const digest = `super:${createHash('sha1').update(SUPER).digest('base64')}`
  const cfg = {
    reconfigEnabled: true,
    'admin.enableServer': true,
    'DigestAuthenticationProvider.superDigest': digest,
  }
  await withEnsemble([OURS, OURS, OURS], { cfg }, async ensemble => {
    const server = `127.0.0.1:${ensemble.member(1).ports.client}`
    const zk = new Zk(node, folder, server)
    mkdirSync(join(folder, 'archive'))
    // Use host names rather than IP addresses, because they exercise more code.
    const quorum = ensemble.members.map(({ ports }) => `localhost:${ports.quorum}`).join()
    const archiver = zk.start(`archive --interval 0.1s archive ${quorum}`)
    try {
      const hasCopy = async (): Promise<true | undefined> =>
        (await zk.start('backups').ended).isSuccess || undefined
      await poll('the archive has a full copy', hasCopy, TIMEOUT_MS, 500)
      await zk.expect('', /^two$/m, [...SCRIPT, 'close', `connect ${server}`, 'quit'])
      await zk.expect('undo /app', /^2 created/m)
    } finally {
      archiver.stop()
    }
    const { isSuccess, output } = await archiver.ended
    assert.ok(isSuccess, output)
    await zk.expect('blame /app', /delete \/app\/a/)
    await zk.expect('backups --verify', /the right digests/)
    await zk.expect('restore archive restored', /znodes/)
    await zk.expect('snapshot restored/version-2', /znodes/)
    await runOnMembers(zk, ensemble)
    assert.deepEqual([...zk.unused], [])
  })
}

async function runOnMembers(zk: Zk, ensemble: Ensemble): Promise<void> {
  const admin = `--admin-port ${ensemble.members.map(({ ports }) => ports.admin).join()}`
  const first = ensemble.member(1)
  await zk.expect(`log ${first.dataDir}/version-2`, /transactions/)
  await zk.expect(`health ${first.server.configFile}`, /serves/)
  await zk.expect(`status ${admin}`, /leader/)
  await zk.expect(`ok-to-stop --wait 60 ${admin} 1`, /Member 1 may stop/)
  await zk.expect(`expiries ${admin}`, /expired session|SESSION/)
  await zk.expect('report --profile 1', /Wrote zk-report-/)
  await zk.expect(`top --once ${admin}`, /ROLE/)
  await zk.expect(`rebalance --dry-run ${admin}`, /client|connection/i)
  await zk.expect(`recover ${admin}`, /ZXID/i)
  // These two commands find problems in a test ensemble, and therefore exit with an error.
  for (const [line, printed] of [
    [`doctor ${admin}`, /Every client may change/],
    [`migrate --check --admin-port ${first.ports.admin}`, /Shadow|Switch/],
  ] as const) {
    const { output } = await zk.start(line).ended
    assert.match(output, printed)
    assert.doesNotMatch(output, /is not a function|NoAnswer/)
  }
  await zk.expect(`hand-over ${admin}`, /lead/)
  await ensemble.awaitServing(ensemble.members)
  const leaving = (await ensemble.leader()).id === 3 ? 2 : 3
  await zk.expect(`reconfig -remove ${leaving}`, /version=/)
}
