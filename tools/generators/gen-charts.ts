/**
 * Generates files from the charts' values.yaml and from the CRDs: values.schema.json, README.md and
 * the operator chart's CRDs. Run `node tools/generators/gen-charts.ts`.
 */
import { existsSync, readFileSync } from 'node:fs'
import { isMap, isNode, isScalar, type Pair, parse, parseDocument, type YAMLMap } from 'yaml'
import { generatedFiles, inRepository, writeFiles } from './gen-crd.ts'

export const CHARTS: readonly string[] = ['zk-operator', 'zk-cluster']

const LEVELS = ['trace', 'debug', 'info', 'warn', 'error'] as const

/** The chart values that accept only certain strings, each with the list of those strings. */
const ENUMS: Readonly<Record<string, readonly string[]>> = {
  logLevel: [...LEVELS, ...LEVELS.map(level => level.toUpperCase())],
  'image.pullPolicy': ['IfNotPresent', 'Always', 'Never'],
  'service.type': ['ClusterIP', 'NodePort', 'LoadBalancer'],
  'service.externalTrafficPolicy': ['', 'Cluster', 'Local'],
  'dashboard.service.type': ['ClusterIP', 'NodePort', 'LoadBalancer'],
  'dashboard.service.externalTrafficPolicy': ['', 'Cluster', 'Local'],
  'memberServices.type': ['LoadBalancer', 'NodePort'],
  'memberServices.externalTrafficPolicy': ['Cluster', 'Local'],
  'observers.memberServices.type': ['LoadBalancer', 'NodePort'],
  'observers.memberServices.externalTrafficPolicy': ['Cluster', 'Local'],
  'observers.service.type': ['ClusterIP', 'NodePort', 'LoadBalancer'],
  'observers.service.externalTrafficPolicy': ['', 'Cluster', 'Local'],
  'observers.podAntiAffinityPreset': ['soft', 'hard', 'none'],
  'migrateFrom.stage': ['Check', 'Shadow', 'Switch', 'Finish'],
  adoptFrom: ['', 'Bitnami', 'Pravega', 'Pinot'],
  'persistence.whenDeleted': ['Retain', 'Delete'],
  'persistence.whenScaled': ['Retain', 'Delete'],
  'networkPolicy.mesh': ['', 'IstioAmbient'],
  'observers.membership': ['Pinned', 'Dynamic'],
  rebalanceExempt: ['None', 'EphemeralOwners'],
  podAntiAffinityPreset: ['soft', 'hard', 'none'],
  'tls.client.auth': ['', 'need', 'want', 'none'],
  'global.compatibility.openshift.adaptSecurityContext': ['auto', 'force', 'disabled'],
  'updateStrategy.type': ['RollingUpdate', 'OnDelete'],
}

/** The chart values that allow more than one type, with those types. */
const LOOSE: Readonly<Record<string, readonly string[]>> = {
  replicaCount: ['integer', 'null'],
  'tls.quorum.enabled': ['boolean', 'null'],
  'networkPolicy.clientNamespaces': ['array', 'null'],
  maxBufferBytes: ['integer', 'null'],
  'updateStrategy.order': ['integer', 'null'],
  'backup.priorityClassName': ['string', 'null'],
  'persistence.existingClaim': ['string', 'null'],
  'persistence.dataLogDir.existingClaim': ['string', 'null'],
  'service.nodePorts.client': ['string', 'integer'],
  'dashboard.service.nodePort': ['string', 'integer'],
  'memberServices.firstNodePort': ['string', 'integer'],
  'observers.memberServices.firstNodePort': ['string', 'integer'],
  'observers.replicaCount': ['integer', 'null'],
  'observers.maxUnavailable': ['string', 'integer'],
  'observers.service.nodePorts.client': ['string', 'integer'],
  'observers.autoscaling.targetUtilizationPercent': ['string', 'integer'],
  'observers.autoscaling.connectionsPerMember': ['string', 'integer'],
  'observers.autoscaling.connectionsPerObserver': ['string', 'integer'],
  'observers.autoscaling.scaleUpAfterSeconds': ['string', 'integer'],
  'observers.autoscaling.readLatencyMs': ['string', 'integer'],
}

interface Value {
  /** A dotted path. */
  readonly path: string
  readonly comment: string
  readonly value: unknown
  /** The nested values. Undefined for a leaf and for an object with arbitrary keys. */
  readonly inner: readonly Value[] | undefined
}

