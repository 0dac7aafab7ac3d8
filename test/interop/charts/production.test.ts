import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse } from 'yaml'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { only, render } from './render.ts'

const PAGE = 'kubernetes/production.md'

test("the production checklist's manifest and Helm values match the example file", async () => {
  const example: unknown = parse(readFileSync('manifests/examples/production.yaml', 'utf8'))
  const [manifest = ''] = commandBlocks(PAGE, '2. Adapt the manifest', 'yaml')
  assert.deepEqual(parse(manifest), example)

  const [values = ''] = commandBlocks(PAGE, 'The same ensemble with Helm', 'yaml')
  const flags = Object.entries(parse(values) as object).map(
    ([name, value]) => `--set-json=${name}=${JSON.stringify(value)}`,
  )
  const cluster = only(await render('zk', 'zk-cluster', [], flags), 'ZkCluster')
  assert.partialDeepStrictEqual(cluster, example)
})
