import assert from 'node:assert/strict'
import { test } from 'node:test'
import { systemHash } from '../io/hash.ts'
import { INVALID_ACL } from './acl.ts'
import { AclFixer } from './acl-fixer.ts'
import { AuthSchemes } from './schemes.ts'
import { x509Scheme } from './x509.ts'

const SCHEMES = new AuthSchemes({
  hash: systemHash,
  digestEnabled: true,
  digestAlgorithm: 'SHA1',
  superDigest: undefined,
  ensembleNames: undefined,
  skipAcl: false,
  sasl: undefined,
})
SCHEMES.add(x509Scheme(undefined))
const NO_WARNINGS = { warn: (event: string) => assert.fail(event) }
const ANN = { scheme: 'digest', id: 'ann:x' }
const BOB = { scheme: 'digest', id: 'bob:x' }

test('a repeated `auth` entry stands for the present client, never for the previous one', () => {
  const fixer = new AclFixer(SCHEMES, 1000, NO_WARNINGS)
  const raw = [{ perms: 31, scheme: 'auth', id: '' }]
  const ids = [BOB]
  assert.deepEqual(fixer.fixUp(raw, [ANN]), [{ perms: 31, id: ANN }])
  assert.deepEqual(fixer.fixUp(raw, ids), [{ perms: 31, id: BOB }])
  ids.push(ANN)
  assert.deepEqual(
    fixer.fixUp(raw, ids),
    ids.map(id => ({ perms: 31, id })),
  )
  assert.equal(fixer.fixUp(raw, []), INVALID_ACL)
})

test('a repeated ACL is checked once, and a different one is checked again', () => {
  const fixer = new AclFixer(SCHEMES, 1000, NO_WARNINGS)
  const raw = [{ perms: 1, ...ANN }]
  assert.equal(fixer.fixUp(raw, [ANN]), fixer.fixUp(raw, [BOB]))
  assert.equal(fixer.fixUp([{ perms: 1, scheme: 'digest', id: 'ann' }], [BOB]), INVALID_ACL)
})

test('the same name in another scheme is another client, also for a later entry', () => {
  const fixer = new AclFixer(SCHEMES, 1000, NO_WARNINGS)
  const raw = [
    { perms: 1, ...BOB },
    { perms: 31, scheme: 'auth', id: '' },
  ]
  const address = { scheme: 'ip', id: '::1' }
  assert.notEqual(fixer.fixUp(raw, [address, ANN]), INVALID_ACL)
  assert.equal(fixer.fixUp(raw, [address, { ...ANN, scheme: 'other' }]), INVALID_ACL)
})

test('an ACL for the empty certificate subject is stored, with one warning', () => {
  const warnings: string[] = []
  const fixer = new AclFixer(SCHEMES, 1000, { warn: event => warnings.push(event) })
  const fixFor = (subject: string) =>
    fixer.fixUp([{ perms: 31, scheme: 'auth', id: '' }], [{ scheme: 'x509', id: subject }])
  fixFor('CN=ann')
  assert.deepEqual(warnings, [])
  assert.deepEqual(fixFor(''), [{ perms: 31, id: { scheme: 'x509', id: '' } }])
  fixFor('')
  assert.deepEqual(warnings, [
    'an ACL names the empty certificate subject, which matches no client',
  ])
})
