import { equal } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { CLIENT_API_PATH, renderClientApi } from './gen-client-api.ts'

test('docs/reference/client-api.md matches the declarations; npm run generate rewrites it', () => {
  equal(readFileSync(CLIENT_API_PATH, 'utf8'), renderClientApi())
})