/** Values that another ZooKeeper chart has, but that have no counterpart in our chart. */
interface ForeignValues {
  /** Dotted paths. */
  readonly names: readonly string[]
  readonly why: string
  readonly refused?: boolean
  /** The value that matches how our chart always behaves. Users may set it explicitly. */
  readonly here?: unknown
}

function foreignValuesOf(chart: string): readonly ForeignValues[] {
  const path = inRepository(`charts/${chart}/files/foreign-values.yaml`)
  return existsSync(path) ? (parse(readFileSync(path, 'utf8')) as readonly ForeignValues[]) : []
}

function valuesOf(chart: string): readonly Value[] {
  const document = parseDocument(readFileSync(inRepository(`charts/${chart}/values.yaml`), 'utf8'))
  if (!isMap(document.contents)) throw new Error(`charts/${chart}/values.yaml holds no map`)
  return entriesOf(document.contents, '', document.commentBefore ?? '')
}

function entriesOf(map: YAMLMap, prefix: string, first: string): readonly Value[] {
  return map.items.map((pair: Pair, i) => {
    const name = String(isScalar(pair.key) ? pair.key.value : pair.key)
    const own = isScalar(pair.key) ? (pair.key.commentBefore ?? '') : ''
    const comment = own === '' && i === 0 ? first || (map.commentBefore ?? '') : own
    const path = prefix === '' ? name : `${prefix}.${name}`
    const value = pair.value
    const isNested = isMap(value) && value.items.length > 0 && !isFree(path)
    return {
      path,
      comment: sentence(comment),
      value: isNode(value) ? value.toJSON() : value,
      inner: isNested ? entriesOf(value, path, '') : undefined,
    }
  })
}

/** Whether the chart accepts any key below this path: Kubernetes objects and labels. */
function isFree(path: string): boolean {
  return /(resources|[sS]ecurityContext|[lL]abels)$/.test(path)
}

function sentence(comment: string): string {
  return comment
    .split('\n')
    .map(line => line.trim())
    .join(' ')
    .trim()
}

function schemaOf({ path, comment, value, inner }: Value): object {
  const description = comment === '' ? {} : { description: comment }
  if (inner !== undefined) return { ...objectSchema(inner), ...description }
  if (path === 'auth.client.closeRoot') return { enum: [true, false, 'auto'], ...description }
  if (path === 'maxConcurrentUpgrades') return { type: 'integer', minimum: 0, ...description }
  const options = ENUMS[path]
  if (options !== undefined) return { type: 'string', enum: options, ...description }
  const loose = LOOSE[path]
  if (loose !== undefined) return { type: loose, ...description }
  return { type: typeOf(value), ...description }
}

function typeOf(value: unknown): string {
  if (Array.isArray(value)) return 'array'
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number'
  return typeof value === 'object' ? 'object' : typeof value
}

interface ObjectSchema {
  readonly type: 'object'
  readonly additionalProperties: false
  readonly properties: Record<string, object>
}

/**
 * Returns a schema that refuses unknown keys. Such a key would have no effect, so it must be a
 * mistake.
 */
function objectSchema(values: readonly Value[]): ObjectSchema {
  return {
    type: 'object',
    additionalProperties: false,
    properties: Object.fromEntries(
      values.map(value => [value.path.slice(value.path.lastIndexOf('.') + 1), schemaOf(value)]),
    ),
  }
}

/** Values without effect. An installed release may have them, so its upgrade must accept them. */
const RETIRED: Readonly<Record<string, readonly string[]>> = { 'zk-operator': ['looksPerSecond'] }

function renderSchema(values: readonly Value[], accepted: readonly string[]): string {
  const schema = {
    $schema: 'https://json-schema.org/draft-07/schema#',
    ...objectSchema(values),
  }
  for (const name of accepted) allow(schema, name.split('.'))
  // Values that helm passes to a subchart: its condition and the global values.
  schema.properties['enabled'] = { type: 'boolean' }
  const globals = schema.properties['global'] ?? { type: 'object' }
  schema.properties['global'] = { ...globals, additionalProperties: true }
  return `${JSON.stringify(schema, null, 2)}\n`
}

/**
 * Extends the schema so that it accepts the path of a foreign value. From the first key that our
 * chart doesn't have, anything is allowed, and the chart's templates check the value instead.
 */
function allow(schema: ObjectSchema, [key = '', ...rest]: readonly string[]): void {
  const known = schema.properties[key]
  if (known === undefined) schema.properties[key] = {}
  else if ('properties' in known) allow(known as ObjectSchema, rest)
}

