/**
 * Finds the StatefulSet of the old members by their host names, and reads its pods, Services and
 * NetworkPolicy.
 */

import type { OldServer } from '../../client/migration/old-ensemble.ts'
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import type { JsonObject, Labels } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { annotationOf, conditionOf, listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { Label, selectorText } from '../desired/labels.ts'
import { observeOldSettings, serverContainer, serverVariables } from '../observe/foreign-pods.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import type { ObservedMigration } from '../ports/observed.ts'
import { oldPolicyName } from './desired.ts'
import type { OldPod, OldService, OldWorkload } from './old-ensemble.ts'

const POD_HOST = /^([-a-z0-9]+)-\d+\.[-a-z0-9]+\.([-a-z0-9]+)\.svc(?:\.|$)/
const RELEASE = 'meta.helm.sh/release-name'

export async function observeWorkload(
  kube: KubeApi,
  cluster: ObjectMeta,
  servers: readonly OldServer[],
): Promise<ObservedMigration['workload']> {
  const hosts = servers.flatMap(({ member }) => member?.addresses[0]?.host ?? [])
  if (!hosts.some(host => /\.svc(\.|$)/.test(host))) return 'machines'
  const sets = new Set(hosts.map(host => POD_HOST.exec(host)?.slice(1).join('/')))
  const [name, namespace] = [...sets][0]?.split('/') ?? []
  if (sets.size > 1 || name === undefined || namespace === undefined) return 'unknown'
  return (
    (await ignoreKubeError('Forbidden', readWorkload(kube, cluster, namespace, name))) ?? 'unknown'
  )
}

async function readWorkload(
  kube: KubeApi,
  cluster: ObjectMeta,
  namespace: string,
  name: string,
): Promise<OldWorkload | undefined> {
  const set = await kube.get({ ...KINDS.statefulSet, namespace, name })
  if (set === undefined) return undefined
  const selector = objectAt(set, 'spec', 'selector', 'matchLabels')
  const template = objectAt(set, 'spec', 'template')
  const [pods, services, policy, opening] = await Promise.all([
    kube.list(KINDS.pod, namespace, selectorText(selector as Labels)),
    namespace === cluster.namespace ? kube.list(KINDS.service, namespace, '') : [],
    kube.get({ ...KINDS.networkPolicy, namespace, name }),
    kube.get({ ...KINDS.networkPolicy, namespace, name: oldPolicyName(name, cluster.name) }),
  ])
  return {
    namespace,
    name,
    layout: readLayout(template),
    release: readRelease(set),
    labels: set.metadata.labels ?? {},
    selector,
    isOnDelete: textAt(set, 'spec', 'updateStrategy', 'type') === 'OnDelete',
    container: textAt(serverContainer(template), 'name') ?? '',
    variables: serverVariables(template),
    settings: await observeOldSettings(kube, namespace, template),
    hasScriptProbe: hasScriptProbe(template),
    isEphemeral: listAt(template, 'spec', 'volumes').some(
      volume => textAt(volume, 'name') === 'data' && 'emptyDir' in objectAt(volume),
    ),
    isIsolated: policy !== undefined && opening === undefined,
    pods: pods.map(pod => readPod(pod, template)),
    services: services.flatMap(service => readService(service, set) ?? []),
  }
}

function readLayout(template: JsonObject): OldWorkload['layout'] {
  const labels = objectAt(template, 'metadata', 'labels')
  if (labels['kind'] === 'ZookeeperMember') return 'pravega'
  if (labels[Label.cluster] !== undefined) return 'zkcluster'
  const mounts = listAt(serverContainer(template), 'volumeMounts')
  const paths = mounts.map(mount => textAt(mount, 'mountPath') ?? '')
  // Bitnami's image ignores its environment variables if a zoo.cfg is mounted. So a pod that mounts
  // one counts as 'other'.
  const usesVariables = !paths.some(path => path.endsWith('/zoo.cfg'))
  return paths.includes('/bitnami/zookeeper') && usesVariables ? 'bitnami' : 'other'
}

function readRelease(set: LiveObject): OldWorkload['release'] {
  const name = annotationOf(set, RELEASE)
  const namespace = annotationOf(set, 'meta.helm.sh/release-namespace') ?? set.metadata.namespace
  const version = /^zookeeper-(\d.*)/.exec(set.metadata.labels?.['helm.sh/chart'] ?? '')?.[1]
  return name === undefined || version === undefined ? undefined : { name, namespace, version }
}

function hasScriptProbe(pod: unknown): boolean {
  return 'exec' in objectAt(serverContainer(pod), 'readinessProbe')
}

/**
 * The environment variables that an old pod must have in common with its pod template. A pod that
 * lacks the template's value for one of them must be restarted. ZOO_SERVERS isn't listed, because a
 * running pod reads the list of members from the file that the last reconfig wrote.
 */
const NEEDED_VARIABLES = [
  'ZOO_RECONFIG_ENABLED',
  'ZOO_ENABLE_ADMIN_SERVER',
  'ZOO_ADMIN_SERVER_ADDRESS',
  'SERVER_JVMFLAGS',
  'JVMFLAGS',
  'JDK_JAVA_OPTIONS',
] as const

function readPod(pod: LiveObject, template: JsonObject): OldPod {
  const [own, wanted] = [serverVariables(pod), serverVariables(template)]
  const ready = conditionOf(pod, 'Ready')
  const isReady = ready?.['status'] === 'True' && pod.metadata.deletionTimestamp === undefined
  // Check for a substring, because admission webhooks may add to a variable's value.
  const isLacking = (name: string): boolean =>
    !(own.get(name) ?? '').includes(wanted.get(name) ?? '')
  return {
    name: pod.metadata.name,
    changedMs: parseTime(pod.metadata.deletionTimestamp ?? pod.metadata.creationTimestamp),
    readySinceMs: isReady ? parseTime(textAt(ready, 'lastTransitionTime')) : undefined,
    needsRestart:
      NEEDED_VARIABLES.some(isLacking) || hasScriptProbe(pod) !== hasScriptProbe(template),
    hasScriptProbe: hasScriptProbe(pod),
  }
}

/** Reads a Service. Returns undefined unless it sends clients to the pods of `set`. */
function readService(service: LiveObject, set: LiveObject): OldService | undefined {
  const labels = objectAt(set, 'spec', 'template', 'metadata', 'labels')
  const selector = Object.entries(objectAt(service, 'spec', 'selector'))
  const selects = selector.length > 0 && selector.every(([key, value]) => labels[key] === value)
  if (!selects || textAt(service, 'spec', 'clusterIP') === 'None') return undefined
  const portTo = (...targets: readonly unknown[]): number | undefined => {
    const ports = listAt(service, 'spec', 'ports')
    return numberAt(
      ports.find(each => targets.includes(objectAt(each)['targetPort'])),
      'port',
    )
  }
  const [port, securePort] = [portTo('client', PORTS.client), portTo('client-tls', PORTS.secure)]
  if (port === undefined && securePort === undefined) return undefined
  const { name } = service.metadata
  const isOfRelease = name === set.metadata.name && annotationOf(service, RELEASE) !== undefined
  return {
    entry: { name, ...omitUndefined({ port, securePort }) },
    goesWithRelease: isOfRelease && annotationOf(service, 'helm.sh/resource-policy') !== 'keep',
  }
}
