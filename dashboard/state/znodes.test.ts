import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { splitIntoMessages } from './frames.ts'
import { parseRoute, urlHashOf } from './route.ts'
import { foldersAbove, rowIndexOf, treeRowsOf, visibleRows } from './tree.ts'
import { bytesOfDraft, draftFromBytes, indentedDraft, permsText } from './znode-text.ts'

test('the address contains the view and the znode, with any name', () => {
  for (const path of ['/', '/a/b', '/a b/ü?from=3#', '/%zz/<img>']) {
    deepEqual(parseRoute(urlHashOf('znodes', path, 2)), { view: 'znodes', path, movedFrom: 2 })
  }
  deepEqual(parseRoute('#/znodes/%zz'), { view: 'znodes', path: '/%zz', movedFrom: undefined })
  equal(parseRoute('#/strange').view, 'ensemble')
})

test('the tree has rows for open folders', () => {
  const folders = new Map([
    ['/', ['a', 'b', 'zookeeper']],
    ['/a', ['Xy', 'z']],
  ])
  const lines = (filter?: string): readonly string[] =>
    treeRowsOf(folders, filter).map(({ path }) => path)
  deepEqual(lines(), ['/', '/a', '/a/Xy', '/a/z', '/b', '/zookeeper'])
  deepEqual(
    ['/', '/a/z', '/b/z'].map(path => rowIndexOf(treeRowsOf(folders), path)),
    [0, 3, -1],
  )
  deepEqual(lines('x'), ['/', '/a', '/a/Xy'])
  deepEqual(lines('b'), ['/', '/b'])
  deepEqual(foldersAbove('/a/b/c'), ['/', '/a', '/a/b'])
  deepEqual(foldersAbove('/a'), ['/'])
})

test('of 100,000 rows, only the visible ones are drawn', () => {
  const names = Array.from({ length: 100_000 }, (_, i) => String(i))
  const rows = treeRowsOf(new Map([['/', names]]))
  const { from, to } = visibleRows(rows.length, 32 * 50_000, 640, 32)
  deepEqual([from, to], [49_992, 50_028])
})

test('an edit that changes nothing saves the same bytes', () => {
  const values = ['', 'a\nb', 'a\r\nb\r\n', 'a\r\nb\n', 'ü', '\uFEFF{}', 'a\rb'].map(text =>
    new TextEncoder().encode(text),
  )
  for (const data of [...values, Uint8Array.of(0xff, 0, 0x80)]) {
    deepEqual([...(bytesOfDraft(draftFromBytes(data)) ?? [])], [...data])
  }
  deepEqual(draftFromBytes(Uint8Array.of(0, 0, 0, 5)), { as: 'hex', text: '00 00 00 05' })
  equal(draftFromBytes(new TextEncoder().encode('a\tb\r\n')).as, 'text')
  equal(bytesOfDraft({ as: 'hex', text: '0' }), undefined)
})

test('JSON is indented for editing only if saving restores the unchanged parts', () => {
  const indent = (text: string) => indentedDraft(draftFromBytes(new TextEncoder().encode(text)))
  const draft = indent('{"id":12345678901234567890,"a b":[1.0,"\\u00fc"]}')!
  const saved = bytesOfDraft({ ...draft, text: draft.text.replace('1.0', '2.0') })
  equal(new TextDecoder().decode(saved), '{"id":12345678901234567890,"a b":[2.0,"\\u00fc"]}')
  for (const text of ['{"a": 1}', '{"a":1}\n', '\uFEFF{"a":1}', '{"a":', '<a><b/></a>']) {
    equal(indent(text), undefined, text)
  }
})

test('permissions are described in words', () => {
  equal(permsText(31), 'do everything')
  equal(permsText(5), 'read, create')
  equal(permsText(0), 'do nothing')
})

test('each request is sent in a separate message', () => {
  const frames = splitIntoMessages(Uint8Array.of(0, 0, 0, 1, 7, 0, 0, 0, 2, 8, 9))
  deepEqual(
    frames.map(frame => [...frame]),
    [
      [0, 0, 0, 1, 7],
      [0, 0, 0, 2, 8, 9],
    ],
  )
})
