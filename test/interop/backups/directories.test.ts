/** The files of Apache's members as the source of the past, and a restore drill on Apache. */
import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect, op } from '../../../client/io/index.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { Dialogue } from '../clients/dialogue.ts'
import { Ensemble, type Member } from '../ensemble/ensemble.ts'
import { type Server, startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { MemoryGroups, WITH_GROUPS } from '../memory/control-groups.ts'
import { capture } from '../peers/command.ts'
import { javaProgram } from '../peers/compiled.ts'
import { curatorClassPath } from '../peers/curator.ts'
import { ZK } from './commands.ts'

const JAVA_MS = 60_000
const APACHE = { kind: 'apache' } as const
const run = (line: string) => typed('127.0.0.1:1', [line])

async function set({ server }: Member, ...values: readonly string[]) {
  await using client = await connect(server.connectString)
  if ((await client.exists('/app')) === undefined) await client.create('/app')
  return (await Promise.all(values.map(value => client.setData('/app', value)))).at(-1)!
}

/** Leaves a hole in the log of a follower, which it returns. */
async function checkHole(ensemble: Ensemble): Promise<Member> {
  const leader = await ensemble.leader()
  const follower = (await ensemble.inMode('follower'))[0]!
  const get = (at: string) => run(`get /app --from ${follower.dataDir} --at ${at} --wait 0s`)
  const logged = async (value: string): Promise<string> => {
    const at = hex((await set(follower, value)).mzxid)
    await until(`it logs ${value}`, async () => (await get(at)).out === `${value}\n`, JAVA_MS)
    return at
  }
  const before = await logged('before')
  await follower.server.kill()
  const missed = await set(leader, 'missed')
  // More than the leader keeps for a DIFF.
  await set(leader, ...Array.from({ length: 600 }, () => 'later'))
  await follower.server.launch()
  await ensemble.awaitServing()
  await logged('after')
  for (const at of [hex(missed.mzxid), new Date(missed.mtime).toISOString()]) {
    assert.match((await get(at)).err, /transactions are missing between/, at)
  }
  assert.equal((await get(before)).out, 'before\n')

  await leader.server.kill()
  await ensemble.awaitServing()
  await logged('in the next epoch')
  return follower
}

/** Curator follows the server lines of /zookeeper/config. */
async function checkCuratorStays({ connectString }: Server): Promise<void> {
  const source = join(import.meta.dirname, '..', 'clients', 'CuratorPeer.java')
  const classPath = await javaProgram(source, await curatorClassPath())
  const args = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-cp', classPath, 'CuratorPeer']
  const java = new Dialogue('java', [...args, connectString], {})
  try {
    await java.ask('add', /^did add 5$/m, JAVA_MS)
    const [, servers = ''] = await java.ask('servers', /^did servers (.+)\n/m, JAVA_MS)
    assert.equal(servers, connectString)
  } finally {
    await java.end()
  }
}

void test("a hole in Apache's log is refused, and Curator stays with a restored copy", async () => {
  const cfg = { syncLimit: 30, initLimit: 40, reconfigEnabled: true }
  const jvm = { 'zookeeper.snapshotSizeFactor': -1 }
  const original = await Ensemble.start([APACHE, APACHE, APACHE], { cfg, jvm })
  let drill: Server | undefined
  try {
    const source = (await checkHole(original)).dataDir
    const dataDir = `${source}-restored`
    const { err, exitCode } = await run(`restore ${source} ${dataDir}`)
    assert.equal(exitCode, 0, err)
    const files = join(dataDir, 'version-2')
    for (const name of ['', ...readdirSync(files)]) {
      assert.equal(statSync(join(files, name)).mode & 0o007, 0, `others may read ${name}`)
    }
    // A standalone server has no server lines with which it would replace the stored ones.
    drill = await startServer('apache', { dataDir })
    await checkCuratorStays(drill)
    await using client = await connect(drill.connectString)
    assert.equal((await client.getData('/app')).text, 'in the next epoch')
  } finally {
    await drill?.stop()
    await original.stop()
  }
})

void test('under a memory limit, a subtree is read or refused', WITH_GROUPS, async () => {
  const cfg = { standaloneEnabled: false, forceSync: 'no' }
  const ensemble = await Ensemble.start([{ kind: 'ours' }], { cfg })
  const groups = new MemoryGroups([200])
  try {
    await groups.prepare()
    const { server, dataDir } = ensemble.member(1)
    await using client = await connect(server.connectString)
    await client.multi([op.create('/large'), op.create('/app', 'small')])
    for (let i = 0; i < 220; i++) await client.create(`/large/${i}`, new Uint8Array(1e6))
    await client.delete('/app')
    const [program = '', ...prefix] = groups.prefixOf(1)
    const zk = [...prefix, process.execPath, ZK, '-server', server.connectString]
    const undo = (...args: string[]) =>
      capture(program, [...zk, 'undo', '--from', dataDir, ...args])
    const small = await undo('/app')
    assert.match(small.stdout, /1 created/, small.stderr)
    assert.match((await undo('/large', '--at', 'now')).stderr, /do not fit into memory/)
  } finally {
    await ensemble.stop()
    groups.stop()
  }
})
