import { doesNotThrow, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { askToInstall } from './consent.ts'

test('system packages are installed only after a yes', () => {
  for (const answer of ['y\n', 'Yes\r\n']) doesNotThrow(() => askToInstall(() => answer))
  for (const answer of ['\n', '', 'no\n', undefined]) {
    throws(() => askToInstall(() => answer), /Nothing was installed.*--throw-away/)
  }
})
