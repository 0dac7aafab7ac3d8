/** Services: one for DNS names, one for clients of the whole cluster, one for each pool. */

import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import { SERVICE_NAME_MAX } from '../api/limits.ts'
import type { Labels, Manifest, ManifestPart, OwnerReference } from '../api/manifest.ts'
import type { ClientService, HeadlessService, MemberServices, ZkClusterSpec } from '../api/types.ts'
import { clusterSelector, Label, poolSelector, Role, servingSelector } from './labels.ts'
import { ownedManifest, ownerReferenceTo } from './manifest.ts'
import { names, podName, voterId } from './names.ts'
import { memberPortNames } from './pod.ts'
import type { DesiredInput, ObserverPool } from './settings.ts'
import { clientPorts } from './tls.ts'

function port(name: keyof typeof PORTS): ManifestPart {
  return { name, port: PORTS[name], targetPort: name, protocol: 'TCP' }
}

function families({ ipFamilyPolicy, ipFamilies }: HeadlessService): ManifestPart {
  return omitUndefined({ ipFamilyPolicy, ipFamilies })
}

/**
 * The headless Service. It includes unready pods, because members must find each other before they
 * can be ready.
 */
export function headlessService(input: DesiredInput): Manifest {
  const { cluster } = input
  return ownedManifest(input, KINDS.service, names.headless(cluster.meta.name), {
    spec: {
      clusterIP: 'None',
      ...cluster.spec.headlessService,
      publishNotReadyAddresses: true,
      selector: clusterSelector(cluster.meta.name),
      ports: memberPortNames(cluster.spec).map(port),
    },
  })
}

export function clientService(input: DesiredInput): Manifest {
  const { meta, spec } = input.cluster
  return serviceFor(input, names.client(meta.name), spec.clientService, servingSelector(meta.name))
}

/**
 * Builds the Services that existing clients use if the cluster was adopted from Pravega's operator.
 * A cluster adopted from Bitnami needs none, because its Services already have the same names as
 * ours.
 */
export function adoptedServices(input: DesiredInput): readonly Manifest[] {
  const { meta, spec } = input.cluster
  if (spec.adoptFrom !== 'Pravega') return []
  const selector = servingSelector(meta.name)
  const all = { client: servicePorts(spec, undefined), 'admin-server': [port('admin')] }
  return Object.entries(all).flatMap(([suffix, ports]) => {
    const name = `${meta.name}-${suffix}`
    // Skip a name that is too long. Pravega's operator couldn't have created that Service either.
    if (name.length > SERVICE_NAME_MAX) return []
    return ownedManifest(input, KINDS.service, name, { spec: { selector, ports } })
  })
}

/**
 * Builds the Services in `spec.extraServices`. An entry is skipped if the cluster already has a
 * Service with that name.
 */
export function extraServices(input: DesiredInput): readonly Manifest[] {
  const { meta, spec } = input.cluster
  const taken = [names.client(meta.name), ...adoptedServices(input).map(each => each.metadata.name)]
  const wanted = (spec.extraServices ?? []).filter(({ name }) => !taken.includes(name))
  return wanted.map(({ name, type, annotations, ...service }) => {
    const ports = clientPorts(spec).map(each => ({
      ...port(each),
      ...omitUndefined({ port: each === 'secure' ? service.securePort : service.port }),
    }))
    const body = {
      ...omitUndefined({ type }),
      ...families(service),
      selector: servingSelector(meta.name),
      ports,
    }
    const labels = { [Label.role]: Role.extraService }
    return ownedManifest(input, KINDS.service, name, { spec: body }, { annotations, labels })
  })
}

/**
 * Builds the Service of an observer pool. A pool that may scale to zero could leave its clients
 * without a member. So the Service of such a pool always selects the same members as the cluster's
 * Service.
 *
 * It wouldn't be safe to switch the selector only when the pool becomes empty. The change would
 * have to reach all Kubernetes nodes before the last observer is drained.
 */
