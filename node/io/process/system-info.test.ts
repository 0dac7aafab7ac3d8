import { equal, match, ok } from 'node:assert/strict'
import os from 'node:os'
import { test } from 'node:test'
import { systemInfo, userHome } from './system-info.ts'

test('`envi` reports no more memory than the machine has', () => {
  const shown = new Map(systemInfo('3.9.6', () => {}).environment()).get('os.memory.max') ?? ''
  match(shown, /^\d+MB$/)
  const megabytes = Number.parseInt(shown, 10)
  ok(megabytes > 0 && megabytes <= os.totalmem() / 1024 ** 2, shown)
})

test('a user without a home directory gets the value that Java gives', t => {
  t.mock.method(os, 'homedir', () => {
    throw new Error('uv_os_homedir returned ENOENT')
  })
  equal(userHome(), '?')
})
