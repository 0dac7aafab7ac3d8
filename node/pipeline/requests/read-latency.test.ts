/** What `readlatency` measures: autoscalers and alerts depend on it. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { ConnectionStats } from '../connections/connection-stats.ts'
import { TimedMember } from '../testing/loop.ts'
import { TestMember } from '../testing/member.ts'

test('a read waits for earlier reads of the same chunk', () => {
  let nowMs = 0
  // Every read of the clock takes a millisecond.
  const clock = { wallMs: () => 0, monotonicMs: () => nowMs++ }
  const member = new TestMember({ ports: { clock } })
  const client = member.connect()
  const frames = Array.from({ length: 5 }, () =>
    client.requestFrame(client.takeXid(), OpCode.getData, writer =>
      proto.pathWatch.write(writer, { path: '/', watch: false }),
    ),
  )
  const { readlatency } = member.pipeline.metrics
  const before = readlatency.count
  client.push(Buffer.concat(frames))
  equal(readlatency.count - before, 5)
  equal(readlatency.max, 5)
})

test('a read waits for the sockets that were read before in the same round', () => {
  const member = new TimedMember()
  const clients = [member.connect(), member.connect(), member.connect()]
  member.setCost(1)
  const { readlatency } = member.pipeline.metrics
  for (let round = 1; round <= 2; round++) {
    for (const client of clients) client.read(OpCode.exists, '/')
    equal(readlatency.sum, round * (0 + 1 + 2))
    member.loop.endRound()
  }
})

test('the latencies of a connection start again after a reset', () => {
  const stats = new ConnectionStats()
  for (const scale of [10, 1]) {
    for (const ms of [6, 2, 9, 3]) stats.observe(ms * scale)
    deepEqual(stats.latencies(), {
      lastLatencyMs: 3 * scale,
      minLatencyMs: 2 * scale,
      maxLatencyMs: 9 * scale,
      averageLatencyMs: 5 * scale,
    })
    stats.received = 4
    stats.reset()
    equal(stats.received, 0)
  }
})
