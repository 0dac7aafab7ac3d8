import { equal, ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { CONFIG_KEYS } from '../../node/config/keys.ts'
import { CONFIGURATION_PATH, renderConfiguration } from './gen-docs.ts'

test('docs/reference/configuration.md matches the table of keys; npm run generate rewrites it', () => {
  equal(readFileSync(CONFIGURATION_PATH, 'utf8'), renderConfiguration())
})

test('every key is in the first cell of a row', () => {
  const page = renderConfiguration()
  ok(CONFIG_KEYS.length > 0)
  const firstCells = page.match(/^\| [^|]+/gm)?.join('') ?? ''
  const listed = [...firstCells.matchAll(/`(?:-D)?([^`=]+)[^`]*`/g)].map(([, name]) => name)
  for (const { name } of CONFIG_KEYS) ok(listed.includes(name), name)
})
