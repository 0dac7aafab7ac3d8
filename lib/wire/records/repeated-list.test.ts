import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JuteError, Reader } from '../reader.ts'
import { Writer } from '../writer.ts'
import { type Acl, readAcls, writeAcl, writeAcls } from './data.ts'

const aclOf = (id: string, perms = 1): Acl[] => [{ perms, id: { scheme: 'sasl', id } }]
const bytesOf = (acl: Acl[]): Uint8Array => new Writer().vector(acl, writeAcl).copy()

test('an ACL is never taken for the similar one before it', () => {
  const ann = aclOf('ann')
  const lists = [ann, ann, aclOf('ana'), aclOf('ana', 3), ann, aclOf('a'.repeat(3000)), ann, []]
  const writer = new Writer()
  for (const list of lists) writeAcls(writer, list)
  assert.deepEqual(Buffer.from(writer.written()), Buffer.concat(lists.map(bytesOf)))
  const reader = new Reader(writer.written())
  const read = lists.map(() => readAcls(reader))
  assert.deepEqual(read, lists)
  assert.equal(read[0], read[1], 'a repeated list is decoded once')
})

test('a known ACL is still refused if it is cut off or above the limit', () => {
  const bytes = bytesOf(aclOf('annabel'))
  readAcls(new Reader(bytes))
  assert.throws(() => readAcls(new Reader(bytes.subarray(0, -1))), JuteError)
  assert.throws(() => readAcls(new Reader(bytes, 5)), JuteError)
})
