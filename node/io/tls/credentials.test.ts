import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import fs, {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import { Authority, type Certificate } from '../../../tools/test-helpers/certificates.ts'
import { storeFile, TLS_CONFIG } from '../../../tools/test-helpers/tls-stores.ts'
import type { KeyStoreConfig } from '../../config/config.ts'
import { systemTimers } from '../clock.ts'
import { TlsCredentials } from './credentials.ts'

const mount = mkdtempSync(join(tmpdir(), 'zkcluster-secret-'))
after(() => rmSync(mount, { recursive: true, force: true }))

const FILES = ['tls.key', 'tls.crt', 'ca.crt'] as const
const authority = new Authority('authority')
const next = new Authority('next')

const fingerprint = ({ certificate }: Certificate): string =>
  new X509Certificate(certificate).fingerprint256

/**
 * Writes a Secret like kubelets do: the files are links into a folder, through a link
 * that is replaced.
 */
function write(version: string, { key, certificate }: Certificate, trusted: string): void {
  mkdirSync(join(mount, version))
  for (const [i, text] of [key, certificate, trusted].entries()) {
    writeFileSync(join(mount, version, FILES[i]!), text)
  }
  symlinkSync(version, join(mount, '..data_tmp'))
  renameSync(join(mount, '..data_tmp'), join(mount, '..data'))
}

test('a mounted Secret serves as both stores, and is reloaded when Kubernetes renews it', async () => {
  const [old, renewed] = [authority.issue({ name: 'old' }), next.issue({ name: 'renewed' })]
  write('..1', old, authority.certificate)
  for (const name of FILES) symlinkSync(join('..data', name), join(mount, name))
  const store: KeyStoreConfig = {
    path: mount,
    password: undefined,
    passwordPath: undefined,
    type: 'PEM',
  }
  const config = { ...TLS_CONFIG, keyStore: store, trustStore: store }
  const said: string[] = []
  const log: Log = {
    trace() {},
    debug() {},
    info: text => said.push(text),
    warn() {},
    error: text => said.push(text),
  }
  const credentials = await TlsCredentials.load(config, 'ssl.', systemTimers, log)
  const has = (own: Certificate, ca: string): void => {
    const { options } = credentials
    assert.deepEqual([options.key, options.ca], [own.key, [String(new X509Certificate(ca))]])
    assert.equal(credentials.certificate.fingerprint256, fingerprint(own))
  }
  has(old, authority.certificate)
  await credentials.reload()
  assert.deepEqual(said, [], 'nothing has changed')
  write('..2', renewed, next.certificate)
  await credentials.reload()
  has(renewed, next.certificate)
  // An incomplete renewal: the key does not match the certificate.
  write('..3', { key: old.key, certificate: renewed.certificate }, next.certificate)
  await credentials.reload()
  has(renewed, next.certificate)
  assert.deepEqual(said, ['certificates renewed', 'renewed certificates cannot be used'])
})

test('while files are incomplete, missing or unreadable, the old certificates stay in use', async () => {
  const [old, renewed] = [authority.issue({ name: 'old' }), next.issue({ name: 'renewed' })]
  const errors: string[] = []
  const say = (): void => {}
  const error = (event: string): void => void errors.push(event)
  const log: Log = { trace: say, debug: say, info: say, warn: say, error }
  const keyStore = storeFile('renewed.pem', old.key + old.certificate)
  const config = { ...TLS_CONFIG, keyStore }
  const credentials = await TlsCredentials.load(config, 'ssl.', systemTimers, log)
  const before = credentials.context
  const disturb = [
    () => storeFile('renewed.pem', renewed.key + old.certificate),
    () => rmSync(keyStore.path),
    // A link to itself, for which the operating system only returns an error.
    () => symlinkSync(keyStore.path, keyStore.path),
  ]
  for (const [done, step] of disturb.entries()) {
    step()
    // It reports the problem once, however often it checks.
    for (let i = 0; i < 3; i++) await credentials.reload()
    assert.equal(credentials.context, before)
    assert.deepEqual(errors, Array(done + 1).fill('renewed certificates cannot be used'))
  }
  rmSync(keyStore.path)
  storeFile('renewed.pem', renewed.key + renewed.certificate)
  await credentials.reload()
  assert.notEqual(credentials.context, before)
})

test('renewed files that cannot be read at first are read again', async t => {
  const [old, renewed] = [authority.issue({ name: 'old' }), next.issue({ name: 'renewed' })]
  const errors: string[] = []
  const say = (): void => {}
  const error = (event: string): void => void errors.push(event)
  const log: Log = { trace: say, debug: say, info: say, warn: say, error }
  const keyStore = storeFile('stale.pem', old.key + old.certificate)
  const config = { ...TLS_CONFIG, keyStore }
  const credentials = await TlsCredentials.load(config, 'ssl.', systemTimers, log)
  storeFile('stale.pem', renewed.key + renewed.certificate)
  const reading = t.mock.method(fs, 'readFileSync', () => {
    throw Object.assign(new Error('ESTALE: stale file handle, read'), { syscall: 'read' })
  })
  syncBuiltinESMExports()
  for (let i = 0; i < 3; i++) await credentials.reload()
  reading.mock.restore()
  syncBuiltinESMExports()
  assert.equal(credentials.certificate.fingerprint256, fingerprint(old))
  assert.equal(errors.length, 1, 'the problem is reported once')
  await credentials.reload()
  assert.equal(credentials.certificate.fingerprint256, fingerprint(renewed))
})

test('an expired certificate is logged once, also if it expires while in use', async t => {
  const days = 2
  const { key, certificate } = authority.issue({ name: 'ending', days })
  const errors: string[] = []
  const say = (): void => {}
  const error = (event: string): void => void errors.push(event)
  const log: Log = { trace: say, debug: say, info: say, warn: say, error }
  const config = { ...TLS_CONFIG, keyStore: storeFile('ending.pem', key + certificate) }
  const credentials = await TlsCredentials.load(config, 'ssl.', systemTimers, log)
  await credentials.reload()
  assert.deepEqual(errors, [])
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + (days + 1) * 86_400_000 })
  const told = 'the certificate of this member is not valid now, and other members refuse it'
  for (let i = 0; i < 3; i++) await credentials.reload()
  assert.deepEqual(errors, [told])
  await TlsCredentials.load(config, 'ssl.', systemTimers, log)
  assert.deepEqual(errors, [told, told])
})

