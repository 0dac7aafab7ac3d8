import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { staleInstallFiles } from './gen-install.ts'

test('install.yaml and rbac.yaml were rendered from the present chart; run npm run generate', () => {
  deepEqual(staleInstallFiles(), [])
})
