/**
 * Manages a Service for each member, through which clients outside Kubernetes connect, and computes
 * the addresses of those Services.
 */
import type { Manifest } from '../../api/manifest.ts'
import type { MemberServices } from '../../api/types.ts'
import type { DesiredState } from '../../desired/desired.ts'
import { names, ordinalOf, podName } from '../../desired/names.ts'
import { expandMemberPlaceholders } from '../../desired/services.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { applyOutdated, type PlanRule } from '../context.ts'

/**
 * Gives each existing member a Service, if the spec asks for it, and removes the Services of other
 * members.
 */
export const memberServices: PlanRule = ({ observed, desired }) => {
  const wanted = wantedServices(observed, desired)
  const step = applyOutdated(observed, wanted)
  if (step !== undefined) return step
  const kept = new Set(wanted.map(object => object.metadata.name))
  const { cluster, pools } = observed
  const owners = new Set([cluster.meta.uid, ...pools.map(pool => pool.meta.uid)])
  for (const object of observed.objects.values()) {
    const { kind, name, controllerUid } = object
    if (kind !== 'Service' || kept.has(name) || !isMemberService(observed, name)) continue
    if (controllerUid === undefined || !owners.has(controllerUid)) continue
    return { step: 'remove', object, message: `the spec no longer asks for Service ${name}` }
  }
  return undefined
}

/**
 * Returns the Services for all members that exist or are about to start. A pool keeps its Services
 * even if it was stopped or its StatefulSet was deleted, because recreated Services would get
 * different addresses.
 */
export function wantedServices(
  observed: ObservedState,
  desired: DesiredState,
): readonly Manifest[] {
  const voters = names.voters(observed.cluster.meta.name)
  const stopped = observed.sets.get(voters)?.replicas === 0 ? observed.cluster.spec.voters : 0
  return [
    { set: voters, service: desired.memberService, least: stopped },
    ...desired.pools.map(({ pool: { resource }, memberService }) => ({
      set: names.pool(resource.meta.name),
      service: memberService,
      least: resource.spec.replicas,
    })),
  ].flatMap(({ set, service, least }) => {
    if (service === undefined) return []
    const replicas = Math.max(observed.sets.get(set)?.replicas ?? 0, least)
    return Array.from({ length: replicas }, (_, ordinal) => service(ordinal))
  })
}

/**
 * Checks whether this is the Service of a single member. The name of such a Service is the pod's
 * name plus `-external`.
 */
function isMemberService(observed: ObservedState, service: string): boolean {
  const suffix = names.member('')
  if (!service.endsWith(suffix)) return false
  const pod = service.slice(0, -suffix.length)
  const sets = [
    names.voters(observed.cluster.meta.name),
    ...observed.pools.map(pool => names.pool(pool.meta.name)),
  ]
  return sets.some(set => ordinalOf(set, pod) !== undefined)
}

/** The member's `host:port` for clients outside Kubernetes, or undefined while it has none. */
export function externalAddress(observed: ObservedState, pod: ObservedPod): string | undefined {
  const services = servicesOf(observed, pod)
  const found = observed.services.get(names.member(podName(pod.set, pod.ordinal)))
  if (services === undefined || found === undefined) return undefined
  const isNodePort = services.type === 'NodePort'
  const port = isNodePort ? found.nodePort : found.port
  const assigned = isNodePort ? pod.nodeAddress : found.address
  const host = services.host === undefined ? assigned : expandMemberPlaceholders(services.host, pod)
  if (host === undefined || port === undefined) return undefined
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

function servicesOf(observed: ObservedState, pod: ObservedPod): MemberServices | undefined {
  if (pod.isVoter) return observed.cluster.spec.memberServices
  return observed.pools.find(each => names.pool(each.meta.name) === pod.set)?.spec.memberServices
}

/** The connect string of these members, or undefined if none of them has an address. */
export function externalEndpoint(
  observed: ObservedState,
  pods: readonly ObservedPod[],
): string | undefined {
  const addresses = pods.flatMap(pod => externalAddress(observed, pod) ?? [])
  return addresses.length === 0 ? undefined : addresses.join(',')
}
