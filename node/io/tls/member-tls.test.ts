import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { test } from 'node:test'
import { connect } from 'node:tls'
import type { Log } from '../../../lib/base/ports.ts'

import { Authority, type Certificate, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { AUTHORITY, storeFile } from '../../../tools/test-helpers/tls-stores.ts'
import type { Config } from '../../config/config.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import { systemTimers } from '../clock.ts'
import { loadMemberTls } from './member-tls.ts'

const DAY_MS = 86_400_000
const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }

function configOf(lines: readonly string[]): Config {
  return parseZooCfg({
    text: [
      'dataDir=/d',
      'client.certReload=false',
      'sslQuorumReloadCertFiles=false',
      ...lines,
    ].join('\n'),
    path: undefined,
    systemProperties: new Map(),
    readFile: () => undefined,
  })
}

test('the AdminServer accepts a certificate as an identity if the trust store of clients does', async t => {
  const people = new Authority('people')
  const store = (name: string, text: string): string => storeFile(name, text).path
  const own = AUTHORITY.issue({ name: 'member', ...LOCALHOST })
  const config = configOf([
    'secureClientPort=2281',
    'admin.forceHttps=true',
    'admin.needClientAuth=true',
    'ssl.quorum.hostnameVerification=true',
    `ssl.keyStore.location=${store('own.pem', own.key + own.certificate)}`,
    `ssl.quorum.keyStore.location=${store('own.pem', own.key + own.certificate)}`,
    `ssl.trustStore.location=${store('people.pem', people.certificate)}`,
    `ssl.quorum.trustStore.location=${store('both.pem', people.certificate + AUTHORITY.certificate)}`,
  ])
  const { admin, adminSubject } = await loadMemberTls(config, systemTimers, SILENT)
  const onSecure = (socket: Socket): void => void socket.end(`subject ${adminSubject(socket)}`)
  const front = createServer(admin!({ onSecure, onPlain: undefined }))
  t.after(() => front.close())
  await once(front.listen(0, '127.0.0.1'), 'listening')
  const { port } = front.address() as AddressInfo
  const answerTo = async ({ key, certificate: cert }: Certificate): Promise<string> => {
    const ca = AUTHORITY.certificate
    const socket = connect({ host: '127.0.0.1', port, ca, key, cert, servername: 'localhost' })
    const chunks = await socket.toArray()
    return Buffer.concat(chunks).toString()
  }
  // Neither certificate contains the host name of its user.
  assert.equal(await answerTo(people.issue({ name: 'admin' })), 'subject CN=admin')
  assert.equal(await answerTo(AUTHORITY.issue({ name: 'admin' })), 'subject undefined')
})

test('the reported certificate is the one that expires first', async () => {
  const store = (name: string, days: number): string => {
    const { key, certificate } = AUTHORITY.issue({ name, days })
    return storeFile(`${name}.pem`, key + certificate + AUTHORITY.certificate).path
  }
  for (const [clients, others] of [
    [30, 5],
    [5, 30],
  ] as const) {
    const config = configOf([
      'secureClientPort=2281',
      `ssl.keyStore.location=${store('clients', clients)}`,
      'admin.portUnification=true',
      `ssl.quorum.keyStore.location=${store('others', others)}`,
    ])
    const { certificate } = await loadMemberTls(config, systemTimers, SILENT)
    assert.equal(Math.round((certificate('members')!.untilMs - Date.now()) / DAY_MS), others)
    const { fromMs = 0, untilMs = 0 } = certificate() ?? {}
    assert.equal(Math.round((untilMs - Date.now()) / DAY_MS), 5)
    assert.equal(Math.round((Date.now() - fromMs) / DAY_MS), 1)
  }
})
