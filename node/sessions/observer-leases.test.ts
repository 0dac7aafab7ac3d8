import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LearnerLease } from './learner-lease.ts'
import { ObserverLeases } from './observer-leases.ts'

const LEASE_MS = 11_000
const NOTHING = { observer: [], joined: [], lost: [] }

function join(leases: ObserverLeases, id: number, atMs: number): LearnerLease {
  const observer = new LearnerLease(LEASE_MS, { clock: atMs, notices: 1 }, atMs)
  observer.newLeaderSent(atMs)
  observer.upToDateSent(id, atMs)
  leases.add(observer, id)
  return observer
}

test('a master reports new observers once, and the lag of the slowest one', () => {
  const leases = new ObserverLeases()
  join(leases, 4, 0)
  join(leases, 5, 300)
  const present = { ...NOTHING, observer: [4, 5], 'observer-lag': 1000 }
  assert.deepEqual(leases.takeReport(1000), { ...present, joined: [4, 5] })
  assert.deepEqual(leases.takeReport(1000), present)
})

test('lost observers are reported once, with the lease that ends last', () => {
  const leases = new ObserverLeases()
  const [early, late] = [join(leases, 4, 0), join(leases, 5, 2000)]
  leases.takeReport(2000)
  leases.lose(late)
  leases.lose(early)
  assert.deepEqual(leases.takeReport(3000), { ...NOTHING, lost: [5, 4], 'lost-lease': 10_000 })
  assert.deepEqual(leases.takeReport(3000), NOTHING)
})

test('an observer that has handed its lease back is not reported as lost', () => {
  const leases = new ObserverLeases()
  const observer = join(leases, 4, 0)
  leases.takeReport(0)
  leases.remove(observer)
  leases.lose(observer)
  assert.deepEqual(leases.takeReport(1000), NOTHING)
})

test('a silent observer is lost when its lease ends', () => {
  const leases = new ObserverLeases()
  join(leases, 4, 0)
  assert.deepEqual(leases.takeReport(LEASE_MS - 1).lost, [])
  assert.deepEqual(leases.takeReport(LEASE_MS).lost, [4])
})

test('a silent observer that sends no notices stays in the reports, with its lag', () => {
  const [leases, older] = [new ObserverLeases(), new LearnerLease(100, {}, 0)]
  older.newLeaderSent(0)
  older.upToDateSent(7, 0)
  leases.add(older, 7)
  assert.partialDeepStrictEqual(leases.takeReport(500), { observer: [7], 'observer-lag': 500 })
})
