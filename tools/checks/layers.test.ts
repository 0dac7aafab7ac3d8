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
  'node/links',
  'node/delays',
  'node/member',
]

const OPERATOR_BASE = ['lib/base', 'lib/wire', 'lib/verdicts', 'lib/kubernetes', 'client/migration']

const MAY: Readonly<Record<string, readonly string[]>> = {
  'lib/base': [],
  'lib/base/io': ['*', 'lib/base'],
  'lib/wire': ['lib/base'],
  'lib/verdicts': ['lib/base', 'lib/wire'],
  'lib/kerberos': ['lib/wire'],
  'lib/kerberos/io': ['*', 'lib/base', 'lib/kerberos'],
  'lib/kubernetes': [],
  'lib/kubernetes/io': ['*', 'lib/base', 'lib/base/io', 'lib/kubernetes'],
  'node/zab': ['lib/base', 'lib/wire'],
  'node/tree': ['lib/base', 'lib/wire'],
  'node/sessions': ['lib/base', 'lib/wire'],
  'node/auth': ['lib/base', 'lib/wire', 'lib/kerberos'],
  'node/config': ['lib/base', 'lib/wire', 'lib/kerberos'],
  'node/links': ['lib/base', 'lib/wire', 'node/config'],
  'node/delays': ['lib/base', 'lib/wire'],
  'node/storage': ['lib/base', 'lib/wire', 'node/config', 'node/tree'],
  'node/pipeline': [
    'lib/base',
    'lib/wire',
    'lib/kerberos',
    'node/config',
    'node/tree',
    'node/sessions',
    'node/auth',
    'node/zab',
  ],
  'node/member': [
    'lib/base',
    'lib/wire',
    'lib/verdicts',
    'lib/kerberos',
    'node/config',
    'node/zab',
    'node/tree',
    'node/storage',
    'node/sessions',
    'node/auth',
    'node/pipeline',
    'node/delays',
  ],
  'node/admin': [
    'lib/base',
    'lib/wire',
    'lib/verdicts',
    ...PURE_NODE.filter(layer => layer !== 'node/admin'),
  ],
  'node/server.ts': ['lib/base', 'lib/wire', 'lib/kerberos', ...PURE_NODE],
  'node/io': [
    '*',
    'lib/base',
    'lib/base/io',
    'lib/wire',
    'lib/verdicts',
    'lib/kerberos',
    'lib/kerberos/io',
    ...PURE_NODE,
    'node/server.ts',
  ],
  'node/main.ts': ['lib/base/io', 'node/io'],
  'client/io': [
    '*',
    'lib/base',
    'lib/wire',
    'lib/kerberos',
    'lib/kerberos/io',
    'client',
    'client/recipes',
  ],
  'client/migration': ['lib/wire', 'lib/kubernetes'],
  'client/migration/io': [
    '*',
    'lib/base',
    'lib/base/io',
    'lib/wire',
    'client',
    'client/io',
    'client/migration',
  ],
  'client/recipes': ['lib/base', 'lib/wire', 'client'],
  'client/subtree': ['lib/base', 'lib/wire', 'client'],
  'client/values': ['lib/base', 'lib/wire'],
  client: ['lib/base', 'lib/wire', 'lib/kerberos'],
  archive: ['lib/base', 'lib/wire', 'node/storage', 'node/tree', 'node/zab'],
  // The archiver connects to the leader as a member does. No member imports this layer.
  'archive/io': [
    '*',
    'lib/base',
    'lib/base/io',
    'lib/wire',
    'archive',
    'node/config',
    'node/io',
    'node/storage',
    'node/tree',
  ],
  cli: ['lib/base', 'lib/wire', 'lib/verdicts', 'client', 'client/subtree', 'client/values'],
  'cli/disk': [
    'lib/base',
    'lib/wire',
    'lib/verdicts',
    'archive',
    'client',
    'client/subtree',
    'cli',
    'node/storage',
    'node/tree',
    'node/zab',
  ],
  // zkCli.sh reads some of the same files as members.
  'cli/io': [
    '*',
    'lib/base',
    'lib/base/io',
    'lib/wire',
    'lib/verdicts',
    'client',
    'client/io',
    'client/subtree',
    'client/values',
    'cli',
    'cli/disk',
    'archive',
    'archive/io',
    'node/config',
    'node/io',
    'node/storage',
    // For `--cluster` and `zk migrate`.
    'lib/kubernetes',
    'lib/kubernetes/io',
    'client/migration',
    'client/migration/io',
  ],
  'dashboard/state': [
    'lib/base',
    'lib/wire',
    'lib/verdicts',
    'client',
    'client/subtree',
    'client/values',
  ],
  dashboard: [
    '*',
    'lib/base',
    'lib/wire',
    'lib/verdicts',
    'client',
    'client/subtree',
    'client/values',
    'dashboard/state',
  ],
  'operator/api': ['lib/base', 'lib/kubernetes', 'client/migration'],
  'operator/ports': [...OPERATOR_BASE, 'operator/api'],
  // For the table of keys, so that members and the operator interpret a zoo.cfg in the same way.
  'operator/desired': [...OPERATOR_BASE, 'node/config', 'operator/api'],
  'operator/plan': [...OPERATOR_BASE, 'operator/api', 'operator/desired', 'operator/ports'],
  'operator/observe': [...OPERATOR_BASE, 'operator/api', 'operator/ports', 'operator/desired'],
  'operator/cache': [...OPERATOR_BASE, 'operator/api', 'operator/ports', 'operator/desired'],
  'operator/act': [
    ...OPERATOR_BASE,
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/plan',
  ],
  'operator/upgrades': [
    ...OPERATOR_BASE,
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/plan',
  ],
  'operator/controller': [
    ...OPERATOR_BASE,
    'operator/upgrades',
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/plan',
    'operator/observe',
    'operator/act',
    'operator/cache',
  ],
  'operator/applications': [
    ...OPERATOR_BASE,
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/plan',
    'operator/observe',
    'operator/act',
    'operator/cache',
    'operator/controller',
  ],
  'operator/io': [
    '*',
    'lib/base',
    'lib/base/io',
    'lib/wire',
    'lib/kubernetes',
    'lib/kubernetes/io',
    'client',
    'client/io',
    'client/migration/io',
    'operator/api',
    'operator/ports',
    'operator/desired',
    'operator/cache',
  ],
  'operator/main.ts': ['lib/base/io', 'operator/run.ts'],
  'operator/run.ts': [
    '*',
    'lib/base',
    'lib/kubernetes',
    'lib/kubernetes/io',
    'operator/api',
    'operator/applications',
    'operator/cache',
    'operator/controller',
    'operator/io',
    'operator/ports',
    'operator/upgrades',
  ],
  'test/sim/main.ts': ['*', 'lib/base', 'lib/base/io', 'test/sim', 'test/sim/io'],
  'test/sim/io': ['*', 'lib/base', 'lib/base/io', 'test/sim'],
  'test/sim/io/archive': [
    '*',
    'lib/base',
    'lib/base/io',
    'lib/wire',
    'archive',
    'archive/io',
    'node/io',
    'node/storage',
    'node/tree',
    'test/sim',
  ],
  'test/sim': [
    'lib/base',
    'lib/wire',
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
const LAYERED = /^(lib|archive|client|cli|dashboard|node|operator|test\/sim)\//

/** The migration has a part in each layer of the operator. Its other files are rules. */
const MIGRATION_LAYERS: Readonly<Record<string, string>> = {
  'fields.ts': 'operator/api',
  'old-ensemble.ts': 'operator/ports',
  'credentials.ts': 'operator/ports',
  'desired.ts': 'operator/desired',
  'observe.ts': 'operator/observe',
  'workload.ts': 'operator/observe',
  io: 'operator/io',
}

/** The longest matching name wins: `client/io` before `client`. */
function layerOf(path: string): string | undefined {
  const part = /^operator\/migration\/([^/]+)/.exec(path)?.[1]
  if (part !== undefined) return MIGRATION_LAYERS[part] ?? 'operator/plan'
  return Object.keys(MAY)
    .filter(layer => path === layer || path.startsWith(`${layer}/`))
    .sort((a, b) => b.length - a.length)[0]
}

const files = globSync('{lib,archive,client,cli,dashboard,node,operator,test,tools}/**/*.{ts,tsx}')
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

test('no other part of the product may import the command line, the dashboard or the operator', () => {
  const programOf = (layer: string): string | undefined =>
    /^(cli|dashboard|operator)\b/.exec(layer)?.[0]
  const wrong = Object.entries(MAY)
    .filter(([layer]) => !layer.startsWith('test/'))
    .flatMap(([layer, targets]) =>
      targets
        .filter(to => programOf(to) !== undefined && programOf(to) !== programOf(layer))
        .map(to => `${layer} -> ${to}`),
    )
  deepEqual(wrong, [])
})

/** A pending request refers to its connection. */
const KNOWN_CYCLES = [
  'node/pipeline/connections/connection.ts -> node/pipeline/requests/request.ts',
]

test('no file imports itself through others, not even for types', () => {
  const cycles: string[] = []
  const done = new Set<string>()
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) cycles.push(path.slice(path.indexOf(file)).join(' -> '))
    if (path.includes(file) || done.has(file)) return
    for (const target of importsOf(file)) {
      const to = normalize(`${dirname(file)}/${target}`)
      if (target.startsWith('.') && files.includes(to)) visit(to, [...path, file])
    }
    done.add(file)
  }
  for (const file of files) visit(file, [])
  ok(done.size > 400, 'the check found nothing to check')
  deepEqual(cycles, KNOWN_CYCLES)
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
