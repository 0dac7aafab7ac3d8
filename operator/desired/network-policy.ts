/** NetworkPolicy: which pods may reach which port of a member. */

import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import type { Labels, Manifest, ManifestPart } from '../api/manifest.ts'
import { oldMemberPolicyPeers } from '../migration/desired.ts'
import { backupSelector, clusterSelector, Label } from './labels.ts'
import { ownedManifest } from './manifest.ts'
import { names } from './names.ts'
import type { DesiredInput } from './settings.ts'
import { clientPorts } from './tls.ts'

/** Labels of the operator's own pods, as its chart writes them. */
const OPERATOR_LABELS: Labels = {
  'app.kubernetes.io/name': 'zkcluster-operator',
}

/**
 * The port of Istio's tunnel. In Istio's ambient mode, all connections between pods of the mesh
 * arrive on this port, and the kubelet's probes come from two fixed addresses:
 * https://istio.io/latest/docs/ambient/usage/networkpolicy
 */
const TUNNEL_PORT = 15008
const PROBES_FROM: readonly ManifestPart[] = [
  '169.254.7.127/32',
  'fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128',
].map(cidr => ({ ipBlock: { cidr } }))

const NAMESPACE_LABEL = 'kubernetes.io/metadata.name'

/** Anyone can label their own pods, so the label only counts in these namespaces. */
function clientNamespaces({ cluster: { meta, spec } }: DesiredInput): ManifestPart {
  const { clientNamespaces: named } = spec.networkPolicy
  if (named === undefined || named.includes('*')) return {}
  const values = [...new Set([meta.namespace, ...named])]
  return { matchExpressions: [{ key: NAMESPACE_LABEL, operator: 'In', values }] }
}

function tcp(port: number): ManifestPart {
  return { protocol: 'TCP', port }
}

/**
 * The members' NetworkPolicy, or undefined if it is disabled. It only limits ingress, because
 * members connect only to each other and to DNS.
 */
export function networkPolicy(input: DesiredInput): Manifest | undefined {
  const { meta, spec } = input.cluster
  const { enabled, mesh, clients, clientsFrom = [], adminFrom = [] } = spec.networkPolicy
  if (!enabled) return undefined
  const members = { podSelector: { matchLabels: clusterSelector(meta.name) } }
  const archiver = { podSelector: { matchLabels: backupSelector(meta.name, 'archiver') } }
  const operator = {
    namespaceSelector: {
      matchLabels: { [NAMESPACE_LABEL]: input.settings.operatorNamespace },
    },
    podSelector: { matchLabels: OPERATOR_LABELS },
  }
  const labelled = {
    namespaceSelector: clientNamespaces(input),
    podSelector: { matchLabels: { [Label.client]: meta.name } },
  }
  const ports = clientPorts(spec).map(name => tcp(PORTS[name]))
  const isForSuperUser = !clientPorts(spec).includes('client')
  // The archiver may connect as a client, because users run `zk undo` in its pod, which has the
  // credentials of the backup store.
  const own = [members, operator, ...(spec.backup === undefined ? [] : [archiver])]
  // Pravega's readiness probe connects through the client Service, which a migration takes over.
  const from = [...own, labelled, ...clientsFrom, ...oldMemberPolicyPeers(input)]
  const clientRule = clients === 'Any' ? { ports } : { from, ports }
  // Observers may synchronise with a follower instead of the leader. They then use
  // `observerMasterPort`, which the user sets in `spec.config`.
  const observerMaster = Number(spec.config['observerMasterPort'] ?? 0)
  const peers = [PORTS.quorum, PORTS.election, ...(observerMaster > 0 ? [observerMaster] : [])]
  const admitted = [members, archiver, operator, labelled, ...clientsFrom, ...adminFrom]
  const meshRules = [
    { ...(clients === 'Any' ? {} : { from: admitted }), ports: [tcp(TUNNEL_PORT)] },
    { from: PROBES_FROM, ports: [tcp(PORTS.admin)] },
  ]
  return ownedManifest(input, KINDS.networkPolicy, names.voters(meta.name), {
    spec: {
      podSelector: { matchLabels: clusterSelector(meta.name) },
      policyTypes: ['Ingress'],
      ingress: [
        { from: [members, ...oldMemberPolicyPeers(input)], ports: peers.map(tcp) },
        ...(spec.backup === undefined ? [] : [{ from: [archiver], ports: [tcp(PORTS.quorum)] }]),
        { from: [members, operator, ...adminFrom], ports: [tcp(PORTS.admin)] },
        clientRule,
        ...(isForSuperUser ? [{ from: own, ports: [tcp(PORTS.client)] }] : []),
        ...(spec.metrics ? [{ ports: [tcp(PORTS.metrics)] }] : []),
        // The dashboard's port is open to all, because it has a login and ingress controllers may
        // be in any namespace.
        ...(spec.dashboard === undefined ? [] : [{ ports: [tcp(PORTS.dashboard)] }]),
        ...(mesh === undefined ? [] : meshRules),
      ],
    },
  })
}
