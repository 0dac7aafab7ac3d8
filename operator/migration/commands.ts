/** The shell commands that the status of a migration prints. The operator runs none of them. */

import { textHash } from '../../lib/base/text-hash.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import { guardedCommand, kubectlCommand, patchCluster, shellQuote } from '../api/kubectl.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { NextStep } from '../api/types.ts'
import { clusterSelector, Label } from '../desired/labels.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { oldPolicyName } from './desired.ts'
import type { OldWorkload } from './old-ensemble.ts'

/**
 * Makes a step's command check that the status still asks for it. Every step is safe only in the
 * situation for which it was printed: a restart, for example, only while all other members serve.
 */
export function onlyWhileDue({ meta }: ZkCluster, step: NextStep): NextStep {
  if (step.command === undefined) return step
  const id = textHash(step.command)
  const isDue = `jsonpath={.status.migration.next.id}=${id}`
  const check = guardedCommand(meta.namespace, `zkcluster/${meta.name}`, isDue)
  return { ...step, id, command: `${check} && ${step.command}` }
}

/**
 * Builds a Helm command that runs only if the release was installed from the ZooKeeper chart
 * itself. ZooKeeper may instead be a subchart of another application, and the labels don't show
 * that. Without the check, the command would replace or delete that whole application.
 */
function helm({ name, namespace }: NonNullable<OldWorkload['release']>, verb: string): string {
  const release = `-n ${shellQuote(namespace)} ${shellQuote(name)}`
  return `helm get metadata ${release} | grep -x 'CHART: zookeeper' && helm ${verb} ${release}`
}

const CHART = 'oci://registry-1.docker.io/bitnamicharts/zookeeper'

/**
 * A patch that switches a StatefulSet to OnDelete. It also removes the chart's `rollingUpdate: {}`,
 * which Kubernetes rejects together with OnDelete.
 */
export const ON_DELETE_PATCH: object = { updateStrategy: { type: 'OnDelete', rollingUpdate: null } }

export const KEEP_SERVICE_VALUES: object = {
  service: { annotations: { 'helm.sh/resource-policy': 'keep' } },
}

export function setValues({ release }: OldWorkload, purpose: string, values: object): NextStep {
  const description = `${purpose} No pod restarts. For a subchart or with GitOps, add these values yourself: ${JSON.stringify(values)}`
  if (release === undefined) return { description }
  const flags = `--version ${shellQuote(release.version)} --reuse-values -f - <<< ${shellQuote(values)}`
  return { description, command: `${helm(release, 'upgrade')} "\${CHART:-${CHART}}" ${flags}` }
}

export function admitNewMembers(old: OldWorkload, { cluster, settings }: DesiredInput): string {
  const { meta, spec } = cluster
  const inNamespace = (name: string): object => ({
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
  })
  const podSelector = { matchLabels: clusterSelector(meta.name) }
  const ingress = [
    {
      from: [{ ...inNamespace(meta.namespace), podSelector }],
      ports: [{ port: PORTS.quorum }, { port: PORTS.election }],
    },
    {
      from: [inNamespace(settings.operatorNamespace)],
      ports: [{ port: PORTS.client }, { port: spec.migrateFrom?.adminPort }],
    },
  ]
  const policy = {
    ...KINDS.networkPolicy,
    metadata: { name: oldPolicyName(old.name, meta.name) },
    spec: { podSelector: { matchLabels: old.selector }, ingress },
  }
  return `${kubectlCommand(old.namespace, 'apply', '-f', '-')} <<< ${shellQuote(policy)}`
}

/**
 * A JVM flag that gives a new leader more time to start. Apache's followers try to reach a new
 * leader five times, 100 ms apart by default. A freshly restarted JVM with little CPU can take
 * longer than that to open its quorum port. Without the flag, the election after a restart of the
 * leader could stall for `initLimit` ticks, and the clients' sessions could expire.
 */
const RETRY_FLAG = '-Dzookeeper.leaderConnectDelayDuringRetryMs=1000'

/**
 * Returns JDK_JAVA_OPTIONS with RETRY_FLAG as its value. Returns an empty list if the old members
 * already set JDK_JAVA_OPTIONS.
 */
function retryVariables({ variables }: OldWorkload): readonly { name: string; value: string }[] {
  const name = 'JDK_JAVA_OPTIONS'
  return variables.has(name) ? [] : [{ name, value: RETRY_FLAG }]
}

export function enableSettings(old: OldWorkload, pairs: readonly string[]): string {
  const retry = retryVariables(old).map(({ name, value }) => `${name}=${value}`)
  return setVariables(old, [...pairs, ...retry])
}

