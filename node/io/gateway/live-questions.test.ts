import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { fakeView } from '../../admin/testing/view.ts'
import { answerLiveQuery, parseLiveQuery } from './live-questions.ts'

test('an answer stays short, although clients may watch paths of a megabyte', () => {
  const long = 'x'.repeat(1 << 20)
  const watches = Array.from(
    { length: 100 },
    (_, i) => [`/${i}${long}`, [1n as SessionId]] as const,
  )
  const question = parseLiveQuery('{"ask":"watches","id":1,"count":100}')
  ok(typeof question !== 'string')
  const view = fakeView({ watchesByPath: () => new Map(watches) })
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
      yield [1n as SessionId, ['/a']] as const
    },
  }
  const view = fakeView({ ephemerals: () => owners, watchesBySession: () => owners })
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
  const paths = new Map([['0xfffffffffffffffe', ['/a']]])
  const gone = { member: 3, reason: 'down' }
  const others = [
    { member: 2, sessions, watches: { data: paths, children: paths } },
    { member: 3, sessions: gone, watches: gone },
  ]
  const question = parseLiveQuery('{"ask":"sessions","id":1,"from":2}')
  ok(typeof question !== 'string')
  const answer = JSON.parse([...answerLiveQuery(fakeView(), question, 0, others)].join(''))
  const [{ session, member, watches }] = answer.rows
  deepEqual([answer.total, session, member, watches], [3, '0xfffffffffffffffe', 2, 2])
  deepEqual(answer.missing, [gone])
})

const answerTo = (fields: object, others: Parameters<typeof answerLiveQuery>[3]) => {
  const question = parseLiveQuery(JSON.stringify({ id: 1, ...fields }))
  ok(typeof question !== 'string')
  const view = fakeView({
    watchesByPath: () => new Map(['/a', '/ab'].map(path => [path, [1n as SessionId]])),
    childWatchesBySession: () => new Map([[0x1000020c7ce0002n as SessionId, ['/a/own', '/b']]]),
    sessionCounts: () => ({ global: 5, local: 0 }),
  })
  return JSON.parse([...answerLiveQuery(view, question, 0, others)].join(''))
}

test('watches of both kinds and of all members are found in a subtree, one page at a time', () => {
  const data = new Map([['0x2', ['/ab', '/a/far']]])
  const others = [data, undefined].map((children, i) => ({
    member: 2 + i,
    sessions: [],
    watches: { data, children },
  }))
  const { total, rows, missing } = answerTo(
    { ask: 'watches', path: '/a', from: 1, count: 3 },
    others,
  )
  deepEqual([total, missing.length], [5, 1])
  deepEqual(rows, [
    { member: 0, path: '/a/own', session: '0x1000020c7ce0002', isOfChildren: true },
    { member: 2, path: '/a/far', session: '0x2' },
    { member: 2, path: '/a/far', session: '0x2', isOfChildren: true },
  ])
})

test('a filter applies to all members, and unconnected sessions are counted only without one', () => {
  const sessions = [{ sessionId: 5n as SessionId, address: 'far:1', timeoutMs: 9 }]
  const others = [{ member: 2, sessions, watches: { member: 2, reason: 'late' } }]
  for (const [filter, ...expected] of [
    ['', 2, 3, 3, 1],
    [' C7CE ', 1, undefined, 3, 1],
    ['far', 1, undefined, null, 0],
  ]) {
    const { total, unconnected, rows } = answerTo({ ask: 'sessions', filter }, others)
    deepEqual([total, unconnected, rows[0].watches, rows[0].ephemerals], expected)
  }
})

test('invalid queries are refused, and a page has at most 1000 rows', () => {
  const parse = (fields: object) => parseLiveQuery(JSON.stringify({ ask: 'top', id: 0, ...fields }))
  for (const name of ['ask', 'id', 'from', 'count', 'filter', 'path', 'by'])
    equal(typeof parse({ [name]: -1 }), 'string', name)
  for (const text of ['null', '{']) equal(typeof parseLiveQuery(text), 'string')
  deepEqual(parse({ count: 5000 }), parse({ count: 1000 }))
})