export function poolService(input: DesiredInput, pool: ObserverPool): Manifest {
  const { meta, spec } = pool.resource
  const mayBeEmpty = spec.autoscaling?.minReplicas === 0
  const selector = mayBeEmpty
    ? servingSelector(spec.cluster)
    : poolSelector(spec.cluster, meta.name)
  const owner = ownerReferenceTo('ZkObservers', meta)
  return serviceFor(input, names.pool(meta.name), spec.service, selector, owner)
}

function serviceFor(
  input: DesiredInput,
  name: string,
  service: ClientService,
  selector: Labels,
  owner?: OwnerReference,
): Manifest {
  const { type, annotations, nodePort, loadBalancerSourceRanges, externalTrafficPolicy } = service
  const spec = {
    type,
    selector,
    ...omitUndefined({ externalTrafficPolicy, loadBalancerSourceRanges }),
    ...families(service),
    ports: servicePorts(input.cluster.spec, nodePort),
  }
  return ownedManifest(input, KINDS.service, name, { spec }, { annotations, owner })
}

/** A member that clients outside Kubernetes connect to. */
interface ExternalMember {
  /** The name of the member's StatefulSet. */
  readonly set: string
  readonly ordinal: number
  readonly id: number
}

/** Replaces `$(POD)` and `$(ID)` with the member's pod name and id. */
export function expandMemberPlaceholders(
  text: string,
  { set, ordinal, id }: ExternalMember,
): string {
  return text.replaceAll('$(POD)', podName(set, ordinal)).replaceAll('$(ID)', String(id))
}

/** The Service of the member with this ordinal. */
export type ServiceForOrdinal = (ordinal: number) => Manifest

/**
 * Returns a function that builds the Service for a single voter, or undefined if the spec has no
 * `memberServices`.
 */
export function voterServices(input: DesiredInput): ServiceForOrdinal | undefined {
  const { meta, spec } = input.cluster
  const services = spec.memberServices
  return (
    services && memberServices(input, services, names.voters(meta.name), voterId(input.cluster, 0))
  )
}

export function observerServices(
  input: DesiredInput,
  pool: ObserverPool,
): ServiceForOrdinal | undefined {
  const { meta, spec } = pool.resource
  const services = spec.memberServices
  const owner = ownerReferenceTo('ZkObservers', meta)
  return services && memberServices(input, services, names.pool(meta.name), pool.firstId, owner)
}

/**
 * Returns a function that builds the Service for a single member. Such a Service forwards no
 * clients while its member isn't ready.
 */
function memberServices(
  input: DesiredInput,
  { type, firstNodePort, ...service }: MemberServices,
  set: string,
  firstId: number,
  owner?: OwnerReference,
): ServiceForOrdinal {
  const { externalTrafficPolicy, loadBalancerClass, loadBalancerSourceRanges } = service
  return ordinal => {
    const pod = podName(set, ordinal)
    const member = { set, ordinal, id: firstId + ordinal }
    const annotations = Object.fromEntries(
      Object.entries(service.annotations ?? {}).map(([key, text]) => [
        key,
        expandMemberPlaceholders(text, member),
      ]),
    )
    const nodePort = firstNodePort === undefined ? undefined : firstNodePort + ordinal
    const spec = {
      type,
      externalTrafficPolicy,
      selector: {
        ...clusterSelector(input.cluster.meta.name),
        'statefulset.kubernetes.io/pod-name': pod,
      },
      ...omitUndefined({ loadBalancerClass, loadBalancerSourceRanges }),
      ...families(service),
      ports: servicePorts(input.cluster.spec, nodePort),
    }
    return ownedManifest(input, KINDS.service, names.member(pod), { spec }, { annotations, owner })
  }
}

/**
 * The ports of a Service. `nodePort` applies to the first port, and Kubernetes picks the node port
 * of the second.
 */
function servicePorts(spec: ZkClusterSpec, nodePort: number | undefined): readonly ManifestPart[] {
  const [first, ...others] = clientPorts(spec).map(port)
  return [{ ...first, ...omitUndefined({ nodePort }) }, ...others]
}
