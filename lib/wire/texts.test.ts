/** The small text formats. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { decodeBase64, encodeBase64, isBase64 } from './base64.ts'
import { digestUserName, isDigestId } from './digest-id.ts'
import { isLostAcl, LOST_ACL_ENTRY, lostZnodesText, orLostAcl } from './lost-acl.ts'
import { parseQuota, printQuota } from './quota-text.ts'
import { BACKUP_GAUGES } from './status/archiver-status.ts'

test('base64 is read with and without padding', () => {
  for (const length of [0, 1, 2, 3, 256]) {
    const bytes = Uint8Array.from({ length }, (_, i) => 255 - i)
    const text = Buffer.from(bytes).toString('base64')
    equal(encodeBase64(bytes), text)
    for (const each of [text, text.replaceAll('=', '')])
      deepEqual([isBase64(each), decodeBase64(each)], [true, bytes])
  }
  deepEqual(['a', 'a=bc', 'ab-_'].filter(isBase64), [])
})

test('a digest id has two parts, and a password may contain colons', () => {
  deepEqual(['a', 'a:', 'a:b', 'a:b::', 'a:b:c'].filter(isDigestId), ['a:b', 'a:b::'])
  deepEqual(['ann:x:y', 'ann'].map(digestUserName), ['ann', 'ann'])
})

test('a hard limit of 0 is a limit', () => {
  for (const [countHardLimit, byteHardLimit] of [
    [0, -1],
    [-1, 0],
    [3, 4],
  ] as const) {
    const numbers = { count: 1, bytes: 2, countHardLimit, byteHardLimit }
    deepEqual(parseQuota(Buffer.from(printQuota(numbers))), { numbers, isMalformed: false })
  }
})

test('an ACL is lost until it has another entry', () => {
  const ann = { ...LOST_ACL_ENTRY, id: 'ann:x' }
  deepEqual([[], [LOST_ACL_ENTRY], [LOST_ACL_ENTRY, ann]].map(isLostAcl), [true, true, false])
  deepEqual([[], [ann]].map(orLostAcl), [[LOST_ACL_ENTRY], [ann]])
  equal(lostZnodesText({ count: 12, paths: ['/a', '/b'] }), '12 znodes (/a, /b and 10 more)')
})

test('each time of the archiver has its own gauge, in seconds', () => {
  for (const [name, field] of Object.entries({
    restorable_from: 'restorableFrom',
    restorable_until: 'restorableUntil',
    last_transaction: 'lastTransactionTime',
    last_copy: 'lastCopyTime',
    last_verification: 'lastVerificationTime',
    last_gap: 'gapUntil',
  })) {
    const status = { reason: 'Behind', [field]: '1970-01-01T00:01:00Z' }
    const values = BACKUP_GAUGES.map(gauge => [gauge.name, gauge.read(status)])
    deepEqual(
      values.filter(([, value]) => value),
      [[`zkcluster_backup_${name}_timestamp_seconds`, 60]],
    )
  }
})
