/** A few quick cases. `npm run incidents` plays all of them, each plain and secured. */
import { describe, test } from 'node:test'
import { checkDiskSupport } from '../faults/small-disk.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { play } from './play.ts'

const skip = checkNamespaceSupport() ?? checkDiskSupport() ?? false

void describe('all tools name the same cause first', { skip, concurrency: 2 }, () => {
  for (const name of ['connection-leak', 'one-disk-full']) {
    void test(`${name}, secured`, async t => t.diagnostic(await play(name, true)))
  }
})
