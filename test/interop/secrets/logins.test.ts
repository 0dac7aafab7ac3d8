/** A password for an AdminServer goes only where the user's TLS settings allow it. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer as createHttpServer, type RequestListener } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { after, before, describe, type TestContext, test } from 'node:test'
import { Authority, LOCALHOST, type Subject } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { checkNamespaceSupport, Namespace } from '../harness/namespace.ts'
import { Server } from '../harness/server.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'

const ROOT = join(import.meta.dirname, '../../..')
const LOGIN = 'super:right-password'
const TRUST = `-Dzookeeper.ssl.trustStore.location=${tlsFile('trusted.pem', AUTHORITY.certificate)}`
const UNVERIFIED = `${TRUST} -Dzookeeper.ssl.hostnameVerification=false`
/** Node.js counts this CA among those of the system. */
const PUBLIC = new Authority('a public CA')
const NODE_EXTRA_CA_CERTS = tlsFile('public.pem', PUBLIC.certificate)

function run(line: readonly string[], variables: Record<string, string>) {
  const env = {
    ...process.env,
    NODE_EXTRA_CA_CERTS,
    ZK_ADMIN_AUTH: `digest ${LOGIN}`,
    ...variables,
  }
  return new Promise<{ out: string; exitCode: number }>(resolve => {
    execFile(line[0]!, line.slice(1), { env }, (error, out, problems) => {
      resolve({ out: out + problems, exitCode: Number(error?.code ?? 0) })
    })
  })
}

const ZK = [process.execPath, join(ROOT, 'cli/io/zk.ts')]

/** Leads as member 1 until it is told to hand over. Without a CA, it speaks plain HTTP. */
async function adminServer(t: TestContext, by?: Authority, subject: Partial<Subject> = LOCALHOST) {
  const logins: string[] = []
  const answer: RequestListener = ({ headers: { authorization } }, response) => {
    if (authorization !== undefined) logins.push(authorization)
    response.end(JSON.stringify({ server_id: 1, leader_id: logins.length === 0 ? 1 : 2 }))
  }
  const { key, certificate: cert } = by?.issue({ name: 'server', ...subject }) ?? {}
  const server = by ? createHttpsServer({ key, cert }, answer) : createHttpServer(answer)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  return { logins, address: `localhost:${(server.address() as AddressInfo).port}` }
}

void describe('the trust store decides who gets a login', () => {
  const unrelated = { hosts: ['unrelated.example'] }
  for (const [label, by, subject, variables, refusal] of [
    ['a trusted server', AUTHORITY, LOCALHOST, { CLIENT_JVMFLAGS: TRUST }, undefined],
    [
      'an unrelated server',
      PUBLIC,
      unrelated,
      { CLIENT_JVMFLAGS: UNVERIFIED },
      /not signed by a CA that is trusted here/,
    ],
    [
      'an unrelated server, whatever is allowed',
      PUBLIC,
      unrelated,
      { CLIENT_JVMFLAGS: UNVERIFIED, ZK_ADMIN_ALLOW: 'http,system-cas' },
      /is for unrelated.example, and not for localhost/,
    ],
    [
      'a proxy with a public CA',
      PUBLIC,
      LOCALHOST,
      { CLIENT_JVMFLAGS: TRUST },
      /set ZK_ADMIN_ALLOW=system-cas/,
    ],
    [
      'that proxy, once it is allowed',
      PUBLIC,
      LOCALHOST,
      { CLIENT_JVMFLAGS: TRUST, ZK_ADMIN_ALLOW: 'system-cas' },
      undefined,
    ],
    ['that proxy, for a user without TLS settings', PUBLIC, LOCALHOST, {}, undefined],
    [
      'a trust store that is missing',
      undefined,
      LOCALHOST,
      { CLIENT_JVMFLAGS: `${TRUST}.pem` },
      /TLS settings cannot be used: .*trusted.pem.pem/,
    ],
    ['plain HTTP on this machine', undefined, LOCALHOST, { CLIENT_JVMFLAGS: TRUST }, undefined],
  ] as const) {
    void test(`${label}: ${refusal === undefined ? 'sent' : 'withheld'}`, async t => {
      const { logins, address } = await adminServer(t, by, subject)
      const { out, exitCode } = await run([...ZK, 'hand-over', address], variables)
      assert.deepEqual(logins, refusal === undefined ? [`digest ${LOGIN}`] : [], out)
      assert.equal(exitCode, refusal === undefined ? 0 : 1, out)
      assert.match(out, refusal ?? /member 2 is the leader now/)
    })
  }

  void test('zkcluster --hand-over follows the same rule, and a mistyped setting is refused', async t => {
    const { logins, address } = await adminServer(t, PUBLIC, unrelated)
    const line = [process.execPath, join(ROOT, 'node/main.ts'), '--hand-over', address]
    assert.match(
      (await run(line, { CLIENT_JVMFLAGS: UNVERIFIED })).out,
      /The login was not sent to/,
    )
    const mistyped = await run(line, { CLIENT_JVMFLAGS: UNVERIFIED, ZK_ADMIN_ALLOW: 'yes' })
    assert.match(mistyped.out, /^ZK_ADMIN_ALLOW must be http, system-cas/)
    assert.deepEqual(logins, [])
  })
})

