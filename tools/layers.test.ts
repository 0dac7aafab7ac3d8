import { deepEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { dirname, normalize } from 'node:path'
import { test } from 'node:test'

/**
 * The allowed directions of imports (ARCHITECTURE.md): what each layer may import besides itself.
 * `*` marks layers that may do I/O, through node:* or a package.
 */
const PURE_NODE = [
  'node/zab',
  'node/tree',
  'node/sessions',
  'node/auth',
  'node/storage',
  'node/pipeline',
  'node/admin',
  'node/config',
  'node/member',
]

const MAY: Readonly<Record<string, readonly string[]>> = {
  base: [],
  'base/io': ['*'],
  wire: ['base'],
  'node/zab': ['base', 'wire'],
  'node/tree': ['base', 'wire'],
  'node/sessions': ['base', 'wire'],
  'node/auth': ['base', 'wire'],
  'node/config': ['base', 'wire'],
  'node/storage': ['base', 'wire', 'node/config', 'node/tree'],
  'node/pipeline': [
    'base',
    'wire',
    'node/config',
    'node/tree',
    'node/sessions',
    'node/auth',
    'node/zab',
  ],
  'node/member': [
    'base',
    'wire',
    'node/config',
    'node/zab',
    'node/tree',
    'node/storage',
    'node/auth',
    'node/pipeline',
  ],
  'node/admin': ['base', 'wire', ...PURE_NODE.filter(layer => layer !== 'node/admin')],
  'node/server.ts': ['base', 'wire', ...PURE_NODE],
  'node/io': ['*', 'base', 'base/io', 'wire', ...PURE_NODE, 'node/server.ts'],
  'node/main.ts': ['base/io', 'node/io'],
  'client/io': ['*', 'base', 'wire', 'client', 'client/recipes'],
  'client/recipes': ['base', 'wire', 'client'],
  client: ['base', 'wire'],
  cli: ['base', 'wire', 'client'],
  'cli/disk': ['base', 'wire', 'client', 'cli', 'node/storage', 'node/tree'],
  // zkCli.sh reads some of the same files as members.
  'cli/io': [
    '*',
    'base',
    'base/io',
    'wire',
    'client',
    'client/io',
    'cli',
    'cli/disk',
    'node/config',
    'node/io',
    'node/storage',
    // For `zk status --cluster`.
    'operator/api',
    'operator/io',
    'operator/ports',
  ],
  'dashboard/state': ['base', 'wire', 'client', 'cli'],
  dashboard: ['*', 'base', 'wire', 'client', 'cli', 'dashboard/state'],
  'operator/api': ['base'],
  'operator/ports': ['base', 'wire', 'operator/api'],
  // For the table of keys, so that members and the operator interpret a zoo.cfg in the same way.
  'operator/desired': ['base', 'wire', 'node/config', 'operator/api'],
  'operator/plan': ['base', 'wire', 'operator/api', 'operator/desired', 'operator/ports'],
  'operator/observe': ['base', 'wire', 'operator/api', 'operator/ports', 'operator/desired'],
  'operator/act': [
    'base',
    'wire',
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/plan',
  ],
  'operator/controller': [
    'base',
    'wire',
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/plan',
    'operator/observe',
    'operator/act',
  ],
  'operator/io': [
    '*',
    'base',
    'base/io',
    'wire',
    'client',
    'client/io',
    'operator/api',
    'operator/ports',
    'operator/desired',
  ],
  'operator/main.ts': ['base/io', 'operator/run.ts'],
  'operator/run.ts': [
    '*',
    'base',
    'operator/api',
    'operator/controller',
    'operator/io',
    'operator/ports',
  ],
  'sim/main.ts': ['*', 'base', 'base/io', 'sim'],
  'sim/io': ['*', 'base', 'base/io', 'sim'],
  sim: [
    'base',
    'wire',
    'client',
    'node/server.ts',
    'operator/api',
    'operator/ports',
    'operator/controller',
    ...PURE_NODE,
  ],
}

const IMPORT = /(?:^(?:import|export|\}) .*from |^import |\bimport\()'([^'\n]+)'/gm

/** Other folders may import anything. */
const LAYERED = /^(base|wire|client|cli|dashboard|node|operator|sim)\//

/** The longest matching name wins: `client/io` before `client`. */
function layerOf(path: string): string | undefined {
  return Object.keys(MAY)
    .filter(layer => path === layer || path.startsWith(`${layer}/`))
    .sort((a, b) => b.length - a.length)[0]
}

const files = globSync(
  '{base,wire,client,cli,dashboard,node,operator,sim,interop,bench,fuzz,e2e,tools}/**/*.{ts,tsx}',
)
  .filter(file => !/\.(test|config)\.ts$|\/testing\//.test(file))
  .sort()

function importsOf(file: string): readonly string[] {
  return [...readFileSync(file, 'utf8').matchAll(IMPORT)].map(([, target = '']) => target)
}

test('imports follow the layer table', () => {
  const wrong: string[] = []
  let edges = 0
  for (const file of files) {
    if (!LAYERED.test(file)) continue
    const layer = layerOf(file)
    if (layer === undefined) {
      wrong.push(`${file} is in no layer`)
      continue
    }
    for (const target of importsOf(file)) {
      edges++
      const to = target.startsWith('.') ? layerOf(normalize(`${dirname(file)}/${target}`)) : '*'
      if (to !== layer && !MAY[layer]!.includes(to ?? '')) wrong.push(`${file} -> ${target}`)
    }
  }
  ok(files.length > 100 && edges > 300, 'the check found nothing to check')
  deepEqual(wrong, [])
})

/** A pending request refers to its connection. */
const KNOWN_CIRCLES = ['node/pipeline/connection.ts -> node/pipeline/request.ts']

test('no file imports itself through others, not even for types', () => {
  const circles: string[] = []
  const done = new Set<string>()
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) circles.push(path.slice(path.indexOf(file)).join(' -> '))
    if (path.includes(file) || done.has(file)) return
    for (const target of importsOf(file)) {
      const to = normalize(`${dirname(file)}/${target}`)
      if (target.startsWith('.') && files.includes(to)) visit(to, [...path, file])
    }
    done.add(file)
  }
  for (const file of files) visit(file, [])
  ok(done.size > 400, 'the check found nothing to check')
  deepEqual(circles, KNOWN_CIRCLES)
})

test('the layers contain no cycle', () => {
  const done = new Set<string>()
  const visit = (layer: string, path: readonly string[]): void => {
    ok(!path.includes(layer), `cycle: ${[...path, layer].join(' -> ')}`)
    if (done.has(layer)) return
    for (const next of MAY[layer] ?? []) if (next !== '*') visit(next, [...path, layer])
    done.add(layer)
  }
  for (const layer of Object.keys(MAY)) visit(layer, [])
  ok(done.size > 10)
})
