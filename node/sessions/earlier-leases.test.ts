import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import { EarlierLeases } from './earlier-leases.ts'
import { LeaseMemory } from './lease-memory.ts'
import { LostLeases } from './lost-leases.ts'

const LEASE_MS = 11_000
const LONGEST_MS = 61_000
const VOTERS = [1, 2, 3]

/** Epoch 8 begins at the time 0. */
function begin(): EarlierLeases {
  return new EarlierLeases({
    epoch: 8,
    nowMs: 0,
    listed: VOTERS,
    isQuorum: has => VOTERS.filter(has).length >= 2,
    leaseMs: LEASE_MS,
    longestMs: LONGEST_MS,
  })
}

/** Members 1, 2 and so on join at once with these notes. */
function waitMs(...introductions: PingNotes[]): number {
  const earlier = begin()
  for (const [i, notes] of introductions.entries()) earlier.joined(i + 1, notes, 0)
  return earlier.endMs
}

function informed(epoch: number, then?: (memory: LeaseMemory) => void): PingNotes {
  const memory = new LeaseMemory(LEASE_MS)
  memory.inform(epoch, LEASE_MS, 0, [])
  then?.(memory)
  return memory.notes(0)
}

function formerLeader(epoch: number, holders: number[] | undefined): PingNotes {
  const granted = [new LostLeases().add(holders, 9000, 0)]
  return informed(epoch, memory => memory.led({ epoch, granted, earlierEndMs: 0 }))
}

const RESTARTED = new LeaseMemory(LEASE_MS).notes(0)

test('the wait for an absent leader is short only if its leases are known to be', () => {
  const afterOldVersion = informed(6, memory => memory.follow(undefined, []))
  assert.equal(waitMs(informed(7), informed(7)), LEASE_MS)
  assert.equal(waitMs(informed(7), RESTARTED), LEASE_MS)
  assert.equal(waitMs(informed(6), RESTARTED), LONGEST_MS)
  assert.equal(waitMs(afterOldVersion, afterOldVersion), LONGEST_MS)
})

test('a leader waits for a member that only an earlier leader has listed', () => {
  const withFourth = informed(7, memory => memory.inform(7, LEASE_MS, 0, [1, 2, 3, 4]))
  const hasJustJoined = informed(6, memory => memory.follow(LEASE_MS, [1, 2, 3, 4]))
  const withThree = informed(7, memory => memory.inform(7, LEASE_MS, 0, VOTERS))
  assert.equal(waitMs(informed(7), withFourth, RESTARTED), LEASE_MS)
  assert.equal(waitMs(informed(7), hasJustJoined, RESTARTED), LEASE_MS)
  assert.equal(waitMs(informed(7), withFourth, RESTARTED, informed(7)), 0)
  assert.equal(waitMs(withThree, withThree, RESTARTED), 0)
})

test('a long wait is passed on to the next leader', () => {
  const waiting = informed(7, memory => memory.inform(7, LEASE_MS, 40_000, []))
  assert.equal(waitMs(waiting, waiting), 40_000)
})

test('a restart costs no wait if the other voters know of no unlisted observer', () => {
  const withObserver = informed(7, memory => memory.unlistedUntil(5000))
  assert.equal(waitMs(informed(7), informed(7), RESTARTED), 0)
  assert.equal(waitMs(informed(7), withObserver, RESTARTED), 5000)
  assert.equal(waitMs(informed(7), RESTARTED, RESTARTED), LEASE_MS)
})

test('only the holders that the previous leader names are awaited', () => {
  assert.equal(waitMs(informed(7), formerLeader(7, [1])), 0)
  assert.equal(waitMs(informed(7), formerLeader(7, [1, 3])), 9000)
  assert.equal(waitMs(informed(7), formerLeader(7, undefined)), 9000)
  assert.equal(waitMs(informed(7), formerLeader(6, [1])), LEASE_MS)
})

test('a leader that was cut off has held its own lease until it joins', () => {
  const earlier = begin()
  earlier.joined(1, informed(7), 0)
  earlier.joined(2, informed(7), 0)
  earlier.joined(3, formerLeader(7, [1, 2]), 4000)
  assert.equal(earlier.endMs, 4000)
})

test('a lost lease ends when all its holders have been seen after the loss', () => {
  const lost = new LostLeases()
  const lease = lost.add([2, 4], 11_000, 1000)
  lost.present(2, 1500, 2000)
  lost.present(4, 900, 2000)
  assert.equal(lease.endMs, 11_000)
  lost.present(4, 2500, 3000)
  assert.equal(lease.endMs, 3000)
})

test('a member that joins after the earlier leases have ended does not extend them', () => {
  const earlier = begin()
  earlier.joined(1, {}, LONGEST_MS + 5000)
  assert.equal(earlier.endMs, LONGEST_MS)
})

test('a member cannot shorten the wait by joining a second time', () => {
  const earlier = begin()
  earlier.joined(1, RESTARTED, 0)
  earlier.joined(1, informed(7), 0)
  assert.equal(earlier.endMs, LONGEST_MS)
})