/** Prints what `zk` writes into connections without TLS. */
const SHOW_PLAINTEXT = tlsFile(
  'show-plaintext.mjs',
  `import { subscribe } from 'node:diagnostics_channel'
  subscribe('http.client.request.start', ({ request }) => {
    if (request.protocol === 'http:') console.error('PLAIN', request.getHeader('authorization'))
  })`,
)

void describe('a member on another machine', { skip: checkNamespaceSupport() ?? false }, () => {
  const MEMBER = '10.77.0.1'
  let there: Namespace
  let here: Namespace
  before(async () => {
    ;[there, here] = await Promise.all([Namespace.make(), Namespace.make()])
    await there.ip(
      'link set lo up',
      'link add lan type bridge',
      `address add ${MEMBER}/24 dev lan`,
      'link set lan up',
    )
    await here.connect(there, 'cable', 'lan', 'net')
    await here.ip('link set lo up', 'address add 10.77.0.2/24 dev net', 'link set net up')
  })
  after(() => {
    for (const each of [there, here]) each.stop()
  })

  async function start(t: TestContext, more: Record<string, boolean>) {
    const [port = 0, adminPort = 0] = await freePorts(2)
    const own = AUTHORITY.issue({ name: 'member', addresses: [MEMBER] })
    const cfg = {
      clientPortAddress: MEMBER,
      'client.portUnification': true,
      'ssl.clientAuth': 'none',
      'admin.enableServer': true,
      'DigestAuthenticationProvider.superDigest': `super:${createHash('sha1').update(LOGIN).digest('base64')}`,
      ...pemStores('ssl.', 'member', own),
      ...pemStores('ssl.quorum.', 'member', own),
      ...more,
    }
    const server = new Server('ours', { cfg, prefix: there.prefix }, port, adminPort)
    t.after(() => server.stop())
    await server.launch()
    await until('the AdminServer runs', () => server.log.includes('"event":"serving"'), 30_000)
    // With a protected znode, the member shows its settings only after a login.
    const protect = ['create', '/protected', 'x', 'digest:ann:hash:cdrwa']
    await run([...here.prefix, ...ZK, '-server', `${MEMBER}:${port}`, ...protect], {})
    return async (command: string, variables: Record<string, string> = {}, from = here) => {
      const { out } = await run([...from.prefix, ...ZK, '-server', `${MEMBER}:${port}`, command], {
        CLIENT_JVMFLAGS: `${TRUST} -Dzookeeper.client.secure=true`,
        NODE_OPTIONS: `--import ${SHOW_PLAINTEXT}`,
        ...variables,
      })
      return {
        out,
        wasPlain: out.includes(`PLAIN digest ${LOGIN}`),
        lacksLogin: /need a login/.test(out),
      }
    }
  }

  void test('a port that speaks both gets the login over HTTPS', async t => {
    const zk = await start(t, { 'admin.portUnification': true })
    for (const ZK_ADMIN_ALLOW of ['', 'http']) {
      const { out, ...seen } = await zk('doctor', { ZK_ADMIN_ALLOW })
      assert.deepEqual(seen, { wasPlain: false, lacksLogin: false }, out)
      assert.match(out, /^PLAIN undefined/m, 'anonymous requests still use HTTP')
    }
  })

  void test('a plain port gets the login only if the user has chosen that', async t => {
    const zk = await start(t, {})
    const { out, ...seen } = await zk('doctor')
    assert.deepEqual(seen, { wasPlain: false, lacksLogin: true }, out)
    assert.equal(
      out.match(/The login was not sent to 10.77.0.1:.* set ZK_ADMIN_ALLOW=http /g)?.length,
      1,
      out,
    )
    for (const [label, variables, from] of [
      ['allowed', { ZK_ADMIN_ALLOW: 'http' }, here],
      ['no TLS settings', { CLIENT_JVMFLAGS: '' }, here],
      ["on the member's machine", {}, there],
    ] as const) {
      const { out: said, ...now } = await zk('doctor', variables, from)
      assert.deepEqual(now, { wasPlain: true, lacksLogin: false }, `${label}: ${said}`)
    }
  })
})