test('files are read again after their owner or mode was corrected', {
  timeout: 60_000,
}, async () => {
  const { key, certificate } = authority.issue({ name: 'closed' })
  const say = (): void => {}
  const log: Log = { trace: say, debug: say, info: say, warn: say, error: say }
  const keyStore = storeFile('closed.pem', key + certificate)
  const credentials = await TlsCredentials.load(
    { ...TLS_CONFIG, keyStore },
    'ssl.',
    systemTimers,
    log,
  )
  const before = credentials.context
  // The clock of a file system may have a resolution of some milliseconds.
  while (credentials.context === before) {
    chmodSync(keyStore.path, 0o640)
    await credentials.reload()
  }
})

for (const reloadCertFiles of [true, false]) {
  test(`with reloading ${reloadCertFiles ? 'on' : 'off'}, a change of the trust store alone is ${reloadCertFiles ? 'loaded' : 'ignored'}`, async t => {
    t.mock.timers.enable({ apis: ['setInterval'] })
    const log: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
    const trustStore = storeFile('replaced.pem', authority.certificate)
    const config = { ...TLS_CONFIG, trustStore, reloadCertFiles }
    const credentials = await TlsCredentials.load(config, 'ssl.', systemTimers, log)
    storeFile('replaced.pem', next.certificate)
    t.mock.timers.tick(5000)
    await new Promise(setImmediate)
    assert.equal(credentials.authorities[0]?.subject, reloadCertFiles ? 'CN=next' : 'CN=authority')
  })
}
