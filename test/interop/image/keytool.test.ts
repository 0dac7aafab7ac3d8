/** The keytool of the image as-bitnami, as the init container of Bitnami's chart calls it. */
import { deepEqual, equal, throws } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type { KeyStoreConfig } from '../../../node/config/config.ts'
import { Secret } from '../../../node/config/secret.ts'
import { readKeyStore, readTrustStore } from '../../../node/io/tls/key-stores.ts'
import { Authority } from '../../../tools/test-helpers/certificates.ts'

const SCRIPT = join(import.meta.dirname, '../../../tools/stand-ins/bitnami-keytool.sh')
const PASSWORD = 'two words'

const cwd = mkdtempSync(join(tmpdir(), 'zkcluster-keytool-'))
after(() => rmSync(cwd, { recursive: true }))
const authority = new Authority('authority')
const own = authority.issue({ name: 'own' })

function keytool(...args: readonly string[]): void {
  execFileSync('sh', [SCRIPT, ...args], { cwd, stdio: 'pipe' })
}

function store(name: string): KeyStoreConfig {
  const password = new Secret(PASSWORD)
  return { path: join(cwd, name), password, passwordPath: undefined, type: 'JKS' }
}

test('a member opens the key store, whether or not the chart passes the password', async () => {
  writeFileSync(join(cwd, 'own.pem'), own.key + own.certificate)
  for (const [name, password] of Object.entries({ locked: PASSWORD, open: '' })) {
    const pack = 'pkcs12 -export -in own.pem -out own.p12 -passout'.split(' ')
    execFileSync('openssl', [...pack, `pass:${password}`], { cwd })
    const from = ['-srckeystore', 'own.p12', '-srcstoretype', 'PKCS12', '-srcstorepass', password]
    keytool('-importkeystore', ...from, '-deststorepass', password, '-destkeystore', name)
    equal((await readKeyStore(store(name))).length, 1)
  }
})

test('a member trusts only the first certificate, also after a second run', async () => {
  writeFileSync(join(cwd, 'ca.crt'), authority.certificate + own.certificate)
  for (let run = 0; run < 2; run++) {
    keytool('-import', '-file', 'ca.crt', '-keystore', 'trust', '-storepass', PASSWORD, '-noprompt')
    const trusted = await readTrustStore(store('trust'))
    deepEqual(
      trusted.map(pem => new X509Certificate(pem).subject),
      ['CN=authority'],
    )
  }
})

test('other calls fail with the reason', () => {
  throws(() => keytool('-genkeypair'), /-genkeypair is not supported. This image has no Java/)
})
