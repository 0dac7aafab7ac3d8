/** `zk` talks only to the servers that were meant, and says only what it knows about them. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect } from '../../../client/io/index.ts'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import { askIdentity } from '../../../lib/wire/status/admin-identity.ts'
import { readMemberReport } from '../../../lib/wire/status/member-report.ts'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { APACHE, Ensemble, OURS } from '../ensemble/ensemble.ts'
import { Server } from '../harness/server.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'

const ADMIN = { 'admin.enableServer': true }
const neighbour = await Ensemble.start([OURS, OURS, OURS], {
  cfg: ADMIN,
  hasClientPortKey: true,
  keepConfig: true,
})
after(() => neighbour.stop())

const adminPortsOf = ({ members }: Ensemble) => members.map(({ ports }) => ports.admin).join()
const adminsOf = ({ members }: Ensemble) =>
  members.map(({ ports }) => `127.0.0.1:${ports.admin}`).join()
const serversOf = ({ members }: Ensemble) => members.map(({ port }) => `127.0.0.1:${port}`).join()

async function said(ensemble: Ensemble, line: string, ports = adminPortsOf(ensemble)) {
  const { out, err, exitCode } = await typed(serversOf(ensemble), [`${line} --admin-port ${ports}`])
  return { text: out + err, exitCode }
}

/** Runs the real program, which reads the variables, and returns its errors. */
function runZk(variables: Record<string, string>, ...args: string[]): Promise<string> {
  const entry = join(import.meta.dirname, '../../../cli/io/zk.ts')
  const env = { ...process.env, ...variables }
  return new Promise(resolve => {
    execFile(process.execPath, [entry, ...args], { env }, (_, _out, err) => resolve(err))
  })
}

async function standalone(cfg: Record<string, string | boolean>) {
  const [port = 0, adminPort = 0] = await freePorts(2)
  const server = new Server('ours', { cfg: { ...ADMIN, ...cfg } }, port, adminPort)
  after(() => server.stop())
  await server.start()
  await until('the AdminServer runs', () => server.log.includes('"event":"serving"'))
  const refused = async () => {
    const state = readMemberReport(
      (await new AdminClient(`127.0.0.1:${adminPort}`).ask('zabstate'))!,
    )
    return (state.troubles.refusals ?? []).filter(({ count }) => count > 0).map(({ kind }) => kind)
  }
  return { server, refused }
}

for (const [name, kind, cfg, gap] of [
  ['without AdminServers', OURS, { 'admin.enableServer': false }, /runs? no AdminServer/],
  ['of Apache', APACHE, ADMIN, /did not identify itself as members? 1/],
] as const) {
  test(`an ensemble ${name} is not mistaken for its neighbour`, async t => {
    const own = await Ensemble.start([kind, kind], { cfg })
    t.after(() => own.stop())
    const leader = (await neighbour.leader()).id
    const wrong = adminPortsOf(neighbour)
    for (const line of ['hand-over', 'recover', 'rebalance --dry-run']) {
      const { text, exitCode } = await said(own, line, wrong)
      match(text, gap, line)
      equal(exitCode, 1, text)
    }
    // Apache's AdminServer is slow to answer its first requests, and zk skips a silent one.
    for (const address of kind === APACHE ? adminsOf(own).split(',') : []) {
      const ask = () => askIdentity(new AdminClient(address))
      await until('it says who it is', async () => !!(await ask())?.electionPorts.length, 30_000)
    }
    const knobs = { isNamed: true }
    for (const command of ['hand-over', 'recover']) {
      const { err } = await typed(serversOf(own), [`${command} ${adminsOf(neighbour)}`], knobs)
      match(err, /does not belong to the ensemble of/, command)
      const byVariable = await runZk({ ZK_SERVER: serversOf(own) }, command, adminsOf(neighbour))
      match(byVariable, /does not belong to the ensemble of/, command)
      if (kind !== APACHE) continue
      const mixed = await typed('', [`${command} ${adminsOf(own)},${adminsOf(neighbour)}`])
      match(mixed.err, /belong to different ensembles/, command)
    }
    equal(
      (await typed(serversOf(neighbour), [`recover ${adminsOf(neighbour)}`], knobs)).exitCode,
      0,
    )
    equal((await neighbour.leader()).id, leader)
    doesNotMatch((await said(own, 'ok-to-stop 1', wrong)).text, /member 3/i)
    if (kind === APACHE) {
      equal((await said(own, 'rebalance --dry-run')).exitCode, 0)
      match((await said(own, 'hand-over')).text, /Unknown command: hand_over.*runs Apache/)
    } else
      match(
        (await said(own, 'status', wrong)).text,
        /^Not checked: .*refused clients\. .* no AdminServer/m,
      )
  })
}

