import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { COMMAND_NAMES } from '../../../cli/io/command-catalog.ts'
import { COMMAND_CASES } from './command-cases.ts'
import { commandsPage, failuresOf } from './page.ts'
import { RECIPE_CASES } from './recipe-cases.ts'
import { ROUTE_CASES } from './route-cases.ts'

const sourceOf = (path: string) =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')

test('every command, recipe and REST method has a case', () => {
  const words = [...COMMAND_CASES, ...RECIPE_CASES, ...ROUTE_CASES].map(
    ({ name }) => name.replace(/^zk /, '').split(' ')[0],
  )
  const exported = sourceOf('client/io/index.ts').matchAll(
    /^export \{(.*)\} from '\.\.\/recipes\//gm,
  )
  const recipes = [...exported]
    .flatMap(([, names]) => names!.trim().split(', '))
    .filter(name => !/^type |Error$/.test(name))
  const table = /^const METHODS.*?^\}/ms.exec(sourceOf('node/io/gateway/znode-rest.ts'))![0]
  const methods = table.match(/(?<=^ {2}(async )?)[A-Z]+/gm)!
  assert.ok(recipes.includes('Cache') && methods.includes('DELETE'))
  assert.deepEqual(
    [...COMMAND_NAMES, ...recipes, ...methods].filter(name => !words.includes(name)),
    [],
  )
})

test('the page names the worst row, and only a stop for lack of memory is no failure', () => {
  const sample = (cpuMs: number, more = {}) => ({ cpuMs, wallMs: 0, ...more })
  const row = (name: string, cpuMs: number, failure: string) => ({
    name,
    tree: 'wide',
    peerName: 'Curator',
    usual: { own: sample(10), peer: sample(100) },
    large: { own: sample(cpuMs), peer: sample(1000) },
    limited: sample(0, { failure }),
  })
  const rows = [
    row('good', 100, 'The znodes do not fit into memory'),
    row('bad', 800, 'exit code 137'),
  ]
  assert.match(
    commandsPage(rows, '', 1),
    /2 rows with a peer, 1 need.*\n.*`bad` \(wide\), with 0\.8 times/,
  )
  assert.deepEqual(rows.flatMap(failuresOf), ['bad, wide: exit code 137'])
})
