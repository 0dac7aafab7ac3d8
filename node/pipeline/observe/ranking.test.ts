/** load.md "top" */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AddWatchMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { type MultiOp } from '../../../lib/wire/records/proto.ts'
import {
  LOAD_MEASURING_MS,
  type MemberLoadRanking,
  shownPath,
} from '../../../lib/wire/status/top.ts'
import { decodeUtf8, utf8Bytes } from '../../../lib/wire/utf8.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { TestMember } from '../testing/member.ts'
import { PathTallies, TALLIED_PATHS_MAX } from './path-tallies.ts'
import { LoadCounts, RANKED_CONNECTIONS_MAX } from './ranking.ts'
import { pathsInRequest } from './request-paths.ts'

/** The rates of two seconds with this work. */
function measured(member: TestMember, work: () => void): MemberLoadRanking {
  assert.equal(member.pipeline.ranking.ask().seconds, 0)
  work()
  member.settle()
  member.advance(2000)
  return member.pipeline.ranking.ask()
}

test('requests, writes, bytes, watches and events count for their client and path', () => {
  const member = new TestMember()
  const [reader, writer] = [member.connect(), member.connect()]
  writer.create('/app')
  writer.create('/app/big', new Uint8Array(10_000))
  member.settle()
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }]
  const parts = [
    requestOf('create', { path: '/app/é', data: null, acl, flags: 0 }),
    requestOf('setData', { path: '/app/big', data: new Uint8Array(4000), version: -1 }),
    requestOf('delete', { path: '/app/é', version: -1 }),
  ]
  const { clients, paths } = measured(member, () => {
    for (let i = 0; i < 4; i++) reader.read(OpCode.getData, '/app/big', i === 0)
    reader.ask(OpCode.addWatch, out => out.string('/app').int(AddWatchMode.persistent))
    reader.ping()
    writer.ask(OpCode.multi, out => proto.writeMulti(out, parts))
    writer.read(OpCode.exists, '/app')
  })
  assert.deepEqual(
    clients.map(({ address, requests, writes, watches, events }) => [
      address,
      requests,
      writes,
      watches,
      events,
    ]),
    [
      ['127.0.0.1:40000', 2.5, 0, 1, 1.5],
      ['127.0.0.1:40001', 1, 0.5, 0, 0],
    ],
  )
  assert.deepEqual(
    clients.map(({ bytes }) => Math.floor(bytes / 1000)),
    [20, 2],
  )
  const rows = paths.map(row => [
    shownPath(row),
    row.requests,
    row.writes,
    row.watches,
    row.events,
    Math.floor(row.bytes / 1000),
  ])
  assert.deepEqual(
    rows.sort((a, b) => String(a[0]).localeCompare(String(b[0]))),
    [
      ['/app', 1, 0, 0.5, 1, 0],
      ['/app/big', 2.5, 0.5, 0.5, 0.5, 22],
      ['/app/é', 1, 1, 0, 0, 0],
    ],
  )
})

test('a member counts only while it is asked, and malformed requests do no harm', () => {
  const member = new TestMember()
  const { ranking } = member.pipeline
  const client = member.connect()
  assert.equal(ranking.counts, undefined)
  const top = measured(member, () => {
    for (const type of [OpCode.getData, OpCode.multi, OpCode.setWatches, OpCode.create]) {
      client.ask(type, out => out.int(1000))
    }
    client.read(OpCode.exists, 'no slash')
  })
  assert.deepEqual([top.clients[0]?.requests, top.paths.map(shownPath)], [2.5, ['/*']])
  assert.equal(ranking.ask(), top, 'a second viewer gets the same period')
  member.clock.nowMs += LOAD_MEASURING_MS - 1
  member.timers.ring()
  assert.notEqual(ranking.counts, undefined)
  member.clock.nowMs += 1
  member.timers.ring()
  assert.equal(ranking.counts, undefined)
})

test('very many paths need little memory, and show their subtree beside a busy path', {
  tags: ['slow'],
}, () => {
  const tallies = new PathTallies()
  const count = (path: string): void => {
    const bytes = utf8Bytes(path)
    tallies.of(bytes, 0, bytes.length).requests++
  }
  for (let i = 0; i < 50_000; i++) {
    count(`/users/${i}${'/deep'.repeat(i % 3 === 0 ? 200 : 20)}`)
    if (i % 10 === 5) count('/users/admin')
    if (i >= 25_000) count(`/late/queue/item-${i}`)
  }
  assert.ok(tallies.size <= 2 * TALLIED_PATHS_MAX, `${tallies.size}`)
  assert.deepEqual(
    tallies
      .rows(1)
      .map(row => `${shownPath(row)} ${row.requests}`)
      .sort(),
    ['/late/queue/* 25000', '/users/* 50000', '/users/admin 5000'],
  )
})

