/** load.md "Slow requests" */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Log, LogValue } from '../../../lib/base/ports.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestLoop } from '../testing/loop.ts'
import { type Keys, NO_LOG, TestClock, TestMember } from '../testing/member.ts'
import { LINES_PER_STAGE } from './slow-requests.ts'

type Facts = Readonly<Record<string, LogValue>>

function scene(config: Keys = {}, clock: TestClock = new TestClock(), loop = new TestLoop()) {
  const lines: Facts[] = []
  const log: Log = { ...NO_LOG, warn: (_event, facts = {}) => void lines.push(facts) }
  const member = new TestMember({ config, ports: { log, clock, loop } })
  return { member, client: member.connect(), lines, clock }
}

function brief(lines: readonly Facts[]): string[] {
  return lines.map(each =>
    ['operation', 'path', 'stage', 'durationMs'].map(key => String(each[key])).join(' '),
  )
}

test('a slow write is logged with its client, and so is the read behind it', () => {
  const { member, client, lines, clock } = scene()
  client.create('/quick')
  clock.nowMs += 999
  member.settle()
  client.setData('/quick', null)
  client.read(OpCode.getData, '/quick')
  client.delete('/missing')
  clock.nowMs += 1500
  member.settle()
  assert.deepEqual(brief(lines), [
    'setData /quick log 1500',
    'getData /quick order 1500',
    'delete undefined log 1500',
  ])
  assert.deepEqual(
    [lines[0]?.['client'], lines[0]?.['session']],
    ['127.0.0.1:40000', client.session],
  )
  assert.equal(lines[2]?.['error'], 'noNode')
})

test('requests that waited for the member have the stage queue', () => {
  const loop = new TestLoop()
  const { member, client, lines, clock } = scene({}, new TestClock(), loop)
  // The round in which the client has connected goes on for two seconds.
  loop.spentMs += 2000
  client.read(OpCode.exists, '/a')
  client.setData('/', null)
  client.read(OpCode.exists, '/b')
  loop.runUntilIdle()
  clock.nowMs += 5
  member.settle()
  assert.deepEqual(brief(lines), [
    'exists /a queue 2000',
    'setData / queue 2005',
    'exists /b queue 2005',
  ])
})

test('a long read has the stage execution', () => {
  const { member, client, lines, clock } = scene({ slowRequestThresholdMs: 50 })
  const { tree } = member.database
  const find = tree.findBytes.bind(tree)
  tree.findBytes = (...range) => {
    clock.nowMs += 60
    return find(...range)
  }
  client.read(OpCode.getChildren, '/')
  assert.deepEqual(brief(lines), ['getChildren / execution 60'])
})

test('in an ensemble a write waits for the leader or the quorum, unless the own disk was slow', t => {
  const warn = t.mock.method(NO_LOG, 'warn')
  const ensemble = new TestEnsemble(1)
  const clients = ensemble.members.map(member => member.open())
  for (const client of clients) client.attach()
  ensemble.settle()
  for (const isDiskSlow of [false, true]) {
    for (const [i, client] of clients.entries()) client.create(`/${i}-`, null, 2)
    for (const { clock } of ensemble.members) clock.nowMs += 1200
    if (isDiskSlow) ensemble.leader.pipeline.slowRequests.logWritten(1100)
    ensemble.settle()
  }
  assert.deepEqual(brief(warn.mock.calls.map(call => call.arguments[1] ?? {})), [
    'create /0-0000000000 quorum 1200',
    'create /1- leader 1200',
    'create /0-0000000002 log 1200',
    'create /1- leader 1200',
  ])
})

test('a stall causes few lines, and the next line counts the others', () => {
  for (const slowRequestThresholdMs of [1000, 0]) {
    const { member, client, lines, clock } = scene({ slowRequestThresholdMs })
    for (const count of [100, 1]) {
      for (let i = 0; i < count; i++) client.setData('/', null)
      clock.nowMs += 10_000
      member.settle()
    }
    const expected = [...Array<number>(LINES_PER_STAGE).fill(0), 100 - LINES_PER_STAGE]
    assert.deepEqual(
      lines.map(each => each['unlogged']),
      slowRequestThresholdMs > 0 ? expected : [],
    )
  }
})

test('the disk is blamed only if it took half of the wait of this very write', () => {
  const { member, client, lines, clock } = scene()
  const { slowRequests } = member.pipeline
  member.pipeline.role = 'leader'
  for (const diskMs of [999, 1000, 0]) {
    client.setData('/', null)
    clock.nowMs += 2000
    slowRequests.logWritten(diskMs)
    member.settle()
  }
  assert.deepEqual(
    lines.map(line => line['stage']),
    ['quorum', 'log', 'quorum'],
  )
})

test('a long path is cut in the log', () => {
  const { member, client, lines, clock } = scene()
  const path = '/'.padEnd(500, 'x')
  client.create(`${path}y`)
  clock.nowMs += 1000
  member.settle()
  assert.equal(lines[0]?.['path'], `${path}…`)
})
