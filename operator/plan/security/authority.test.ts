import { test } from 'node:test'
import type { CertificateSecret } from '../../ports/observed.ts'
import { ago, assertCases, NOTHING, object, seen, spec, stepOf } from '../testing/cases.ts'
import { observedWhenSettled } from '../testing/observed.ts'
import { manageCertificates } from './certificates.ts'

const managed = await observedWhenSettled({ tls: { members: {} } })
const authority = (change: Partial<CertificateSecret>) =>
  seen({
    certificates: {
      ...managed.certificates!,
      authority: { ...managed.certificates!.authority!, ...change },
    },
  })
const ROTATED = spec({ tls: { members: { rotatedAt: ago(0) } } })
const REPLACED = 'writeCertificates'

test('the CA is replaced on request and in a copy, but never a foreign one', () => {
  assertCases(stepOf(manageCertificates), [seen(managed)], {
    'nothing has changed': [NOTHING],
    'a new rotatedAt': [REPLACED, ROTATED],
    'the same rotatedAt': [NOTHING, ROTATED, authority({ rotatedAt: ago(0) })],
    'a removed rotatedAt': [NOTHING, authority({ rotatedAt: ago(0) })],
    'a copy in another namespace': [REPLACED, authority({ domain: 'other' })],
    unreadable: [REPLACED, authority({ certificate: undefined })],
    foreign: [
      NOTHING,
      ROTATED,
      object('Secret/zk-managed-ca', { controllerUid: undefined, isManaged: false }),
    ],
  })
})
