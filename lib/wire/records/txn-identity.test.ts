import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isSameBytes } from '../../base/bytes.ts'
import { OpCode } from '../opcodes.ts'
import { Reader } from '../reader.ts'
import { Writer } from '../writer.ts'
import { readTxn } from './txn.ts'
import { headerChecksumOf, isSameTxn, matchesAncestry, matchesAnyTxnForm } from './txn-identity.ts'

const header = (type: number) => new Writer().long(1n).int(2).long(3n).long(4n).int(type)
const withDigest = (writer: Writer) => writer.int(2).long(77n).copy()

function failedMulti(firstType: number) {
  const writer = header(OpCode.multi).int(2)
  writer.int(firstType).buffer(new Writer().string('/a').copy())
  return withDigest(writer.int(OpCode.error).int(4).int(-101))
}

function create(id: string) {
  const writer = header(OpCode.create).string('/a').buffer(null)
  return writer.int(1).int(31).string('digest').string(id).boolean(false)
}

const DELETE = withDigest(header(OpCode.delete).string('/a'))
const CLOSE = withDigest(header(OpCode.closeSession).strings(['/locks/a']))

const FORMS = {
  'a failed multi': [failedMulti(OpCode.delete), failedMulti(OpCode.error)],
  'a digest that was dropped': [DELETE, DELETE.subarray(0, -12)],
  'closeSession without paths': [CLOSE, CLOSE.subarray(0, 32), CLOSE.subarray(0, 44)],
  'a create in the oldest format': [create('a:b').copy(), create('a:b').int(-1).copy()],
  'an ACL with an emoji': ['😀:b', '\ufffd\ufffd:b'].map(id => withDigest(create(id).int(1))),
}

for (const [name, forms] of Object.entries(FORMS)) {
  test(`${name} is one transaction in all its forms`, () => {
    for (const sent of forms) {
      const checksum = headerChecksumOf(sent)
      for (const own of forms) {
        assert.ok(isSameTxn(own, sent))
        assert.equal(matchesAncestry(own, checksum), true)
        assert.notEqual(
          matchesAnyTxnForm(own, form => isSameBytes(form, sent)),
          false,
        )
        const later = own.with(27, 5)
        assert.ok(!isSameTxn(later, sent))
        assert.equal(matchesAncestry(later, checksum), false)
      }
    }
  })
}

test('whole entries still show a real difference', () => {
  for (const entry of [DELETE, CLOSE]) {
    assert.equal(
      matchesAnyTxnForm(entry, form => isSameBytes(form, entry.with(27, 5))),
      false,
    )
  }
  assert.ok(!isSameTxn(DELETE, withDigest(header(OpCode.delete).string('/b'))))
})

test('a part that Apache has relabelled as an error has the result OK', () => {
  const txns = [0, -101].map(err => ({ type: OpCode.error, err }))
  assert.deepEqual(readTxn(new Reader(failedMulti(OpCode.error))).body, {
    type: OpCode.multi,
    txns,
  })
})
