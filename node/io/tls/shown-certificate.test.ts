/** Which certificate a member presents, and its warnings about one that peers may refuse. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import type { Certificate } from '../../../tools/test-helpers/certificates.ts'
import { AUTHORITY, storeFile, TLS_CONFIG } from '../../../tools/test-helpers/tls-stores.ts'
import { systemTimers } from '../clock.ts'
import { TlsCredentials } from './credentials.ts'

const DAY_MS = 86_400_000
/** Test certificates become valid a day before their creation. */
const ENDED = -0.5

const told: unknown[] = []
const tell = (_event: string, facts?: Readonly<Record<string, unknown>>): void => {
  told.push(facts?.['reason'])
}
const LOG: Log = { trace() {}, debug() {}, info() {}, warn: tell, error: tell }

function load(text: string, more: object = {}, prefix = 'ssl.'): Promise<TlsCredentials> {
  const config = { ...TLS_CONFIG, ...more, keyStore: storeFile('shown.pem', text) }
  return TlsCredentials.load(config, prefix, systemTimers, LOG)
}

function textOf({ key, certificate }: Certificate): string {
  return key + certificate
}

test('of several certificates, the first valid one is presented at any time', async t => {
  const old = AUTHORITY.issue({ name: 'old', days: ENDED })
  const ending = AUTHORITY.issue({ name: 'ending', days: 1 })
  const lasting = AUTHORITY.issue({ name: 'lasting', days: 9 })
  const credentials = await load([old, ending, lasting].map(textOf).join(''))
  const shown = (): string => credentials.certificate.subject
  equal(shown(), 'CN=ending')
  const { options, context } = credentials
  equal(credentials.options, options, 'the same while nothing has changed')
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 2 * DAY_MS })
  equal(shown(), 'CN=lasting')
  equal(credentials.options.key, lasting.key)
  equal(credentials.context === context, false)
})

test('a key store may contain the old certificate of a key beside the renewed one', async () => {
  const old = AUTHORITY.issue({ name: 'old', days: ENDED })
  const renewed = AUTHORITY.issue({ name: 'renewed', renews: old })
  const both = [old.certificate, renewed.certificate]
  for (const certificates of [both, both.toReversed()]) {
    const { certificate } = await load(old.key + certificates.join(''))
    equal(certificate.subject, 'CN=renewed')
  }
})

test('a certificate for client use only is not presented to clients', async () => {
  const extensions = (name: string): object => ({
    extensions: [{ name: 'extKeyUsage', [name]: true }],
  })
  const [client, server] = ['clientAuth', 'serverAuth'].map(name =>
    textOf(AUTHORITY.issue({ name, ...extensions(name) })),
  )
  const both = textOf(AUTHORITY.issue({ name: 'both' }))
  equal((await load(client! + server! + both)).certificate.subject, 'CN=serverAuth')
  // Members are both clients and servers.
  equal((await load(client! + server! + both, {}, 'ssl.quorum.')).certificate.subject, 'CN=both')
})

test('a weak key is reported with its file and a remedy, or allowed', async () => {
  const short = textOf(AUTHORITY.issue({ name: 'short', bits: 1024 }))
  await rejects(load(short), {
    name: 'KeyStoreError',
    message: /shown\.pem: CN=short has an RSA key of 1024 bits.*ssl\.allowWeakCertificates=true$/,
  })
  const allowWeakCertificates = true
  equal((await load(short, { allowWeakCertificates })).certificate.subject, 'CN=short')
  const good = textOf(AUTHORITY.issue({ name: 'good' }))
  equal((await load(short + good)).certificate.subject, 'CN=good')
  told.splice(0)
  const loading = load(textOf(AUTHORITY.issue({ name: 'sha1', digest: 'sha1' })))
  // The OpenSSL of Node.js 24.9 refuses to present such a certificate at all.
  if (process.versions.node.startsWith('24.9.')) {
    return rejects(loading, /CN=sha1 has a signature with SHA-1.*allowWeakCertificates=true$/)
  }
  await loading
  deepEqual(told, ['CN=sha1 has a signature with SHA-1, SHA-256 is needed'])
})
