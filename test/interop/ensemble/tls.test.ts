/** TLS between our members and Apache's (quorum.md "TLS between members"). */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { Secret } from '../../../node/config/secret.ts'
import { readTrustStore } from '../../../node/io/tls/key-stores.ts'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { fails, ok } from '../harness/client.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'
import { APACHE, Ensemble, OURS, type Settings, withEnsemble } from './ensemble.ts'
import { awaitJoinTrouble } from './join-trouble.ts'

const NODE_EXISTS = -110
const PASSWORD = 'changeit'

const own = AUTHORITY.issue({ name: 'member', ...LOCALHOST })
const KEYS = pemStores('ssl.quorum.', 'member', own)

/** Writes through every member, and checks that every member shows all writes. */
async function writeAnywhere(ensemble: Ensemble, round: string): Promise<void> {
  for (const member of ensemble.running) {
    const client = await member.connect()
    ok(await client.create(`/${round}-${member.id}`))
    for (const other of ensemble.running) {
      const reader = await other.connect()
      ok(await reader.sync('/'))
      fails(await reader.create(`/${round}-${member.id}`), NODE_EXISTS)
      reader.destroy()
    }
    client.destroy()
  }
}

test('members of both kinds use TLS, with either kind as leader', async () => {
  const cfg = { ...KEYS, sslQuorum: true }
  await withEnsemble([OURS, APACHE, OURS], { cfg }, async ensemble => {
    await writeAnywhere(ensemble, 'first')
    const led = new Set([(await ensemble.leader()).kind])
    while (led.size < 2) {
      const leader = await ensemble.leader()
      await leader.server.kill()
      led.add((await ensemble.awaitLeader(leader)).kind)
      await leader.server.launch()
      await ensemble.awaitServing()
    }
    await writeAnywhere(ensemble, 'second')
  })
})

test('a running ensemble switches to TLS and back, one member after the other', async () => {
  const cfg: Record<string, string | boolean> = { ...KEYS }
  await withEnsemble([OURS, APACHE, OURS], { cfg }, async ensemble => {
    const steps = [
      { portUnification: true, sslQuorum: false },
      { portUnification: true, sslQuorum: true },
      { portUnification: false, sslQuorum: true },
      { portUnification: true, sslQuorum: true },
      { portUnification: true, sslQuorum: false },
      { portUnification: false, sslQuorum: false },
    ]
    for (const [round, step] of steps.entries()) {
      Object.assign(cfg, step)
      for (const member of ensemble.members) {
        await ensemble.replace(member, member.kind)
        await member.server.launch()
        await ensemble.awaitServing()
      }
      await writeAnywhere(ensemble, `round-${round}`)
    }
  })
})

type KeyStoreType = 'JKS' | 'PKCS12'
const QUIET = { stdio: 'pipe' } as const

/** A key store made by keytool from a key and its certificates. */
function keyStore(type: KeyStoreType, name: string, ...texts: readonly string[]): string {
  const pem = tlsFile(`${name}.pem`, ...texts)
  const [p12, path] = [`${pem}.p12`, `${pem}.${type}`]
  const pass = `pass:${PASSWORD}`
  const make = ['pkcs12', '-export', '-in', pem, '-name', 'member', '-out', p12, '-passout', pass]
  execFileSync('openssl', make)
  const from = ['-srckeystore', p12, '-srcstoretype', 'PKCS12', '-srcstorepass', PASSWORD]
  const into = ['-destkeystore', path, '-deststoretype', type, '-deststorepass', PASSWORD]
  execFileSync('keytool', ['-importkeystore', ...from, ...into, '-noprompt'], QUIET)
  return path
}

/** Adds our CA to a store, or creates the store. */
function importAuthority(type: KeyStoreType, path: string): void {
  const ca = tlsFile('ca.pem', AUTHORITY.certificate)
  const to = ['-storetype', type, '-storepass', PASSWORD, '-noprompt']
  execFileSync('keytool', ['-importcert', '-file', ca, '-keystore', path, ...to], QUIET)
}

function javaStores(type: KeyStoreType): Settings {
  const { key, certificate } = AUTHORITY.issue({ name: type, ...LOCALHOST })
  const keys = keyStore(type, type, key, certificate)
  const trusted = `${keys}.trusted`
  importAuthority(type, trusted)
  return {
    'ssl.quorum.keyStore.location': keys,
    'ssl.quorum.keyStore.type': type,
    'ssl.quorum.keyStore.passwordPath': tlsFile(`${type}.password`, PASSWORD),
    'ssl.quorum.trustStore.location': trusted,
    'ssl.quorum.trustStore.type': type,
    'ssl.quorum.trustStore.password': PASSWORD,
  }
}

