import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { TestMember } from '../pipeline/testing/member.ts'
import { type CpuTimes, LoadMeter } from './load-meter.ts'

const IDLE = { processMs: 0, threadMs: 0, threadWaitMs: 0, limitCores: Number.POSITIVE_INFINITY }

/** The figures after one second in which the member used `cpu` for `work`. */
function measure(cpu: Partial<CpuTimes>, work?: (member: TestMember) => void) {
  const member = new TestMember()
  const meter = new LoadMeter(member.pipeline)
  meter.sample(IDLE, 0)
  work?.(member)
  meter.sample({ ...IDLE, ...cpu }, 1000)
  return meter.view()
}

function requests(clients: number, reads: number, writes: number) {
  return (member: TestMember) => {
    for (let id = 0; id < clients; id++) {
      const client = member.connect()
      for (let i = 0; i < reads; i++) client.read(OpCode.exists, '/')
      for (let i = 0; i < writes; i++) client.create(`/${id}-${i}`)
      member.settle()
    }
  }
}

test('utilization is relative to the CPU limit, to one core, or to what the machine leaves', () => {
  equal(measure({ processMs: 125, threadMs: 100, limitCores: 0.25 }).utilization, 0.5)
  equal(measure({ processMs: 1200, threadMs: 900, limitCores: 8 }).utilization, 0.9)
  equal(measure({ processMs: 300, threadMs: 300, threadWaitMs: 700 }).utilization, 1)
  equal(measure({ processMs: 10, threadMs: 10, threadWaitMs: 500 }).utilization, 0.02)
})

test('writes are blamed for the load only if there are enough of them', () => {
  const busy = { processMs: 100, limitCores: 0.1 }
  ok(measure(busy, requests(4, 25, 25)).writeUtilization > 0.8)
  ok(measure(busy, requests(4, 250, 1)).writeUtilization < 0.1)
  ok(measure(busy, requests(4, 1, 1)).writeUtilization < 0.1, 'a few very expensive reads')
})

test('a single busy client is told apart from many', () => {
  const shares = [1, 4].map(count => measure({}, requests(count, 50, 0)).busiestClientShare)
  deepEqual(shares, [1, 0.25])
})

test('owners of ephemeral znodes count by their requests, not by their number', () => {
  const { ownerShare } = measure({}, member => {
    requests(3, 10, 0)(member)
    const owner = member.connect()
    owner.create('/lock', null, 1)
    for (let i = 0; i < 300; i++) owner.read(OpCode.exists, '/')
    member.settle()
  })
  equal(ownerShare.toFixed(1), '0.9')
})

test('waiting for a core counts as CPU pressure, which is forgotten after a while', () => {
  const meter = new LoadMeter(new TestMember().pipeline)
  meter.sample(IDLE, 0)
  const pressures = Array.from({ length: 24 }, (_, i) => {
    meter.sample({ ...IDLE, threadMs: 100, threadWaitMs: 3900 }, (i + 1) * 5000)
    return meter.view().cpuPressure
  })
  deepEqual([pressures[0], pressures[12], pressures[23]], [0.8, 0.8, 0])
})

test('the figures cover only recent intervals, and writes of a new epoch count from 0', () => {
  const member = new TestMember()
  const meter = new LoadMeter(member.pipeline)
  const [busy, owner] = [member.connect(), member.connect(), member.connect()]
  owner.create('/lock', null, 1)
  member.settle()
  member.durableZxid = makeZxid(2, 10)
  member.database.lastZxid = makeZxid(1, 9000)
  for (const atMs of [0, 5000, 10_000]) meter.sample(IDLE, atMs)
  for (let i = 0; i < 50; i++) busy.read(OpCode.exists, '/')
  member.database.lastZxid = makeZxid(2, 10)
  meter.sample({ ...IDLE, threadMs: 10_000 }, 15_000)
  const { readsPerSecond, busiestClientShare, ephemeralOwners, writeUtilization } = meter.view()
  deepEqual([readsPerSecond, busiestClientShare, ephemeralOwners, writeUtilization], [5, 1, 1, 0.5])
})
