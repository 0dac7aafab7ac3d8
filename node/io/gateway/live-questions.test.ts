import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { fakeView } from '../../admin/testing/view.ts'
import { answerQuestion, questionOf } from './live-questions.ts'

test('an answer stays short, although clients may watch paths of a megabyte', () => {
  const long = 'x'.repeat(1 << 20)
  const watches = Array.from(
    { length: 100 },
    (_, i) => [`/${i}${long}`, [1n as SessionId]] as const,
  )
  const question = questionOf('{"ask":"watches","id":1,"count":100}')
  ok(typeof question !== 'string')
  const view = fakeView({ watchesByPath: () => new Map(watches) })
  const text = [...answerQuestion(view, question, 0)].join('')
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
    const question = questionOf(JSON.stringify({ ask: 'sessions', id: 1, count }))
    ok(typeof question !== 'string')
    return JSON.parse([...answerQuestion(view, question, 0)].join(''))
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
  const question = questionOf('{"ask":"sessions","id":1,"from":2}')
  ok(typeof question !== 'string')
  const answer = JSON.parse([...answerQuestion(fakeView(), question, 0, others)].join(''))
  const [{ session, member, watches }] = answer.rows
  deepEqual([answer.total, session, member, watches], [3, '0xfffffffffffffffe', 2, 2])
  deepEqual(answer.missing, [gone])
})
