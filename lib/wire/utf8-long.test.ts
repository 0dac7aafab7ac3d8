import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeUtf8, utf8Bytes } from './utf8.ts'

test("long text follows Jute's rules where the platform's converters have others", () => {
  const long = 'x'.repeat(100)
  const read = (bytes: Uint8Array): string => decodeUtf8(bytes, 0, bytes.length)
  for (const text of [long, `\ufeff${long}`, `${long}é`]) assert.equal(read(utf8Bytes(text)), text)
  assert.equal(read(utf8Bytes(`${long}😀`)), `${long}\ufffd\ufffd`)
})
