import { deepEqual } from 'node:assert/strict'
import { globSync } from 'node:fs'
import { test } from 'node:test'
import { INSTALLERS, peersOf } from '../../test/e2e/install-peers.ts'

// With a warm cache, a scenario would pass even if its peer were missing from the table.
test('every peer of a Kubernetes scenario is installed before the cluster starts', () => {
  deepEqual(peersOf(globSync('test/e2e/**/*.test.ts')), Object.keys(INSTALLERS))
})
