import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { headerOf } from '../../lib/wire/records/txn-identity.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { mayFollow, sha256 } from './objects.ts'

function deletion(timeMs: bigint) {
  const header = new Writer().long(1n).int(2).long(3n).long(timeMs).int(OpCode.delete)
  return header.string('/a').int(2).long(77n).copy()
}

void test('a segment may follow another form of its predecessor, but no other transaction', () => {
  const withoutDigest = deletion(4n).subarray(0, -12)
  const older = { transactions: 1, sha256: '', afterSha256: sha256(withoutDigest) }
  for (const fields of [older, { ...older, afterHeaderSha256: sha256(headerOf(withoutDigest)) }]) {
    assert.ok(mayFollow(fields, deletion(4n)))
    assert.ok(!mayFollow(fields, deletion(5n)))
  }
})