const INTRODUCTIONS: Readonly<Record<string, string>> = {
  'zk-operator':
    'Installs the operator, its permissions and the kinds ZkCluster, ZkObservers, ZkBackup, ZkUser and ZkNode.\n\n' +
    '```sh\nhelm install zk-operator charts/zk-operator --namespace zk-system --create-namespace\n```\n\n' +
    'Upgrading the release also upgrades the CRDs, and uninstalling it keeps them. If the CRDs already ' +
    'exist, from a release with another name or namespace or from `kubectl apply -f manifests/crd`, ' +
    'install with `--take-ownership`.\n\n' +
    'You can install several releases, also in one namespace. Give each its own `watchNamespaces`: ' +
    "two operators that manage the same cluster would undo each other's changes.\n\n" +
    '**Users who may edit a ZkCluster can run any pod in its namespace.** `spec.pod` accepts ' +
    'containers, volumes and variables, so these users can mount host paths, run as root, and read every ' +
    'Secret and PVC in the namespace. There are two ways to prevent this:\n\n' +
    '* Allow only users who may create pods to edit ZkClusters.\n' +
    '* Set `guardPods`. The operator then refuses such settings: the ZkCluster is `Degraded` with the ' +
    'reason `KubernetesForbidden`, and its pods are not created or changed. Every Secret, ' +
    'ServiceAccount and backup PVC that a cluster uses then needs the label `zkcluster.dev/cluster` with the name of the cluster. Three ' +
    'fields are not checked: `restoreFrom` accepts any VolumeSnapshot of the namespace, ' +
    '`imagePullSecrets` any Secret for a registry, which pods cannot read, and `pod.labels` any label, ' +
    'so that an unrelated Service could select the pods.\n\n' +
    'Members also run in namespaces with the label `pod-security.kubernetes.io/enforce: restricted`.',
  'zk-cluster':
    "Creates a ZkCluster. The values have the same names as in Bitnami's ZooKeeper chart. The last " +
    'table lists the values of that chart that are not supported here. Unknown values are rejected.\n\n' +
    '```sh\nhelm install zk charts/zk-cluster\nhelm test zk\n```\n\n' +
    'Install the chart zk-operator first, as a separate release.',
}

function renderForeign(foreign: readonly ForeignValues[]): readonly string[] {
  if (foreign.length === 0) return []
  const rows = foreign.map(({ names, why, refused = false, here }) => {
    const unless = here === undefined ? '' : ` unless \`${JSON.stringify(here)}\``
    const values = names.map(name => `\`${name}\``).join(', ')
    return `| ${values} | ${refused ? `refused${unless}` : 'no effect'} | ${why} |`
  })
  return [
    '## Values of other charts',
    ['| value | result | reason |', '|---|---|---|', ...rows].join('\n'),
  ]
}

function renderReadme(
  chart: string,
  values: readonly Value[],
  foreign: readonly ForeignValues[],
): string {
  const rows = values.flatMap(leaves).map(({ path, comment, value }) => {
    const shown = JSON.stringify(value)
    return `| \`${path}\` | ${comment} | \`${shown}\` |`
  })
  return [
    `# ${chart}`,
    '<!-- Generated by tools/generators/gen-charts.ts from values.yaml. Do not edit. -->',
    INTRODUCTIONS[chart] ?? '',
    '## Values',
    ['| value | meaning | default |', '|---|---|---|', ...rows].join('\n'),
    ...renderForeign(foreign),
    '',
  ].join('\n\n')
}

function leaves(value: Value): readonly Value[] {
  if (value.inner === undefined) return [value]
  return value.inner.flatMap(leaves)
}

/** Path and text of every generated file. */
export function chartFiles(): ReadonlyMap<string, string> {
  const files = new Map<string, string>()
  for (const chart of CHARTS) {
    const values = valuesOf(chart)
    const foreign = foreignValuesOf(chart)
    const accepted = [...foreign.flatMap(({ names }) => names), ...(RETIRED[chart] ?? [])]
    files.set(`charts/${chart}/values.schema.json`, renderSchema(values, accepted))
    const readme = renderReadme(chart, values, foreign).trimEnd()
    files.set(`charts/${chart}/README.md`, `${readme}\n`)
  }
  for (const [path, text] of generatedFiles()) {
    if (!path.startsWith('manifests/crd/')) continue
    files.set(path.replace('manifests/crd/', 'charts/zk-operator/files/crds/'), text)
  }
  return files
}

if (import.meta.filename === process.argv[1]) writeFiles(chartFiles())
