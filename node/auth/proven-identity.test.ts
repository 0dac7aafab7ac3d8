import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { type Id, OPEN_ACL } from '../../lib/wire/records/data.ts'
import { hasProvenIdentity } from './proven-identity.ts'

const USER: Id = { scheme: 'digest', id: 'u:hash' }

test('an address or an unknown name proves no identity', () => {
  const address: Id = { scheme: 'ip', id: '10.0.0.7' }
  equal(hasProvenIdentity([address, USER], OPEN_ACL), false)
  equal(hasProvenIdentity([address], [{ perms: 31, id: address }]), false)
  equal(hasProvenIdentity([USER], [{ perms: 31, id: { scheme: 'digest', id: 'u:other' } }]), false)
})

test('a user in the ACL, a certificate and the super user prove an identity', () => {
  equal(hasProvenIdentity([USER], [...OPEN_ACL, { perms: 1, id: USER }]), true)
  equal(hasProvenIdentity([{ scheme: 'x509', id: 'CN=a' }], OPEN_ACL), true)
  equal(hasProvenIdentity([{ scheme: 'super', id: '' }, USER], OPEN_ACL), true)
})
