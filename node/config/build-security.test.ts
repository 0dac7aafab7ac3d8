import { deepEqual, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { type Keys, testConfig } from '../pipeline/testing/member.ts'

test('members verify host names if asked to, or outside FIPS mode', () => {
  const table: readonly [Keys, ofServers: boolean, ofCallers: boolean][] = [
    [{}, false, false],
    [{ 'fips-mode': false }, true, true],
    [{ 'ssl.hostnameVerification': true }, false, false],
    [{ 'ssl.quorum.hostnameVerification': true }, true, true],
    [{ 'fips-mode': false, 'ssl.quorum.hostnameVerification': false }, false, false],
    [{ 'fips-mode': false, 'ssl.quorum.clientHostnameVerification': false }, true, false],
  ]
  for (const [keys, ...expected] of table) {
    const { hostnameVerification, clientHostnameVerification } = testConfig(keys, 1).tls.quorum
    deepEqual([hostnameVerification, clientHostnameVerification], expected, JSON.stringify(keys))
  }
})

test('the TLS keys of clients do not affect members, and clients cannot use public CAs', () => {
  const { tls } = testConfig({
    'client.certReload': false,
    'ssl.clientAuth': 'none',
    'ssl.allowWeakCertificates': true,
    'ssl.clientHostnameVerification': true,
  })
  partialDeepStrictEqual(tls, {
    client: {
      reloadCertFiles: false,
      clientAuth: 'none',
      allowWeakCertificates: true,
      clientHostnameVerification: true,
      trustsPublicAuthorities: false,
    },
    quorum: {
      reloadCertFiles: true,
      clientAuth: 'need',
      allowWeakCertificates: false,
      clientHostnameVerification: false,
      trustsPublicAuthorities: true,
    },
  })
})
