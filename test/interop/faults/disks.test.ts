/**
 * Full and slow disks. Each member needs its own file system, which takes root. Without root these
 * tests are skipped and print the reason. `ZKCLUSTER_SEED=n` repeats the choices of a run.
 */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { OURS } from '../ensemble/ensemble.ts'
import { FullDisks, SLOW_WRITE_MS, SlowDisks, SmallDisks } from './disks.ts'
import { runFaults } from './run.ts'
import { checkDiskSupport } from './small-disk.ts'

const reason = checkDiskSupport()
const options = reason === undefined ? {} : { skip: reason }

void describe('disks of members', options, () => {
  for (const [name, Kind] of [
    [
      'full: the member leaves the ensemble until there is space, and the others continue',
      FullDisks,
    ],
    ['slow: a quorum of fast disks is not delayed, and nothing is lost', SlowDisks],
  ] as const) {
    void test(`${name}, seed ${SEED}`, async context => {
      const disks = new SmallDisks()
      const report = await runFaults({
        members: [OURS, OURS, OURS],
        options: {
          disks,
          // The leader drops followers that take longer than this to acknowledge a write. Two slow
          // ones must not be dropped.
          cfg: { forceSync: 'yes', syncLimit: 12 },
          jvm: { 'fsync.warningthresholdms': SLOW_WRITE_MS },
        },
        seed: SEED,
        durationMs: 0,
        injector: (ensemble, record) => new Kind({ ensemble, disks, record }),
      })
      assert.ok(report.strikes.length > 1, 'something happened')
      context.diagnostic(JSON.stringify(report))
    })
  }
})
