/** What someone on the network between the operator and real members gets to see. */

import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect as connectTcp, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { connect } from '../../../client/io/connect.ts'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { SESSION_SERVER_NAME } from '../../../lib/wire/session-server-name.ts'
import { MemberClient } from '../../../operator/io/member-client.ts'
import { systemPki } from '../../../operator/io/pki.ts'
import { sessionRoute } from '../../../operator/io/super-user.ts'
import { TreeClient } from '../../../operator/io/tree-client.ts'
import type { Credentials } from '../../../operator/ports/ensemble-api.ts'
import type { KeyPair } from '../../../operator/ports/pki.ts'
import { OURS } from '../ensemble/ensemble.ts'
import { splice } from '../harness/splice.ts'
import { AS, awaitAnswers, HOST, isSettled, launchMembers } from './members.ts'

const REQUEST = { name: 'zk', fromMs: Date.now() - 60_000, untilMs: Date.now() + 3_600_000 }
const NAMES = '*.zk-headless.apps.svc.cluster.local'
const OPEN = [{ scheme: 'world', id: 'anyone', perms: 31 }]
const SHED = { percentage: 1, exemptsOwners: false }

const [CA, OTHER_CA] = await Promise.all([
  systemPki.createAuthority(REQUEST),
  systemPki.createAuthority(REQUEST),
])
const OWN = await systemPki.issue(REQUEST, NAMES, CA)

function trusting({ certificate }: Pick<KeyPair, 'certificate'>, authorities: string): Credentials {
  return { ...AS, trust: { secretName: 'members', certificate, authorities } }
}

async function listen(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening')
  t.after(() => server.close())
  return (server.address() as AddressInfo).port
}

/** Returns ports that lead to a member's, and record what is sent to them. */
async function tap(t: TestContext, member: { admin: number; client: number }) {
  const streams: Buffer[][] = []
  const relay = (port: number): Server =>
    createServer(socket => {
      const chunks: Buffer[] = []
      streams.push(chunks)
      splice(socket, connectTcp(port, HOST))
      socket.on('data', (chunk: Buffer) => chunks.push(chunk))
      t.after(() => socket.destroy())
    })
  const ports = {
    admin: await listen(t, relay(member.admin)),
    client: await listen(t, relay(member.client)),
  }
  const showsPassword = (): boolean =>
    streams.splice(0).some(chunks => Buffer.concat(chunks).includes('secret'))
  return { ports, client: new MemberClient(ports), tree: new TreeClient(ports), showsPassword }
}

async function launch(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'operator-password-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const files = { 'tls.key': OWN.key, 'tls.crt': OWN.certificate, 'ca.crt': CA.certificate }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const cfg = {
    sslQuorum: true,
    'admin.portUnification': true,
    'ssl.quorum.keyStore.location': folder,
    'ssl.quorum.keyStore.type': 'PEM',
    'ssl.quorum.trustStore.location': folder,
    'ssl.quorum.trustStore.type': 'PEM',
  }
  const plan = { ...OURS, cfg }
  const members = await launchMembers(t, [plan, plan, plan])
  const answers = await awaitAnswers(members, isSettled)
  const leader = members[answers.findIndex(each => each.role === 'leader')]!
  const { version } = parseMembership(answers[0]?.membership ?? '', true)
  const follower = members.find(each => each !== leader)!
  return { leader, follower, version, ...(await tap(t, leader.ports)) }
}

test("the operator's password is encrypted, and only a verified member gets it", async t => {
  const { leader, follower, version, client, tree, showsPassword } = await launch(t)
  const removal = { joining: [], leaving: [follower.id], ifVersion: version }
  const create = async (as: Credentials, path: string): Promise<void> => {
    const session = tree.open(HOST, as)
    await session.ensure(path, OPEN).finally(() => session.close())
  }

  await t.test('without TLS, the tap finds it on both ports', async () => {
    await create(AS, '/plain')
    ok(showsPassword())
    equal(await client.shed(HOST, AS, SHED), 0)
    ok(showsPassword())
  })

  await t.test('a member with another CA or other names gets nothing', async () => {
    const neighbour = await systemPki.issue(REQUEST, '*.other.apps.svc.cluster.local', CA)
    const ofOtherCa = await systemPki.issue(REQUEST, NAMES, OTHER_CA)
    for (const [as, why] of [
      [trusting(ofOtherCa, OTHER_CA.certificate), /certificate/],
      [trusting(ofOtherCa, ''), /certificate/],
      [trusting(neighbour, CA.certificate), /unlike that in Secret members/],
      [trusting({ certificate: '' }, ''), /Secret members has no certificate/],
    ] as const) {
      await rejects(create(as, '/refused'), why)
      await rejects(client.reconfig(HOST, as, removal), why)
      match((await client.handOver(HOST, as, undefined)) ?? '', why)
      match((await client.recover(HOST, as, undefined, 'token')) ?? '', why)
      match(String(await client.shed(HOST, as, SHED)), why)
    }
    ok(!showsPassword())
  })

  await t.test('nobody else gets a session on the port of the AdminServer', async () => {
    const tls = { servername: SESSION_SERVER_NAME, rejectUnauthorized: false }
    const address = `${HOST}:${leader.ports.admin}`
    for (const auth of [[], [{ scheme: 'digest', auth: 'super:guess' }]]) {
      await rejects(connect(address, { tls, auth }), { code: 'sessionClosedRequireSaslAuth' })
    }
    await using victim = await connect(leader.server.connectString)
    await rejects(connect(address, { tls, session: victim.session, connectTimeoutMs: 500 }))
    equal(victim.state, 'connected')
  })

  await t.test('every request works, also before the member has loaded a renewal', async () => {
    const as = trusting(await systemPki.issue(REQUEST, NAMES, CA), CA.certificate)
    await create(as, '/encrypted')
    await using zk = await connect(leader.server.connectString)
    deepEqual((await zk.getChildren('/')).children.toSorted(), ['encrypted', 'plain', 'zookeeper'])
    equal(await client.shed(HOST, as, SHED), 0)
    match((await client.recover(HOST, as, undefined, 'outdated')) ?? '', /token|changed|quorum/)
    deepEqual(await client.reconfig(HOST, as, removal), { ok: true })
    equal(await client.handOver(HOST, as, undefined), undefined)
    ok(!showsPassword())
  })
})

test('only a verified member of 0.8.0 can send the operator to the client port', async t => {
  const { createServer } = process.getBuiltinModule('node:https')
  const impostor = await systemPki.issue(REQUEST, NAMES, OTHER_CA)
  const routeTo = async ({ key, certificate: cert }: KeyPair) => {
    const server = createServer({ key, cert }, (_request, response) => response.end('{"id":1}'))
    const ports = { admin: await listen(t, server), client: 2181 }
    return await sessionRoute(HOST, ports, trusting(OWN, CA.certificate))
  }
  equal((await routeTo(OWN)).place.port, 2181)
  await rejects(routeTo(impostor), /no TLS connection/)
})
