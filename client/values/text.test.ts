import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { compactJson, decodeIfUtf8, prettyPrint } from './text.ts'

test('JSON is indented without a change of its values', () => {
  equal(
    prettyPrint('{"id":12345678901234567890,"a":[],"b":[1.0,{"c":"{,}\\""}]}'),
    '{\n  "id": 12345678901234567890,\n  "a": [],\n  "b": [\n    1.0,\n    {\n      "c": "{,}\\""\n    }\n  ]\n}',
  )
  fc.assert(
    fc.property(fc.jsonValue(), value => {
      const lines = prettyPrint(JSON.stringify([value]))!
      deepEqual(
        [lines, compactJson(lines)],
        [JSON.stringify([value], null, 2), JSON.stringify([value])],
      )
    }),
  )
  equal(prettyPrint('\uFEFF{"a":1}\r\n'), '{\n  "a": 1\n}')
  equal(prettyPrint('{"a":'), undefined)
})

test('XML on a single line gets a line for each element, and other XML stays as it is', () => {
  equal(
    prettyPrint('<?xml version="1.0"?><a><b x="1">t</b><c/><d></d><!-- <e><f> --></a>'),
    '<?xml version="1.0"?>\n<a>\n  <b x="1">t</b>\n  <c/>\n  <d></d>\n  <!-- <e><f> -->\n</a>',
  )
  equal(prettyPrint('<a>\n<b/><c/>\n</a>'), undefined)
})

test('a long string is indented, but not a text that would grow too much', () => {
  const long = 'x\\"'.repeat(1 << 20)
  equal(prettyPrint(`["${long}"]`), `[\n  "${long}"\n]`)
  equal(prettyPrint('['.repeat(600_000) + ']'.repeat(600_000)), undefined)
})

test('only valid UTF-8 is text', () => {
  equal(decodeIfUtf8(Uint8Array.of(0xff)), undefined)
  equal(decodeIfUtf8(new TextEncoder().encode('ü\uFFFD')), 'ü\uFFFD')
})