test('connections that have ended, or that are too many, count for their address', () => {
  const counts = new LoadCounts(0)
  const ask = (address: string, port: number, isOpen: boolean): void => {
    const client = { remote: { address, port }, sessionId: 1n as never, isOpen }
    counts.request(client, OpCode.whoAmI, false, new Uint8Array(0), 0, 0, 0)
  }
  for (let port = 0; port < 100; port++) ask('10.0.0.1', port, false)
  for (let port = 0; port < RANKED_CONNECTIONS_MAX; port++) ask('10.0.0.2', port, true)
  for (let i = 0; i < 5000; i++) ask(`10.1.${i}`, 1, true)
  const { clients } = counts.top(1)
  assert.ok(clients.length <= 50)
  assert.deepEqual(
    clients.slice(0, 2).map(({ address, session }) => [address, session]),
    [
      ['other addresses', null],
      ['10.0.0.2', null],
    ],
  )
  assert.equal(clients.find(({ address }) => address === '10.0.0.1')?.requests, 100)
})

test('the paths of every part and of every list of watches are found', () => {
  const found = ({ type, write }: MultiOp) => {
    const out = new Writer()
    write(out)
    return pathsInRequest(type, out.bytes, 0, out.length)
      .map(
        ({ start, length, setsWatch }) =>
          decodeUtf8(out.bytes, start, start + length) + (setsWatch ? '!' : ''),
      )
      .join(' ')
  }
  const made = { data: null, acl: [{ perms: 1, scheme: 'ip', id: '::1' }], flags: 0 }
  const ops = [
    requestOf('createTtl', { ...made, path: '/a', ttl: 5n }),
    requestOf('createContainer', { ...made, path: '/b' }),
    requestOf('check', { path: '/c', version: 1 }),
    requestOf('setData', { path: '/d', data: null, version: 1 }),
    requestOf('delete', { path: '/e', version: 1 }),
    requestOf('getData', { path: '/f', watch: true }),
  ]
  assert.equal(found(requestOf('multi', { ops })), '/a /b /c /d /e /f')
  assert.equal(found(requestOf('addWatch', { path: '/a', type: 0 })), '/a!')
  assert.equal(found(requestOf('getChildren2', { path: '/a', watch: true })), '/a!')
  const lists = {
    data: ['/a', '/b'],
    exist: [],
    child: [],
    persistent: [],
    persistentRecursive: ['/c'],
  }
  assert.equal(found(requestOf('setWatches2', { relativeZxid: 0n, ...lists })), '/a! /b! /c!')
})

test('rare paths count for their parent, and a busy one keeps its row', () => {
  const tallies = new PathTallies()
  const of = (path: string) => tallies.of(utf8Bytes(path), 0, path.length)
  of('/a/busy').requests += 100
  for (let i = 0; i < 400; i++) of(`/a/${i}`).requests++
  of('/').requests += 2
  assert.ok(tallies.size < 300)
  assert.deepEqual(
    tallies
      .rows(2)
      .map(row => `${row.path} ${row.below} ${row.requests}`)
      .sort(),
    ['/ false 1', '/a true 200', '/a/busy false 50'],
  )
})

test('restored watches count as watches of their paths, and as one request of their client', () => {
  const { connection } = new TestMember().connect()
  const counts = new LoadCounts(0)
  const record = new Writer().long(0n).int(2).string('/a').string('/b').copy()
  for (const type of [OpCode.setWatches, OpCode.setWatches2, OpCode.ping])
    counts.request(connection, type, false, record, 0, record.length, 16)
  const { clients, paths } = counts.top(1)
  assert.deepEqual(
    [...clients, ...paths].map(({ requests, watches }) => `${requests} ${watches}`),
    ['2 4', '0 2', '0 2'],
  )
})

test("a user's load includes closed connections, and those beyond the limit", () => {
  const counts = new LoadCounts(0, ({ remote }) => (remote.port % 2 === 0 ? 'ann' : ''))
  const count = RANKED_CONNECTIONS_MAX + 100
  for (let port = 0; port < count; port++) {
    const client = { remote: { address: '10.0.0.1', port }, sessionId: 1n, isOpen: port % 3 > 0 }
    counts.request(client as never, OpCode.closeSession, false, new Uint8Array(0), 0, 0, 0)
  }
  assert.deepEqual(
    new Map(counts.top(1).users.map(({ user, requests }) => [user, requests])),
    new Map([
      ['ann', count / 2],
      [null, count / 2],
    ]),
  )
})
