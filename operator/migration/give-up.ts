/**
 * The steps for abandoning a migration. They apply after all votes have been returned to the old
 * members.
 */

import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { kubectlCommand } from '../api/kubectl.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { ExtraService, NextStep } from '../api/types.ts'
import { commonLabels, Label } from '../desired/labels.ts'
import { memberDomain } from '../desired/names.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { clientPorts } from '../desired/tls.ts'
import { joinWithAnd } from '../plan/context.ts'
import type { ObservedState } from '../ports/observed.ts'
import { deletePolicy, setValues } from './commands.ts'
import type { OldWorkload } from './old-ensemble.ts'

/**
 * The migration sets `zooServers` in Bitnami's Helm chart, and these values reset it. We use an
 * empty string, because Helm would ignore a null with `--reuse-values`.
 */
const FORMER_VALUES = { zooServers: '' }

/**
 * Returns the next step for abandoning the migration. The first step is to give the Services back
 * to the old members. It must come before the old Helm values are restored, because Helm 4 refuses
 * to upgrade a release whose Service was modified.
 */
export function giveUpStep(
  observed: ObservedState,
  input: DesiredInput,
  old: OldWorkload | undefined,
): NextStep {
  const { description, ...rest } =
    returnServices(observed, old) ?? restoreValues(input, old) ?? deleteCluster(observed, old)
  return { description: `The stage Check gives the migration up. ${description}`, ...rest }
}

function returnServices(
  { cluster, objects }: ObservedState,
  old?: OldWorkload,
): NextStep | undefined {
  const owned = (cluster.spec.extraServices ?? []).filter(
    ({ name }) => objects.get(`Service/${name}`)?.controllerUid === cluster.meta.uid,
  )
  if (owned.length === 0) return undefined
  const names = joinWithAnd(owned.map(({ name }) => `Service ${name}`))
  const description = `${names} would be deleted with this cluster. Lead its clients to the old members.`
  const isKnown = old?.layout === 'bitnami' || old?.layout === 'pravega'
  if (!isKnown || old.namespace !== cluster.meta.namespace) {
    const how = `Remove its ownerReferences and the label ${Label.cluster}, and restore its selector and ports.`
    return { description: `${description} ${how}` }
  }
  return { description, command: owned.map(each => returnService(cluster, old, each)).join(' && ') }
}

function returnService({ meta, spec }: ZkCluster, old: OldWorkload, service: ExtraService): string {
  const { name, port = PORTS.client, securePort = PORTS.secure } = service
  const ourKeys = [...Object.keys(commonLabels(meta.name)), Label.role]
  const labels = Object.fromEntries(ourKeys.map(key => [key, old.labels[key] ?? null]))
  const ports = clientPorts(spec).map(each =>
    each === 'secure'
      ? { port: securePort, name: 'tcp-client-tls', targetPort: 'client-tls' }
      : { port, name: 'tcp-client' },
  )
  return kubectlCommand(meta.namespace, 'patch', 'service', name, '-p', {
    metadata: { labels, ownerReferences: null },
    spec: { selector: { $patch: 'replace', ...old.selector }, ports },
  })
}

function restoreValues(input: DesiredInput, old?: OldWorkload): NextStep | undefined {
  if (old?.variables.get('ZOO_SERVERS')?.includes(`.${memberDomain(input)}:`) !== true) {
    return undefined
  }
  const purpose =
    'Remove the new members from ZOO_SERVERS, or old pods that restart have no quorum.'
  return old.layout === 'bitnami'
    ? setValues(old, purpose, FORMER_VALUES)
    : { description: purpose }
}

function deleteCluster({ cluster, claims }: ObservedState, old?: OldWorkload): NextStep {
  const { name, namespace } = cluster.meta
  const description =
    'See that no client and no static configuration of an old member names the new members. Then delete them and their copies of the data.'
  const objects = [`zkcluster/${name}`, ...claims.map(claim => `pvc/${claim.name}`)]
  const commands = [
    kubectlCommand(namespace, 'delete', ...objects, '--ignore-not-found'),
    ...(old === undefined ? [] : [deletePolicy(old, cluster)]),
  ]
  return { description, command: commands.join(' && ') }
}