test('a program that is not the AdminServer of a member gets no login', async () => {
  const logins: string[] = []
  let isGuarded = true
  await using other = createServer(({ headers }, response) => {
    if (headers.authorization !== undefined) logins.push(headers.authorization)
    if (isGuarded) response.writeHead(401)
    response.end('{"leader_id":1}')
  })
  await once(other.listen(0, '127.0.0.1'), 'listening')
  const { port } = other.address() as AddressInfo
  for (const line of ['doctor --quick', 'expiries', 'hand-over'])
    await said(neighbour, line, `${port}`)
  isGuarded = false
  for (const line of ['hand-over', 'recover --member 1 --yes'])
    equal((await typed('', [`${line} 127.0.0.1:${port}`])).exitCode, 1)
  other.closeAllConnections()
  deepEqual(logins, [])
})

test('a restart that loses the client port gets no yes, and the loss is named', async () => {
  const leader = await neighbour.leader()
  const { id, server } = neighbour.members.find(member => member !== leader)!
  equal((await said(neighbour, `ok-to-stop --wait 60 ${id}`)).exitCode, 0)
  const settings = readFileSync(server.configFile, 'utf8')
  writeFileSync(server.configFile, settings.replace(/^clientPort.*\n/gm, ''))
  const refused = await said(neighbour, `ok-to-stop ${id}`)
  match(refused.text, /has no client port any more/)
  equal(refused.exitCode, 1)

  await server.terminate()
  await server.launch()
  const { admin } = neighbour.member(id).ports
  await until(
    'it has started',
    async () => !!(await new AdminClient(`127.0.0.1:${admin}`).ask('disk')),
    30_000,
  )
  const finding = new RegExp(`Member ${id} is running without a client port.*\n.*restart it`)
  let text = ''
  await until('the loss is named', async () => {
    text = (await said(neighbour, 'status')).text
    return finding.test(text)
  }).catch(() => match(text, finding))
  doesNotMatch(text, /firewall|is down/)
})

test('the tools without a login are not reported as a refused application', async () => {
  const { server, refused } = await standalone({
    'enforce.auth.enabled': true,
    'enforce.auth.schemes': 'digest',
  })
  await typed(server.connectString, ['status', 'hand-over', 'top --once'])
  const { out, exitCode } = await typed(server.connectString, ['doctor'])
  match(out, /^Not checked: znodes, because the servers require a login/m)
  equal(exitCode, 0, out)
  deepEqual(await refused(), [])
  await typed(server.connectString, ['get /'])
  deepEqual(await refused(), ['loginRequired'])
})

test('neither are they if the root is closed', async () => {
  const { server, refused } = await standalone({})
  await typed(server.connectString, ['setAcl / digest:admin:hash:cdrwa'])
  await typed(server.connectString, ['doctor', 'status', 'top --once'])
  deepEqual(await refused(), [])
  await typed(server.connectString, ['get /'])
  deepEqual(await refused(), ['noAuth'])
})

test('the tools with wrong TLS settings learn why, and are not reported either', async () => {
  const stores = pemStores('ssl.', 'server', AUTHORITY.issue({ name: 'server', ...LOCALHOST }))
  const secure = await standalone({ 'client.portUnification': true, ...stores })
  const { key, certificate: cert } = new Authority('another CA').issue({ name: 'admin' })
  const options = { tls: { key, cert, ca: AUTHORITY.certificate }, connectTimeoutMs: 500 }
  for (const [{ server, refused }, kind, remedy] of [
    [secure, 'certificate', /Give that client a valid certificate/],
    [await standalone({}), 'unexpectedTls', /turn TLS off/],
  ] as const) {
    for (const command of ['status', 'doctor']) {
      const line = `${command} --admin-port ${server.adminPort}`
      match((await typed(server.connectString, [line], { options })).out, remedy)
    }
    deepEqual(await refused(), [])
    await typed(server.connectString, ['get /'], { options })
    deepEqual(await refused(), [kind])
  }
})

test('zk doctor without an AdminServer is not reported as a refused application', async () => {
  const { server, refused } = await standalone({ '4lw.commands.whitelist': 'srvr' })
  const zk = await connect(server.connectString)
  await zk.create('/large', new Uint8Array(900_000))
  await zk.close()
  const [closed] = await freePorts(1)
  match((await typed(server.connectString, [`doctor --admin-port ${closed}`])).out, /\/large/)
  deepEqual(await refused(), [])
})
