import { deepEqual, equal, notEqual, ok } from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { systemPki as pki } from './pki.ts'

/** X.509 encodes dates from 2050 on in another format. */
const REQUEST = { name: 'zk', fromMs: Date.UTC(2026, 0), untilMs: Date.UTC(2051, 0) }
const [authority, successor] = await Promise.all([
  pki.createAuthority(REQUEST),
  pki.createAuthority(REQUEST),
])
const member = await pki.issue(REQUEST, '*.zk-headless.apps.svc.cluster.local', authority)

test("a member's certificate covers the pods of one ensemble, and can't sign others", () => {
  const parsed = new X509Certificate(member.certificate)
  ok(parsed.checkHost('zk-observers-0.zk-headless.apps.svc.cluster.local'))
  equal(parsed.checkHost('zk-0.zk-headless.other.svc.cluster.local'), undefined)
  deepEqual([parsed.ca, parsed.keyUsage], [false, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']])
  notEqual(parsed.issuer, new X509Certificate(successor.certificate).subject)
})

test('dates, issuers and keys are recognized, and damaged text is ignored', () => {
  const damaged = '-----BEGIN CERTIFICATE-----\nanVuaw==\n-----END CERTIFICATE-----\n'
  const [own, ...cas] = pki.read(
    member.certificate + damaged + authority.certificate + successor.certificate,
  )
  ok(own !== undefined)
  deepEqual([own.fromMs, own.untilMs], [REQUEST.fromMs, REQUEST.untilMs])
  deepEqual(
    cas.map(ca => pki.isIssuedBy(own, ca)),
    [true, false],
  )
  deepEqual(
    [member.key, authority.key, ''].map(key => pki.hasKey(own, key)),
    [true, false, false],
  )
})