test('a key store with a key does not make the issuer of that key trusted', async () => {
  const other = new Authority('another authority')
  const { key, certificate } = other.issue({ name: 'member' })
  for (const type of ['JKS', 'PKCS12'] as const) {
    const path = keyStore(type, `both-${type}`, key, certificate, other.certificate)
    const store = { path, password: new Secret(PASSWORD), passwordPath: undefined, type }
    await assert.rejects(readTrustStore(store), /no certificate of an authority/)
    importAuthority(type, path)
    const trusted = await readTrustStore(store)
    const subjects = trusted.map(pem => new X509Certificate(pem).subject)
    assert.deepEqual(subjects, ['CN=zkcluster tests'])
  }
})

test('both kinds of members read the same key stores made by keytool', async () => {
  const [jks, pkcs12] = [javaStores('JKS'), javaStores('PKCS12')]
  const plans = [
    { ...OURS, cfg: jks },
    { ...APACHE, cfg: jks },
    { ...OURS, cfg: pkcs12 },
  ]
  await withEnsemble(plans, { cfg: { sslQuorum: true } }, async ensemble => {
    await writeAnywhere(ensemble, 'stores')
  })
})

test('members accept certificates of two authorities with the same name, issued for a host name', async () => {
  const authorities = [new Authority('authority'), new Authority('authority')]
  const trusted = tlsFile('one-name.pem', ...authorities.map(({ certificate }) => certificate))
  // In FIPS mode Apache does not check the host names of certificates.
  const cfg = { sslQuorum: true, 'fips-mode': false, 'ssl.quorum.hostnameVerification': true }
  const plans = [OURS, APACHE, OURS].map((plan, i) => {
    const subject = { name: 'member', hosts: ['localhost'], addresses: ['192.0.2.1'] }
    const { key, certificate } = authorities[i % 2]!.issue(subject)
    const stores = {
      'ssl.quorum.keyStore.location': tlsFile(`one-name-${i}.pem`, key, certificate),
      'ssl.quorum.trustStore.location': trusted,
    }
    return { ...plan, cfg: stores }
  })
  await withEnsemble(plans, { cfg }, ensemble => writeAnywhere(ensemble, 'one-name'))
})

/** Two members serve. They refuse the third, and one of them logs the reason. */
async function keepsOut(stranger: Settings, cfg: Settings, reason: RegExp): Promise<void> {
  const plans = [OURS, OURS, { ...OURS, cfg: stranger }]
  const ensemble = await Ensemble.prepare(plans, { cfg: { ...KEYS, ...cfg, sslQuorum: true } })
  await ensemble.during(async () => {
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    for (const { server } of [one, two, three]) await server.launch()
    await ensemble.awaitServing([one, two])
    await until('the reason', () => one.logged(reason) !== undefined)
    assert.equal(await three.srvr(), undefined)
  })
}

test('a member with a certificate of another authority is refused', async () => {
  const other = new Authority('another authority')
  const stranger = pemStores(
    'ssl.quorum.',
    'stranger',
    other.issue({ name: 'member', ...LOCALHOST }),
  )
  await keepsOut(stranger, {}, /connection was refused.*certificate/)
})

test('a member with a certificate for another host is refused if names are verified', async () => {
  const wrong = AUTHORITY.issue({ name: 'member', hosts: ['elsewhere.example'] })
  const stranger = pemStores('ssl.quorum.', 'elsewhere', wrong)
  const cfg = { 'ssl.quorum.hostnameVerification': true }
  await keepsOut(stranger, cfg, /connection was refused.*elsewhere\.example/)
})

test('a member that does not trust the others blames TLS, and not the election port', async () => {
  const cfg = pemStores('ssl.quorum.', 'distrustful', own, new Authority('another authority'))
  const plans = [{ ...OURS, cfg: { ...cfg, 'admin.enableServer': true } }, OURS, OURS]
  const ensemble = await Ensemble.prepare(plans, { cfg: { ...KEYS, sslQuorum: true } })
  await ensemble.during(async () => {
    for (const { server } of ensemble.members) await server.launch()
    await awaitJoinTrouble(ensemble.member(1), /connections to member \d fail: .*TLS settings/)
  })
})