/**
 * Builds the command that sets environment variables on the old members. It changes the StatefulSet
 * directly, because setting the chart's `extraEnvVars` or `jvmFlags` could overwrite existing
 * values of the Helm release.
 */
function setVariables(old: OldWorkload, pairs: readonly string[]): string {
  return kubectlCommand(
    old.namespace,
    'set',
    'env',
    `statefulset/${old.name}`,
    '-c',
    old.container,
    ...pairs,
  )
}

function superUserSecret({ meta }: ZkCluster): string {
  return `${meta.name}-old-super-user`
}

export function addSuperUser(
  old: OldWorkload,
  cluster: ZkCluster,
  variable: string,
  pairs: readonly string[],
): string {
  const { name, namespace } = cluster.meta
  const secret = superUserSecret(cluster)
  const create = kubectlCommand(namespace, 'create', 'secret', 'generic', secret)
  const flag = '-Dzookeeper.DigestAuthenticationProvider.superDigest'
  return [
    'password=$(openssl rand -hex 16)',
    'digest=$(printf super:%s "$password" | openssl sha1 -binary | base64)',
    `${create} --from-literal=username=super --from-literal=password="$password"`,
    kubectlCommand(namespace, 'label', 'secret', secret, `${Label.cluster}=${name}`),
    `${setVariables(old, pairs)} ${variable}="${flag}=super:$digest ${RETRY_FLAG}"`,
    patchCluster(cluster, { migrateFrom: { superUserSecret: secret } }),
  ].join(' && ')
}

export function replaceProbe(old: OldWorkload): string {
  const readinessProbe = { exec: null, tcpSocket: { port: PORTS.client } }
  return patchContainer(old, { readinessProbe, env: retryVariables(old) })
}

export function restoreProbe(old: OldWorkload): string {
  const readinessProbe = { exec: { command: ['zookeeperReady.sh'] }, tcpSocket: null }
  return patchContainer(old, { readinessProbe })
}

/** Changes the server's container in the pod template, without restarting a pod. */
function patchContainer({ namespace, name, container }: OldWorkload, fields: object): string {
  const template = { spec: { containers: [{ name: container, ...fields }] } }
  return kubectlCommand(namespace, 'patch', 'statefulset', name, '-p', {
    spec: { ...ON_DELETE_PATCH, template },
  })
}

export function takeOverServices({ namespace, services }: OldWorkload, cluster: ZkCluster): string {
  const entries = [...services.map(({ entry }) => entry), ...(cluster.spec.extraServices ?? [])]
  const extraServices = [...new Map(entries.map(entry => [entry.name, entry])).values()]
  const metadata = { labels: clusterSelector(cluster.meta.name), ownerReferences: null }
  const names = services.map(({ entry }) => entry.name)
  const label = kubectlCommand(namespace, 'patch', 'service', ...names, '--type=merge', '-p', {
    metadata,
  })
  return `${patchCluster(cluster, { extraServices })} && ${label}`
}

/**
 * Builds the command that deletes the old ensemble. Returns undefined if it is unknown what created
 * the StatefulSet.
 */
export function deleteOldEnsembleCommand({
  layout,
  namespace,
  name,
  release,
}: OldWorkload): string | undefined {
  if (layout !== 'pravega') return release && helm(release, 'uninstall')
  // Remove the finalizer ourselves, because Pravega's operator has been stopped by now. If that
  // operator were running, it would delete the PVCs and then remove the finalizer.
  const metadata = { finalizers: null }
  const patch = { metadata, spec: { persistence: { reclaimPolicy: 'Retain' } } }
  return [
    kubectlCommand(namespace, 'patch', 'zookeepercluster', name, '--type=merge', '-p', patch),
    kubectlCommand(namespace, 'delete', 'zookeepercluster', name),
  ].join(' && ')
}

export function deletePolicy({ namespace, name }: OldWorkload, { meta }: ZkCluster): string {
  const policy = `networkpolicy/${oldPolicyName(name, meta.name)}`
  return kubectlCommand(namespace, 'delete', policy, '--ignore-not-found')
}

/**
 * Builds the commands that remove `migrateFrom`, and that delete the objects created by the
 * migration's earlier commands.
 */
export function cleanUpCommands(old: OldWorkload, cluster: ZkCluster): string {
  const secret = `secret/${superUserSecret(cluster)}`
  return [
    patchCluster(cluster, { migrateFrom: null }),
    deletePolicy(old, cluster),
    kubectlCommand(cluster.meta.namespace, 'delete', secret, '--ignore-not-found'),
  ].join(' && ')
}
