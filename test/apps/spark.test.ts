/** A master of a standalone Spark cluster, which exits as soon as it is disconnected. */
import { equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { type Ensemble, withEnsemble } from '../interop/ensemble/ensemble.ts'
import { serverKinds } from '../interop/harness/server.ts'
import { pause } from '../interop/harness/wait.ts'
import { type Jvm, Jvms } from './jvm.ts'
import { librariesOf } from './libraries.ts'

const REVOKED = /Leadership has been revoked/
/** A disconnected master exits at once, so this is ample time to show that it doesn't. */
const WATCHED_MS = 5000

async function startMaster(jvms: Jvms, servers: string): Promise<Jvm> {
  const [port, webPort] = await freePorts(2)
  const settings = [
    'spark.deploy.recoveryMode=ZOOKEEPER',
    `spark.deploy.zookeeper.url=${servers}`,
    'spark.master.rest.enabled=false',
  ]
  const file = jvms.write('spark.properties', settings.join('\n'))
  const address = ['--host', '127.0.0.1', '--port', `${port}`, '--webui-port', `${webPort}`]
  const main = 'org.apache.spark.deploy.master.Master'
  const master = jvms.start('master', main, ...address, '--properties-file', file)
  await master.logs(/I have been elected leader/)
  return master
}

async function changeLeaders(ensemble: Ensemble, jvms: Jvms): Promise<void> {
  const own = (await ensemble.inMode('follower'))[0]!
  const master = await startMaster(jvms, own.server.connectString)
  // After a kill, the largest id wins the election, so `own` stays a follower. A hand-over may go
  // to any member, so it comes last.
  const stops = own.kind === 'ours' ? (['kill', 'terminate'] as const) : (['terminate'] as const)
  for (const stop of stops) {
    const leader = await ensemble.leader()
    if (leader === own) throw new Error("the master's own member leads")
    await leader.server[stop]()
    if (own.kind === 'apache') break
    await ensemble.awaitServing()
    await leader.server.launch()
    await ensemble.awaitServing()
    await pause(WATCHED_MS)
    ok(master.isRunning, `the master runs after "${stop}":\n${master.log.slice(-2000)}`)
  }
  if (own.kind === 'ours') await own.server.terminate()
  equal(await master.ends(), 0)
  match(master.log, REVOKED)
}

// Spark's web page would otherwise listen on every address.
process.env['SPARK_LOCAL_IP'] = '127.0.0.1'

const TITLES = {
  apache: "Spark's master exits when Apache's leader restarts",
  ours: "Spark's master survives a change of our leader, but not a restart of its own member",
} as const

for (const kind of serverKinds()) {
  void test(TITLES[kind], async t => {
    const jvms = new Jvms(await librariesOf('spark'))
    t.after(() => jvms.stop(!t.passed))
    // With hasClientPortKey, the server list names no client addresses that Curator could move to.
    const options = { cfg: { tickTime: 2000 }, hasClientPortKey: true }
    await withEnsemble([{ kind }, { kind }, { kind }], options, each => changeLeaders(each, jvms))
  })
}
