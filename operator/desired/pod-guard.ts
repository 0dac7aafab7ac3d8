/**
 * Checks pods when the operator runs with ZKCLUSTER_GUARDS_PODS. A user might have permission to
 * edit ZkClusters but not to create pods. That user must not gain privileges through the pods that
 * the operator creates. Kubernetes' Pod Security covers what isn't checked here.
 */
import type { Json } from '../api/crd.ts'
import { isObject } from '../api/defaults.ts'
import type { JsonObject } from '../api/manifest.ts'
import { listAt, objectAt, textAt } from '../api/read.ts'

/**
 * The allowed kinds of volumes. Other kinds give access to the node, to foreign servers, or to
 * another pod's disk.
 */
const VOLUMES: readonly string[] = [
  'configMap',
  'secret',
  'projected',
  'emptyDir',
  'downwardAPI',
  'ephemeral',
]

/**
 * Returns why a pod isn't allowed, or undefined if it is. Access to its Secrets is checked
 * separately.
 */
export function podViolation(pod: JsonObject): string | undefined {
  const containers = [...objectsAt(pod, 'initContainers'), ...objectsAt(pod, 'containers')]
  return [
    rootUserViolation('the pod', objectAt(pod, 'securityContext')),
    ...objectsAt(pod, 'volumes').map(volumeViolation),
    ...containers.map(privilegeViolation),
  ].find(message => message !== undefined)
}

/** Fields of a claim template that give access to an existing disk. */
const SOURCES: readonly string[] = ['dataSource', 'dataSourceRef', 'volumeName']

function volumeViolation({ name, ...source }: JsonObject): string | undefined {
  const kind = Object.keys(source).find(key => !VOLUMES.includes(key))
  if (kind !== undefined) {
    return `volume ${text(name)} is a ${kind}; expected ${VOLUMES.join(', ')}`
  }
  const claim = objectAt(source, 'ephemeral', 'volumeClaimTemplate', 'spec')
  const field = SOURCES.find(key => claim[key] !== undefined)
  return field && `volume ${text(name)} has a ${field}; expected new, empty volumes`
}

function privilegeViolation(container: JsonObject): string | undefined {
  const what = `container ${text(container['name'])}`
  const port = objectsAt(container, 'ports').find(each => (each['hostPort'] ?? 0) !== 0)
  if (port !== undefined) return `${what} has hostPort ${text(port['hostPort'])}; expected none`
  const context = objectAt(container, 'securityContext')
  for (const key of ['privileged', 'allowPrivilegeEscalation']) {
    if (context[key] === true) return `${what} has ${key}: true; expected false`
  }
  const add = listAt(context, 'capabilities', 'add') as readonly string[]
  if (add.length > 0) return `${what} has capabilities ${add.join(', ')}; expected none`
  // Settings that the container omits come from the pod.
  return rootUserViolation(what, { runAsNonRoot: true, ...context })
}

function rootUserViolation(what: string, context: JsonObject): string | undefined {
  if (context['runAsUser'] === 0) return `${what} has runAsUser: 0; expected users above 0`
  return context['runAsNonRoot'] === true
    ? undefined
    : `${what} has no runAsNonRoot: true, and may run as root`
}

/** Returns the pod without its PersistentVolumeClaim volumes, and the names of those claims. */
export function withoutClaims(pod: JsonObject): readonly [JsonObject, readonly string[]] {
  const claimOf = (volume: JsonObject): string | undefined =>
    textAt(volume, 'persistentVolumeClaim', 'claimName')
  const all = objectsAt(pod, 'volumes')
  const volumes = all.filter(volume => claimOf(volume) === undefined)
  return [{ ...pod, volumes }, all.flatMap(volume => claimOf(volume) ?? [])]
}

/** Names of all Secrets that the containers or volumes of a pod use. */
export function secretsUsedByPod(pod: JsonObject): ReadonlySet<string> {
  const names = new Set<string>()
  const visit = (value: Json | undefined): void => {
    if (Array.isArray(value)) for (const item of value as readonly Json[]) visit(item)
    if (!isObject(value)) return
    for (const [key, inner] of Object.entries(value)) {
      const name = isObject(inner) && /^secret(KeyRef|Ref)?$/.test(key) && secretName(inner)
      if (typeof name === 'string') names.add(name)
      visit(inner)
    }
  }
  for (const part of ['volumes', 'initContainers', 'containers']) visit(pod[part])
  return names
}

/** The name of a referenced Secret. Volumes and variables use different fields for it. */
function secretName({ secretName, name }: JsonObject): Json | undefined {
  return secretName ?? name
}

function objectsAt(from: JsonObject, key: string): readonly JsonObject[] {
  return listAt(from, key).filter(isObject)
}

function text(value: Json | undefined): string {
  return typeof value === 'string' ? value : JSON.stringify(value)
}
