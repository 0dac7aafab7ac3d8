import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import forge from 'node-forge'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import type { KeyStoreConfig } from '../../config/config.ts'
import { Secret } from '../../config/secret.ts'
import { KeyStoreError, readKeyStore, readTrustStore, type TlsIdentity } from './key-stores.ts'

// test/interop/ensemble/tls.test.ts reads the files of keytool, JKS among them.

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-stores-'))
after(() => rmSync(folder, { recursive: true, force: true }))

const authority = new Authority('authority')
const own = authority.issue({ name: 'own' })
const other = authority.issue({ name: 'other' })
const PASSWORD = 'secret '
const NONE: TlsIdentity = { key: '', certificates: [] }

function store(name: string, content: string | Uint8Array, password?: string): KeyStoreConfig {
  const path = join(folder, name)
  writeFileSync(path, content)
  const secret = password === undefined ? undefined : new Secret(password)
  return { path, password: secret, passwordPath: undefined, type: 'PEM' }
}

function names(certificates: readonly string[]): readonly string[] {
  return certificates.map(pem => new X509Certificate(pem).subject)
}

test('PEM: the certificate of the key comes first, then its issuers, in any input order', async () => {
  const text = authority.certificate + other.certificate + own.certificate + own.key
  const [{ key, certificates } = NONE] = await readKeyStore(store('own.pem', text))
  assert.equal(key, own.key)
  assert.deepEqual(names(certificates), ['CN=own', 'CN=authority'])
})

test('a key can have a password, which a file may contain', async () => {
  const cipher = {
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: PASSWORD,
  } as const
  const locked = createPrivateKey(own.key).export(cipher) + own.certificate
  const passwordPath = join(folder, 'password')
  // In the encoding of Notepad.
  writeFileSync(passwordPath, `\u{feff}${PASSWORD}\r\n`, 'utf16le')
  const [{ key } = NONE] = await readKeyStore({
    ...store('locked.pem', locked, 'wrong'),
    passwordPath,
  })
  assert.equal(key, own.key)
  await assert.rejects(readKeyStore(store('locked.pem', locked, 'wrong')), KeyStoreError)
  const trusted = await readTrustStore(store('locked.pem', locked))
  assert.deepEqual(names(trusted), ['CN=own'], 'trusted certificates need no password')
})

test('PKCS12: keys and authorities are read under any file name', async () => {
  const { pki, pkcs12, asn1 } = forge
  const certificates = [own.certificate, authority.certificate].map(pem =>
    pki.certificateFromPem(pem),
  )
  const pack = (key: forge.pki.rsa.PrivateKey | null): Buffer => {
    const content = pkcs12.toPkcs12Asn1(key, certificates, PASSWORD)
    return Buffer.from(asn1.toDer(content).getBytes(), 'latin1')
  }
  const bytes = pack(pki.privateKeyFromPem(own.key))
  const [found = NONE] = await readKeyStore(store('own.jks', bytes, PASSWORD))
  assert.deepEqual(names(found.certificates), ['CN=own', 'CN=authority'])
  assert.ok(new X509Certificate(own.certificate).checkPrivateKey(createPrivateKey(found.key)))
  const trusted = await readTrustStore(store('all.p12', pack(null), PASSWORD))
  assert.deepEqual(names(trusted), ['CN=own', 'CN=authority'])
  // These certificates belong to the key. Whether they also signed others does not matter here.
  await assert.rejects(readTrustStore(store('own.p12', bytes, PASSWORD)), /no certificate of an/)
  await assert.rejects(readKeyStore(store('own.p12', bytes, 'wrong')), /own\.p12: .*password/i)
})

test('errors name the unusable file', async () => {
  const gone = { path: '/nowhere/k.pem', password: undefined, passwordPath: undefined, type: 'PEM' }
  await assert.rejects(
    readKeyStore(gone as KeyStoreConfig),
    /^KeyStoreError: \/nowhere\/k\.pem: ENOENT/,
  )
  await assert.rejects(readKeyStore(store('a', own.certificate)), /a: no private key; expected/)
  await assert.rejects(
    readKeyStore(store('b', own.key + other.certificate)),
    /b: no certificate of/,
  )
  await assert.rejects(readTrustStore(store('c', own.key)), /c: no certificate of an authority/)
  await assert.rejects(readTrustStore(store('d', 'hello')), /d: neither PEM, PKCS12 nor JKS/)
  await assert.rejects(readTrustStore(store('e', new Uint8Array([0x30, 1, 2]))), KeyStoreError)
  await assert.rejects(readTrustStore(store('f', '')), /f: neither/)
})
