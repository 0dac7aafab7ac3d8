/** What every application goes through, on an ensemble of three members. */

import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from 'node:assert/strict'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { type Ensemble, OURS, type Settings, withEnsemble } from '../interop/ensemble/ensemble.ts'
import { KNOWS_SUPER } from '../interop/ensemble/super-user.ts'
import { jaasFile } from '../interop/harness/jaas.ts'
import { until } from '../interop/harness/wait.ts'
import { whileWriting } from '../interop/harness/writer.ts'
import { Administrator } from './administrator.ts'
import { type Jvm, Jvms, STEP_MS } from './jvm.ts'
import { type ApplicationName, librariesOf } from './libraries.ts'
import { assertStored, type Store, writerTo } from './store.ts'

export interface Scene {
  readonly jvms: Jvms
  readonly ensemble: Ensemble
  /** The addresses of all members. */
  readonly servers: string
  readonly administrator: Administrator
}

export interface Application {
  readonly store: Store
  /** Kills the active process, waits until its standby has taken over, and starts it again. */
  failOver(): Promise<void>
  /** Stops all processes, and then starts them. */
  restart(): Promise<void>
  /** For an application that needs the right to create below the root: starts one more process. */
  startAnother?(): Jvm
  /** Further checks while all is well. */
  check?(): Promise<void>
}

export interface Plan {
  readonly libraries: ApplicationName
  /** The application's SASL user. With one, the ensemble rejects anonymous clients. */
  readonly user?: string
  /** The subtrees to which the user is confined, as the manual recommends. */
  readonly paths?: readonly string[]
  /** What the manual adds to zoo.cfg for this application. */
  readonly cfg?: Settings
  start(scene: Scene): Promise<Application>
}

/** Production settings, instead of the short timeouts of the other tests. */
const CFG = {
  tickTime: 2000,
  initLimit: 10,
  syncLimit: 5,
  forceSync: null,
  extendedTypesEnabled: null,
  'autopurge.purgeInterval': 1,
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
}

/** What the operator writes for `auth.required`. */
const LOGINS = {
  'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
  letAnySaslUserDoX: 'authenticated',
  'enforce.auth.enabled': true,
  'enforce.auth.schemes': 'sasl,super',
}

export async function testApplication(t: TestContext, plan: Plan): Promise<void> {
  const { user, paths = [] } = plan
  const jvms = new Jvms(await librariesOf(plan.libraries))
  const jvm = { ...KNOWS_SUPER }
  if (user !== undefined) {
    const users = { [`user_${user}`]: 'secret', [`subtrees_${user}`]: paths.join() }
    jvm['java.security.auth.login.config'] = jaasFile({ Server: users })
    const jaas = jaasFile({ Client: { username: user, password: 'secret' } })
    jvms.flags.push(`-Djava.security.auth.login.config=${jaas}`, '-Dzookeeper.fips-mode=false')
  }
  const cfg = { ...CFG, ...(user !== undefined && LOGINS), ...plan.cfg }
  await withEnsemble([OURS, OURS, OURS], { cfg, jvm, keepConfig: true }, async ensemble => {
    const administrator = new Administrator(ensemble)
    const scene = { jvms, ensemble, servers: administrator.servers, administrator }
    let hasFailed = true
    try {
      await goThrough(t, scene, await plan.start(scene), user)
      hasFailed = false
    } finally {
      await jvms.stop(hasFailed)
    }
  })
}

async function goThrough(
  t: TestContext,
  scene: Scene,
  application: Application,
  user: string | undefined,
): Promise<void> {
  const { jvms, ensemble, administrator } = scene
  const writer = writerTo(application.store)
  const step = async (name: string, work: () => Promise<void>): Promise<void> => {
    await whileWriting([writer], async () => {
      await work()
      await writer.more(3, STEP_MS)
    })
    await assertStored(application.store, writer.acknowledged)
    await application.check?.()
    const { acknowledged, failures } = writer
    const counts = `${acknowledged.length} writes acknowledged and ${failures.length} failed so far`
    console.log(`${t.name}, after ${name}: ${counts}`)
  }
  await step('the start', async () => {})

  const processes = jvms.running
  await step('a rolling restart that makes session passwords secret', () =>
    protectSessions(ensemble),
  )
  await step('a killed leader', () => killLeader(ensemble))
  for (const { name, isRunning, log } of processes) {
    ok(isRunning, `${name} has ended`)
    doesNotMatch(log, /session 0x\w+ has expired/i, `${name} has lost its session`)
  }

  await step('its own failover', () => application.failOver())

  await step('the advice of zk doctor and a restart', async () => {
    deepEqual(await administrator.followDoctor(), ['root-acl'])
    deepEqual(await administrator.followDoctor(), [])
    await application.restart()
  })

  if (user === undefined) return
  await step('closeRoot and a restart', async () => {
    await closeRoot(scene, application, user)
    deepEqual(await administrator.followDoctor(), [])
    await application.restart()
  })
}

/** Does what `zk doctor` recommends to an existing ensemble, and waits for the last stage. */
async function protectSessions(ensemble: Ensemble): Promise<void> {
  const { members } = ensemble
  for (const { server } of members)
    appendFileSync(server.configFile, '\nsession.passwords=secret\n')
  await restartMembers(ensemble)
  const files = members.map(({ dataDir }) => join(dataDir, 'sessionSecret'))
  const isSecret = (file: string): boolean =>
    existsSync(file) && readFileSync(file, 'utf8').split(' ')[1] === 'secret'
  await until('the session passwords are secret', () => files.every(isSecret), STEP_MS, 200)
}

async function restartMembers(ensemble: Ensemble): Promise<void> {
  const leader = await ensemble.leader()
  for (const { server } of [...ensemble.members.filter(each => each !== leader), leader]) {
    await server.terminate()
    await server.launch()
    await ensemble.awaitServing()
  }
}

async function killLeader(ensemble: Ensemble): Promise<void> {
  const { server } = await ensemble.leader()
  await server.kill()
  await ensemble.awaitServing()
  await server.launch()
  await ensemble.awaitServing()
}

/** An application that needs `rootUsers` must really fail without it, and the doctor must warn. */
async function closeRoot(
  { administrator }: Scene,
  application: Application,
  user: string,
): Promise<void> {
  await administrator.closeRoot([])
  const another = application.startAnother?.()
  if (another === undefined) return
  notEqual(await another.ends(), 0)
  match(another.log, /NoAuth/)
  const [finding, ...others] = await administrator.findings()
  equal(finding?.check, 'root-create')
  deepEqual(others, [])
  match(finding.remedy, /rootUsers/)
  await administrator.closeRoot([user])
}
