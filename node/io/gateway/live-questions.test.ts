import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { fakeView } from '../../admin/testing/view.ts'
import type { KindOfWatch } from '../../admin/view.ts'
import { answerLiveQuery, parseLiveQuery } from './live-questions.ts'

const remoteWatches = (session: bigint, ...watches: readonly KindOfWatch[]) => ({
  bySession: new Map([[session as SessionId, watches]]),
  hasChildWatches: true,
})

test('an answer stays short, although clients may watch paths of a megabyte', () => {
  const long = 'x'.repeat(1 << 20)
  const watches = Array.from({ length: 100 }, (_, i) => [`/${i}${long}`, 'data'] as const)
  const question = parseLiveQuery('{"ask":"watches","id":1,"count":100}')
  ok(typeof question !== 'string')
  const view = fakeView({ watches: () => [[1n as SessionId, watches]] })
  const text = [...answerLiveQuery(view, question, 0)].join('')
  equal(JSON.parse(text).rows.length, 100)
  ok(text.length < 1 << 20, `${text.length} characters`)
})

test('a query without rows does not search ephemerals and watches', () => {
  let searched = 0
  const owners = {
    size: 1,
    *[Symbol.iterator]() {
      searched++
      yield [1n as SessionId, []] as const
    },
  }
  const view = fakeView({ ephemerals: () => owners, watches: () => owners })
  const ask = (count: number): unknown => {
    const question = parseLiveQuery(JSON.stringify({ ask: 'sessions', id: 1, count }))
    ok(typeof question !== 'string')
    return JSON.parse([...answerLiveQuery(view, question, 0)].join(''))
  }
  deepEqual(ask(0), { type: 'answer', id: 1, total: 1, rows: [] })
  equal(searched, 0)
  ask(1)
  equal(searched, 2)
})

test('pages of sessions continue with the other members, and name those that are missing', () => {
  const sessions = [5n, -2n].map(id => ({
    sessionId: id as SessionId,
    address: 'b:1',
    timeoutMs: 9,
  }))
  const watches = remoteWatches(-2n, ['/a', 'data'], ['/a', 'children'])
  const gone = { member: 3, reason: 'down' }
  const others = [
    { member: 2, sessions, watches },
    { member: 3, sessions: gone, watches: gone },
  ]
  const question = parseLiveQuery('{"ask":"sessions","id":1,"from":2}')
  ok(typeof question !== 'string')
  const answer = JSON.parse([...answerLiveQuery(fakeView(), question, 0, others)].join(''))
  const [{ session, member, watches: count }] = answer.rows
  deepEqual([answer.total, session, member, count], [3, '0xfffffffffffffffe', 2, 2])
  deepEqual(answer.missing, [gone])
})

const OWN = 0x1000020c7ce0002n as SessionId
const DISCONNECTED = 0x77n as SessionId

const answerTo = (fields: object, others: Parameters<typeof answerLiveQuery>[3] = []) => {
  const question = parseLiveQuery(JSON.stringify({ id: 1, ...fields }))
  ok(typeof question !== 'string')
  const view = fakeView({
    watches: () => [
      [OWN, [['/app', 'recursive']]],
      [OWN, [['/locks', 'children']]],
      [1n as SessionId, [['/locks/a', 'data']]],
      [1n as SessionId, [['/locksmith', 'persistent']]],
    ],
    ephemerals: () =>
      new Map([
        [OWN, ['/member']],
        [DISCONNECTED, ['/locks/a', '/other']],
      ]),
    sessionTimeouts: () => new Map([OWN, 5n as SessionId, DISCONNECTED].map(id => [id, 4000])),
  })
  return JSON.parse([...answerLiveQuery(view, question, 0, others)].join(''))
}
const pathsOf = (fields: object) => answerTo(fields).rows.map(({ path }: { path: string }) => path)

test('watches of all members are found, one page at a time', () => {
  const watches = remoteWatches(2n, ['/b', 'data'], ['/locks/far', 'persistent'])
  const others = [true, false].map((hasChildWatches, i) => ({
    member: 2 + i,
    sessions: [],
    watches: { ...watches, hasChildWatches },
  }))
  const question = { ask: 'watches', path: '/locks/', from: 1, count: 2 }
  const { total, rows, missing } = answerTo(question, others)
  deepEqual([total, missing.length], [4, 1])
  deepEqual(rows, [
    { member: 0, path: '/locks/a', session: '0x1', kind: 'data' },
    { member: 2, path: '/locks/far', session: '0x2', kind: 'persistent' },
  ])
})

test('a filter matches a part of a watched path, and the recursive watches above it', () => {
  for (const [path, ...expected] of [
    ['/lock', '/locks', '/locks/a', '/locksmith'],
    [' /locks/ ', '/locks', '/locks/a'],
    ['SMITH', '/locksmith'],
    ['/app/deep/below', '/app'],
    ['/apple'],
    ['/locksmith/below'],
  ] as const) {
    deepEqual(pathsOf({ ask: 'watches', path }), expected, path)
  }
})

test('the watches and ephemeral znodes of one session are listed', () => {
  deepEqual(pathsOf({ ask: 'watches', session: '0x1000020c7ce0002' }), ['/app', '/locks'])
  deepEqual(pathsOf({ ask: 'ephemerals', session: '0x77' }), ['/locks/a', '/other'])
  deepEqual(pathsOf({ ask: 'ephemerals', session: '0x7' }), [])
})

test('a filter applies to all members, and finds sessions without a connection', () => {
  const sessions = [{ sessionId: 5n as SessionId, address: 'far:1', timeoutMs: 9 }]
  const others = [{ member: 2, sessions, watches: { member: 2, reason: 'late' } }]
  for (const [filter, ...expected] of [
    ['', 3, 0, 2, 1],
    [' C7CE ', 1, 0, 2, 1],
    ['far', 1, 2, null, 0],
    ['0x77', 1, null, null, 2],
    ['/locks/', 1, null, null, 2],
  ]) {
    const { total, rows } = answerTo({ ask: 'sessions', filter }, others)
    deepEqual([total, rows[0].member, rows[0].watches, rows[0].ephemerals], expected)
  }
})

test('invalid queries are refused, and a page has at most 1000 rows', () => {
  const parse = (fields: object) => parseLiveQuery(JSON.stringify({ ask: 'top', id: 0, ...fields }))
  for (const name of ['ask', 'id', 'from', 'count', 'filter', 'path', 'session', 'by'])
    equal(typeof parse({ [name]: -1 }), 'string', name)
  for (const text of ['null', '{']) equal(typeof parseLiveQuery(text), 'string')
  deepEqual(parse({ count: 5000 }), parse({ count: 1000 }))
})
