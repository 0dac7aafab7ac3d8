/** Every kind of member follows changes of its JAAS file. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { jaasFile } from '../harness/jaas.ts'
import { Server } from '../harness/server.ts'
import { until } from '../harness/wait.ts'

const [VOTER, LISTED_OBSERVER, PINNED_OBSERVER] = [1, 2, 3]
const IDS = [VOTER, LISTED_OBSERVER, PINNED_OBSERVER]
const START_MS = 60_000

const jaas = jaasFile({ Server: { user_bob: 'secret', user_eve: 'secret' } })
const ports = await freePorts(4 * IDS.length)

function portsOf(id: number): readonly number[] {
  return ports.slice(4 * (id - 1), 4 * id)
}

function serverOf(myid: number): Server {
  const lines = [VOTER, LISTED_OBSERVER, myid].map(id => {
    const [client, , quorum, election] = portsOf(id)
    const role = id === VOTER ? 'participant' : 'observer'
    return [`server.${id}`, `127.0.0.1:${quorum}:${election}:${role};127.0.0.1:${client}`] as const
  })
  const cfg = {
    initLimit: 20,
    syncLimit: 15,
    standaloneEnabled: false,
    reconfigEnabled: true,
    ...(myid === PINNED_OBSERVER && { peerType: 'observer', 'observer.pinned': true }),
    ...Object.fromEntries(lines),
  }
  const jvm = { 'java.security.auth.login.config': jaas }
  const [client = 0, admin = 0] = portsOf(myid)
  return new Server('ours', { cfg, jvm, myid, keepConfig: true }, client, admin)
}

function logIn(server: Server, user: string): ReturnType<typeof connect> {
  const sasl = { user, password: 'secret' }
  return connect(server.connectString, { sasl, connectTimeoutMs: START_MS })
}

void test('a voter, a listed and a pinned observer lock out a removed user', async t => {
  const servers = IDS.map(serverOf)
  t.after(() => Promise.all(servers.map(server => server.stop())))
  for (const server of servers) await server.launch()
  const sessions = await Promise.all(servers.map(server => logIn(server, 'eve')))
  t.after(() => Promise.all(sessions.map(zk => zk.close())))

  writeFileSync(jaas, readFileSync(jaas, 'utf8').replace('user_eve', 'user_ann'))
  for (const [i, server] of servers.entries()) {
    await until(`member ${IDS[i]} has closed the session`, () => sessions[i]!.isOver, START_MS)
    await assert.rejects(logIn(server, 'eve'), { code: 'authFailed' })
    await (await logIn(server, 'ann')).close()
  }

  // The pinned observer has stored a configuration that doesn't list it.
  const pinned = servers.at(-1)!
  await pinned.terminate()
  await pinned.launch()
  await (await logIn(pinned, 'ann')).close()
})
