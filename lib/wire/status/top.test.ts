import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rankLoad, shownPath } from './top.ts'

function answer(id: number, requests: number, bytes: number) {
  const paths = [
    { path: '/shared', below: true, requests: 6, bytes: 1 },
    { path: `/${id}`, below: false, requests, bytes },
  ]
  const clients = [{ address: `10.0.0.${id}:1`, session: `0x${id}`, requests, bytes }]
  return { server_id: id, seconds: 1, clients, paths, error: null }
}

test('paths add up over the members, and clients keep their member', () => {
  const answers = [
    [1, answer(1, 10, 5)],
    [2, answer(2, 7, 900)],
  ] as const
  const { clients, paths, isMeasured } = rankLoad(answers, 'requests', 2)
  assert.deepEqual(
    paths.map(row => [shownPath(row), row.requests]),
    [
      ['/shared/*', 12],
      ['/1', 10],
    ],
  )
  assert.deepEqual([clients.map(({ member }) => member), isMeasured], [[1, 2], true])
  assert.equal(rankLoad(answers, 'bytes', 1).clients[0]?.session, '0x2')
  assert.deepEqual(rankLoad(answers, 'watches', 5).clients, [])
})

test('a member without a usable answer is named with the reason', () => {
  const { missing, clients } = rankLoad(
    [
      [1, undefined],
      [2, { error: 'Unknown command: top' }],
      [3, answer(1, 1, 1)],
      [4, { server_id: 4, clients: [null, 'x'] }],
    ],
    'requests',
    5,
  )
  assert.deepEqual(clients, [])
  assert.match(
    missing.map(({ member, reason }) => `${member} ${reason}`).join(),
    /^1 .*not answer,2 .*Apache.*,3 another member[^,]*$/,
  )
})

test('new locks show as their parent, also if each member sees only a few', () => {
  const row = (path: string, requests: number) => ({ path, below: false, requests })
  const answers = [1, 2, 3].map(id => {
    const paths = [
      row(`/locks/job-${id}`, 2),
      row(`/locks/job-${id}/lock-`, 3),
      row('/locks/hot', 50),
      row(`/app/queue/item-${id}`, 2),
      row(`/top-${id}`, 1),
    ]
    return [id, { server_id: id, seconds: 1, paths }] as const
  })
  assert.deepEqual(
    rankLoad(answers, 'requests', 4).paths.map(each => `${shownPath(each)} ${each.requests}`),
    ['/locks/hot 150', '/locks/* 15', '/app/queue/* 6', '/top-1 1'],
  )
})
