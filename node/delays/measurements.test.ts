import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { readDelayFrame } from '../../lib/wire/frames/delay-frame.ts'
import { findingKeyOf } from '../../lib/wire/status/slow-members.ts'
import { findSlowMembersAndLinks } from './findings.ts'
import { LastingConditions } from './lasting-conditions.ts'
import { DelayMeasurements, PING_EVERY_MS } from './measurements.ts'

const VOTERS = [1, 2, 3]
const IDS = [...VOTERS, 4]
const STEP_MS = 50
const FAULT_MS = 10_000
const RESENT_AFTER_MS: Readonly<Record<string, number>> = {
  '1 to 2': 5000,
  '1 to 3': 0,
  '2 to 3': 6000,
  '3 to 1': 12_000,
}

interface Scene {
  /** When a frame arrives that is sent at `nowMs`. */
  readonly arrivalMs: (from: number, to: number, nowMs: number) => number
  readonly isPaused?: (id: number, nowMs: number) => boolean
  readonly leaderAt?: (nowMs: number) => number
}

/** Runs three voters and an observer, and returns every finding that any of them has reported. */
function findingsIn({ arrivalMs, isPaused = () => false, leaderAt = () => 3 }: Scene): string[] {
  const reported = new Set<string>()
  let nowMs = 0
  let frames: { from: number; to: number; atMs: number; content: Uint8Array }[] = []
  const members = IDS.map(id => {
    const measurements = new DelayMeasurements(id, {
      tell: (to, content) => frames.push({ from: id, to, atMs: arrivalMs(id, to, nowMs), content }),
      keepOpen: () => {},
      answerChecks: () => {},
      checkPort: () => {},
      takeMovedBytes: () => 0,
    })
    for (const other of IDS) measurements.onVote(other, true)
    return { id, measurements, conditions: new LastingConditions(), dueMs: id * 4 * STEP_MS }
  })
  for (; nowMs < 90_000; nowMs += STEP_MS) {
    for (const member of members.filter(({ id }) => !isPaused(id, nowMs))) {
      const { id, measurements, conditions, dueMs } = member
      if (nowMs < dueMs) continue
      member.dueMs = nowMs + PING_EVERY_MS
      const place = { voters: VOTERS, leader: leaderAt(nowMs), hasYielded: false, writingForMs: 0 }
      measurements.ping(place, nowMs - dueMs, nowMs)
      const found = findSlowMembersAndLinks(measurements.currentReports(nowMs), VOTERS, id)
      conditions.update(new Map(found.map(each => [findingKeyOf(each), each])), nowMs)
      for (const key of conditions.lasting.keys()) reported.add(key.trim())
    }
    const due = frames.filter(({ to, atMs }) => atMs <= nowMs && !isPaused(to, nowMs))
    frames = frames.filter(frame => !due.includes(frame))
    for (const { from, to, content } of due)
      members[to - 1]?.measurements.onFrame(from, readDelayFrame(content)!, nowMs)
  }
  return [...reported]
}

test("a pause of the leader isn't blamed on the observer that has left it", () => {
  const findings = findingsIn({
    arrivalMs: (_from, _to, nowMs) => nowMs,
    isPaused: (id, nowMs) => id === 3 && nowMs >= FAULT_MS && nowMs < FAULT_MS + 20_000,
    leaderAt: nowMs => (nowMs < FAULT_MS + 4000 ? 3 : 2),
  })
  deepEqual(findings, [])
})

test('an outage that is over is not blamed on the links', () => {
  for (const lastsMs of [10_000, 15_000, 20_000]) {
    const arrivalMs: Scene['arrivalMs'] = (from, to, nowMs) => {
      const isCut = nowMs >= FAULT_MS && Math.min(from, to) <= 2
      // TCP resends each direction when its own timeout has passed.
      return isCut
        ? Math.max(nowMs, FAULT_MS + lastsMs + (RESENT_AFTER_MS[`${from} to ${to}`] ?? 3000))
        : nowMs
    }
    deepEqual(findingsIn({ arrivalMs }), [], `${lastsMs} ms`)
  }
})

test('a link that stays slow is reported, however long its round trips take', () => {
  for (const delayMs of [400, 4000]) {
    const arrivalMs: Scene['arrivalMs'] = (from, to, nowMs) =>
      nowMs + (nowMs >= FAULT_MS && from + to === 3 ? delayMs : 0)
    deepEqual(findingsIn({ arrivalMs }), ['link 1 2'], `${delayMs} ms`)
  }
})
