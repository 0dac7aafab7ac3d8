import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { TrafficMeter } from './traffic.ts'

/** The rate in bytes a second, whether a learner is synchronised, and whether that is heavy. */
const CASES: Readonly<Record<string, readonly [number, boolean, boolean]>> = {
  'writes fill a line of 10 Mbit/s': [1_250_000, false, true],
  'ten large writes a second begin together with a delay': [400_000, false, false],
  'a snapshot fills a line of 8 Mbit/s': [1_000_000, true, true],
  'a snapshot fills a line of 1 Mbit/s': [125_000, true, true],
  'a snapshot crawls over a lossy link': [20_000, true, false],
}

test('traffic excuses slow links only if it can have filled them', () => {
  for (const [name, [bytesPerSecond, isTransferring, expected]] of Object.entries(CASES)) {
    const meter = new TrafficMeter()
    meter.isHeavy(1000, false, 0)
    meter.isTransferring = isTransferring
    equal(meter.isHeavy(bytesPerSecond, true, 10_000), expected, name)
  }
})
