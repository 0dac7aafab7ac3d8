/** Tests of text formats: words, names, ACLs, dumps. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { dataJson, permsText } from '../client/subtree/znode-json.ts'
import { escapedJson, escapeName, escapeText } from '../lib/base/escape-text.ts'
import { hexDump } from '../lib/base/hex-dump.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { parseAcl } from './acl-text.ts'
import { parseIntegerArgument, readChoiceOption } from './argument-values.ts'
import { decodeData } from './data-text.ts'
import { statText } from './stat-text.ts'
import { matchesWildcard } from './subtree-commands.ts'
import { splitIntoWords } from './words.ts'
import { resolvePath } from './working-path.ts'

test('words are separated by blanks or enclosed in quotation marks', () => {
  assert.deepEqual(splitIntoWords('  set /a "two words"  '), ['set', '/a', 'two words'])
  assert.deepEqual(splitIntoWords(`set /a '{"b": 1}' ""`), ['set', '/a', '{"b": 1}', ''])
  assert.deepEqual(splitIntoWords('set /a {"b":1}'), ['set', '/a', '{"b":1}'])
  assert.deepEqual(splitIntoWords('   '), [])
})

test('text of other users cannot move the cursor, change colours or reorder a line', () => {
  const evil = '\u001b[2J\u009b31mred\u0007\u202egnp.exe\r'
  assert.equal(escapeText(evil), '\\x1b[2J\\x9b31mred\\x07\\u202egnp.exe\\r')
  assert.equal(escapeText('one\r\ntwo\tthree'), 'one\ntwo\tthree')
  assert.equal(escapeName('a\nb\tc'), 'a\\nb\\tc')
  assert.deepEqual(JSON.parse(escapedJson({ evil })), { evil })
  for (const shown of [escapeText(evil), escapeName(evil), escapedJson(evil)]) {
    assert.match(shown, /^[ -~]+$/)
  }
  assert.equal(escapeText('Grüße 😀 שלום'), 'Grüße 😀 שלום')
})

test('an ACL with an invalid part changes nothing', () => {
  assert.deepEqual(parseAcl('world:anyone:r,digest:u:hash=:cdrwa'), [
    { scheme: 'world', id: 'anyone', perms: 1 },
    { scheme: 'digest', id: 'u:hash=', perms: 31 },
  ])
  assert.equal(permsText(31), 'cdrwa')
  assert.equal(permsText(3), 'rw')
  assert.throws(() => parseAcl('world:anyone:r,foo'), /^CommandError: foo does not have the form/)
  assert.throws(() => parseAcl('world:anyone:rz'), /Unknown perm type: z/)
})

test('a hex dump has a row for every 16 bytes', () => {
  const lines = hexDump(new TextEncoder().encode('hello world this\n')).split('\n')
  assert.deepEqual(lines.slice(3, 5), [
    '|00000000| 68 65 6c 6c 6f 20 77 6f 72 6c 64 20 74 68 69 73 |hello world this|',
    '|00000010| 0a                                              |.               |',
  ])
  assert.equal(new Set(lines.slice(2).map(({ length }) => length)).size, 1)
  assert.equal(hexDump(new Uint8Array(0)), '')
})

test('data survives the conversion to JSON and back', () => {
  fc.assert(
    fc.property(fc.oneof(fc.constant(null), fc.uint8Array(), fc.string()), given => {
      const data = typeof given === 'string' ? new TextEncoder().encode(given) : given
      const back = decodeData(JSON.parse(JSON.stringify(dataJson(data))))
      assert.deepEqual(back && [...back], data && [...data])
    }),
  )
  assert.deepEqual(dataJson(Uint8Array.of(0xff)), { base64: '/w==' })
})

test('a star matches any text', () => {
  const yes = ['ab:a*', 'ab:*b', 'ab:ab', 'a-b-c:a*b*c', 'ab:*', 'ab:a*b', 'aXbXb:a*b']
  const no = ['ab:a', 'ab:b*', 'ab:ab*b', 'a:a*a', 'abc:a*d*c']
  const holds = (text: string): boolean => {
    const [name = '', pattern = ''] = text.split(':')
    return matchesWildcard(name, pattern)
  }
  assert.deepEqual([yes.filter(holds), no.filter(holds)], [yes, []])
})

test('a stat has the lines of zkCli.sh', () => {
  const stat = {
    czxid: 1n,
    ctime: 2,
    mzxid: 3n,
    mtime: 4,
    pzxid: 5n,
    cversion: 6,
    version: 7,
    aversion: 8,
    ephemeralOwner: -1n,
    dataLength: 10,
    numChildren: 11,
  } as Stat
  assert.equal(
    statText(stat, ms => `at ${ms}`),
    'cZxid = 0x1\nctime = at 2\nmZxid = 0x3\nmtime = at 4\npZxid = 0x5\ncversion = 6\n' +
      'dataVersion = 7\naclVersion = 8\nephemeralOwner = 0xffffffffffffffff\ndataLength = 10\nnumChildren = 11',
  )
})

test('numbers and choices are read strictly', () => {
  assert.deepEqual(
    ['-1', '10'].map(text => parseIntegerArgument('-v', text, -1, 10)),
    [-1, 10],
  )
  for (const text of ['', '-2', '11', '1.5', '1e1', '0x1'])
    assert.throws(() => parseIntegerArgument('-v', text, -1, 10), /-v is/)
  assert.deepEqual(
    [undefined, 'b'].map(text => readChoiceOption('--by', text, ['a', 'b'])),
    ['a', 'b'],
  )
  assert.throws(() => readChoiceOption('--by', 'c', ['a']), /--by is c/)
})

test('an empty word never stands for the current znode, and scripts need full paths', () => {
  assert.deepEqual(
    ['', './b/', '../..', '/b/..'].map(word => resolvePath('/a', word)),
    ['', '/a/b', '/', '/b/..'],
  )
  assert.equal(resolvePath(undefined, 'a'), 'a')
})
