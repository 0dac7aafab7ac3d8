/** Installs and removes the operator and the ensemble of the quickstart. */
import type { Target } from '../release/images.ts'
import { installYaml } from '../release/manifests.ts'
import { type Command, Failure, run, say } from '../release/programs.ts'

export const NAMESPACE = 'zk-quickstart'
const OPERATOR_NAMESPACE = 'zk-system'
const RESOURCE = 'zkclusters.zkcluster.dev'
const EXAMPLE = 'manifests/examples/member-tls.yaml'
/**
 * The quickstart's field manager. The API server records this name in every object that the
 * quickstart has applied.
 */
const MANAGER = 'zkcluster-quickstart'
const APPLY = ['apply', '--server-side', `--field-manager=${MANAGER}`]
const WAIT = '--timeout=5m'

/** Throws Failure if the quickstart would change objects that it has not created. */
export function checkOwnership(kubectl: Command): void {
  const objects = [`crd/${RESOURCE}`, `namespace/${OPERATOR_NAMESPACE}`, `namespace/${NAMESPACE}`]
  for (const object of objects) {
    const path = '--output=jsonpath={.metadata.name} {.metadata.managedFields[*].manager}'
    const found = run([...kubectl, 'get', object, '--ignore-not-found', path]).trim()
    if (found === '' || found.split(' ').includes(MANAGER)) continue
    throw new Failure(
      `${object} exists and is not from the quickstart, so nothing was changed. If the operator ` +
        `is installed, this creates an ensemble: kubectl apply -f ${EXAMPLE}`,
    )
  }
}

export function install(kubectl: Command, nameOf: (target: Target) => string): void {
  say(`Installing the operator into the namespace ${OPERATOR_NAMESPACE}`)
  run([...kubectl, ...APPLY, '--filename=-'], installYaml(nameOf))
  run([...kubectl, 'wait', '--for=condition=Established', `crd/${RESOURCE}`])
  waitIn(kubectl, OPERATOR_NAMESPACE, ['rollout', 'status', 'deployment/zk-operator'])
  say(`Creating the ZkCluster zk with three voters in the namespace ${NAMESPACE}`)
  // Add a label, because the API server records no field manager for an object that has only a
  // name.
  const metadata = { name: NAMESPACE, labels: { 'app.kubernetes.io/managed-by': MANAGER } }
  const namespace = JSON.stringify({ apiVersion: 'v1', kind: 'Namespace', metadata })
  run([...kubectl, ...APPLY, '--filename=-'], namespace)
  run([...kubectl, '-n', NAMESPACE, ...APPLY, `--filename=${EXAMPLE}`])
  waitIn(kubectl, NAMESPACE, ['wait', '--for=condition=Ready', `${RESOURCE}/zk`])
}

/**
 * Runs a command that waits. After a time-out, the message shows the state and the warnings of the
 * namespace.
 */
function waitIn(kubectl: Command, namespace: string, wait: Command): void {
  const inNamespace = [...kubectl, '-n', namespace]
  try {
    run([...inNamespace, ...wait, WAIT])
  } catch (error) {
    const state = run([...inNamespace, 'get', `${RESOURCE},pods,pvc`])
    const warnings = run([...inNamespace, 'get', 'events', '--field-selector=type=Warning'])
    throw new Failure(`${(error as Error).message}\n\n${state}\n${warnings}`)
  }
}

/**
 * Returns the command that runs `zk` in a voter's pod. It works without a shell or `env` in the
 * image.
 */
export function zkIn(kubectl: Command, pod: string, ...flags: Command): Command {
  const exec = ['-n', NAMESPACE, 'exec', ...flags, pod, '-c', 'zookeeper']
  return [...kubectl, ...exec, '--', 'node', '/app/bin/zk']
}

export function writeAndRead(kubectl: Command): void {
  const value = `hello at ${new Date().toISOString()}`
  const isThere = /\bquickstart\b/.test(run([...zkIn(kubectl, 'zk-0'), 'ls', '/']))
  run([...zkIn(kubectl, 'zk-0'), isThere ? 'set' : 'create', '/quickstart', value])
  run([...zkIn(kubectl, 'zk-1'), 'sync', '/quickstart'])
  const read = run([...zkIn(kubectl, 'zk-1'), 'get', '/quickstart']).trim()
  if (read !== value) throw new Failure(`/quickstart: read "${read}", expected "${value}"`)
  say(`Wrote /quickstart through zk-0, and read it through zk-1: ${read}`)
}

export function remove(kubectl: Command): void {
  const hasResource = run([...kubectl, 'get', 'crd', RESOURCE, '--ignore-not-found']) !== ''
  say(`Removing the namespace ${NAMESPACE} with its ensemble and volumes`)
  run([...kubectl, 'delete', 'namespace', NAMESPACE, '--ignore-not-found', WAIT])
  // Keep the operator if other ZkClusters exist. Removing it also removes the CRD, and Kubernetes
  // would then delete every ZkCluster.
  const others = hasResource ? run([...kubectl, 'get', RESOURCE, '--all-namespaces']) : ''
  if (others !== '') return say(`The operator stays, because it runs other ensembles:\n${others}`)
  say('Removing the operator')
  run([...kubectl, 'delete', '--filename=manifests/install.yaml', '--ignore-not-found', WAIT])
}
