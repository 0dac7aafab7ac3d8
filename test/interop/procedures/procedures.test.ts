/**
 * The quickest procedures of `npm run procedures`, beside Apache. `ZKCLUSTER_SEED=n` repeats the
 * order in which members start.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import type { View } from '../wrong-disks/ensemble-setup.ts'
import { casesOf } from './cases.ts'
import { worseThan } from './compare.ts'
import { runCase } from './run.ts'

const QUICK = ['fail-back+no-standalone', 'grow-from-image+', 'restore-beside-dead+stopped']

for (const each of QUICK.flatMap(casesOf)) {
  void test(`${each.name} is not worse than on Apache, seed ${SEED}`, async context => {
    const [ours, apache] = await Promise.all([
      runCase(each, 'ours', SEED),
      runCase(each, 'apache', SEED),
    ])
    for (const note of ours.notes) context.diagnostic(note)
    for (const fault of apache.faults) context.diagnostic(`Apache, ${fault}`)
    assert.deepEqual(ours.faults, [], each.procedure.title)
    assert.deepEqual(worseThan(apache.views, ours.views), [])
    assert.equal(apache.views.length, ours.views.length, 'Apache gets to the end too')
  })
}

void test('the comparison names each way to be worse, and no way to be better', () => {
  const good: View = {
    when: 'back',
    serving: [1, 2, 3],
    served: ['first', 'outage'],
    takesWrites: true,
    isOneTree: true,
  }
  const bad = { ...good, serving: [2, 3], served: ['first'], takesWrites: false, isOneTree: false }
  assert.deepEqual(worseThan([good], [bad]), [
    'back: member 1 serves only with Apache',
    'back: only Apache serves the writes of outage',
    'back: only Apache takes writes',
    'back: only Apache serves one tree',
  ])
  assert.deepEqual(worseThan([good], []), ['back: only Apache gets this far'])
  assert.deepEqual(worseThan([bad], [good]), [])
})
