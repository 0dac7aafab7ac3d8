import { deepEqual, equal } from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { withStandInCas } from './same-named-cas.ts'

test('authorities with the same name and different keys are replaced by stand-ins', () => {
  const read = ({ certificate }: Authority): X509Certificate => new X509Certificate(certificate)
  const [old, renewed, other] = ['one', 'one', 'other'].map(name => read(new Authority(name)))
  const all = withStandInCas([old!, other!, renewed!]).map(pem => new X509Certificate(pem))
  deepEqual(
    all.map(({ subject }) => subject),
    ['CN=one', 'CN=other'],
  )
  equal(all[0]!.publicKey.asymmetricKeyType, 'x25519')
  equal(String(all[1]), String(other))
  deepEqual(withStandInCas([old!, old!]), [String(old), String(old)], 'the key is the same')
  const limits = { extensions: [{ id: '2.5.29.30', value: '\x30\x00' }] }
  const limited = read(new Authority('one', undefined, limits))
  deepEqual(withStandInCas([old!, limited]), [String(old), String(limited)])
})
