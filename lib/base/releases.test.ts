import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { isSupportedRelease, OLDEST_SUPPORTED_RELEASE } from './releases.ts'

test('only a version below the oldest supported release is unsupported', () => {
  for (const version of ['0.1.0', '0.7.0', '0.7.12']) {
    equal(isSupportedRelease(version), false, version)
  }
  const oldest = OLDEST_SUPPORTED_RELEASE
  for (const version of [oldest, `${oldest}-rc.1`, '0.100.0', '1.0.0', 'latest', '']) {
    equal(isSupportedRelease(version), true, version)
  }
})
