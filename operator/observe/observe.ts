/** Reads the current state of a cluster. */

import type { Clock } from '../../lib/base/ports.ts'
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { tryParseMembership } from '../../lib/wire/config-string.ts'
import { KINDS } from '../api/kinds.ts'
import { shortKey } from '../api/manifest.ts'
import type { ZkCluster } from '../api/objects.ts'
import { controllerUid, listAt, numberAt, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { appliedSpec, protectedParts } from '../desired/creation-defaults.ts'
import { Annotation, Label, ZONE_LABEL } from '../desired/labels.ts'
import { names, voterId } from '../desired/names.ts'
import { withFirstId, withMigration } from '../migration/observe.ts'
import type { OldEnsembleApi } from '../migration/old-ensemble.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { isBehind } from '../ports/lag.ts'
import type {
  ObservedObject,
  ObservedPod,
  ObservedState,
  ObservedStatefulSet,
} from '../ports/observed.ts'
import type { Pki } from '../ports/pki.ts'
import { observeBackups } from './backups.ts'
import { allowsNoEviction, budgetConflict } from './budgets.ts'
import {
  observeCertificates,
  observeCertificatesForClients,
  observeClientCertificate,
} from './certificates.ts'
import { observeClaims, observeStorageClasses } from './claims.ts'
import { isNodeClosing, isNodeDown } from './closing-nodes.ts'
import { observeDefaults } from './creation-defaults.ts'
import { withDnsProblems } from './dns.ts'
import { observeFields } from './fields-in-use.ts'
import { judgeLeaders } from './leaders.ts'
import { observeLogins } from './logins.ts'
import { askMember } from './members.ts'
import { markOtherNodes } from './other-nodes.ts'
import { readPod } from './pods.ts'
import { observePredecessor } from './predecessor.ts'
import { observePending, observeRefusals, withPodWarnings } from './refusals.ts'
import { isPoolEdited, readCluster, readPool } from './resources.ts'
import { withExistingVolumeSizes } from './sizes.ts'
import {
  configMapsOfRevision,
  objectsLackingLabels,
  readObject,
  readService,
  readStatefulSet,
} from './stateful-sets.ts'
import { observeTemplateParts } from './template-parts.ts'
import { observeSecrets, withMissingSecretProblem } from './tls.ts'
import { markUnscheduledVoters } from './unscheduled.ts'

interface ObservePorts {
  readonly kube: KubeApi
  readonly ensemble: EnsembleApi
  readonly old: OldEnsembleApi
  readonly clock: Clock
  readonly pki: Pki
  readonly loginFailures?: ReadonlyMap<string, string>
}

/**
 * The kinds of simple objects that the operator applies. They are found by the cluster's label.
 * Each object carries the hash of the manifest that was last applied to it. That hash shows whether
 * the object is up to date.
 */
const APPLIED_KINDS = ['account', 'service', 'configMap', 'networkPolicy'] as const

/**
 * Observes a cluster. Returns undefined if it doesn't exist, and rejects with KubeError if
 * Kubernetes can't be read.
 */
export async function observeCluster(
  ports: ObservePorts,
  namespace: string,
  name: string,
): Promise<ObservedState | undefined> {
  const { kube } = ports
  const found = await kube.get({ ...KINDS.cluster, namespace, name })
  if (found === undefined) return undefined
  const selector = `${Label.cluster}=${name}`
  const [pools, sets, pods, claims, secret, budgets, ...applied] = await Promise.all([
    kube.list(KINDS.pool, namespace, ''),
    kube.list(KINDS.statefulSet, namespace, selector),
    kube.list(KINDS.pod, namespace, selector),
    kube.list(KINDS.claim, namespace, selector),
    kube.get({ ...KINDS.secret, namespace, name: names.secret(name) }),
    kube.list(KINDS.budget, namespace, ''),
    ...APPLIED_KINDS.map(kind => kube.list(KINDS[kind], namespace, selector)),
  ])
  const ownBudgets = budgets.filter(({ metadata }) => metadata.labels?.[Label.cluster] === name)
  const others = [...applied.flat(), ...ownBudgets]
  const ensembleMap = mapOf(others, [names.ensemble(name)])
  const given = withFirstId(readCluster(found), { sets, pods, claims, ensembleMap })
  const ownPools = pools
    .filter(pool => textAt(pool, 'spec', 'cluster') === name)
    .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))
  const ownSets = new Map(sets.map(object => [object.metadata.name, readStatefulSet(object)]))
  const ownClaims = await observeClaims(kube, given, claims, pods)
  const defaults = observeDefaults(given, ensembleMap, ownSets.get(names.voters(name)), ownClaims)
  const cluster = { ...given, spec: appliedSpec(given, defaults.names) }
  const [seen, refusals, pending, secrets, revisions, forBackups] = await Promise.all([
    observePods(ports, cluster, pods, ownSets),
    observeRefusals(
      kube,
      sets.filter(set => lacksPods(set, pods)),
    ),
    observePending(kube, claims, pods),
    observeSecrets(kube, cluster, sets, pods),
    kube.list(KINDS.revision, namespace, selector),
    observeBackups(ports, cluster, others),
  ])
  const certificates = await observeCertificates(ports, cluster, [...ownSets.values(), ...seen])
  const forClients = await observeCertificatesForClients(ports, cluster)
  const observed: ObservedState = {
    nowMs: ports.clock.wallMs(),
    cluster: withExistingVolumeSizes(cluster, ownSets.get(names.voters(name)), ownClaims),
    predecessor: sets.length === 0 ? await observePredecessor(kube, cluster, claims) : undefined,
    pools: ownPools.map(readPool),
    backups: forBackups.backups,
    logins: await observeLogins(kube, cluster, ports.loginFailures?.get(`${namespace}/${name}`)),
    certificates,
    certificatesForClients: forClients,
    objects: new Map(
      [...sets, ...others, ...forBackups.objects, ...(secret === undefined ? [] : [secret])]
        .map(readObject)
        .concat(ownPools.map(pool => readOwnPool(pool, cluster)))
        .concat(certificates?.authority ?? [], certificates?.members ?? [])
        .concat(forClients?.authority ?? [], forClients?.members ?? [])
        .map(object => [shortKey(object), object]),
    ),
    sameNamed: new Map(),
    sets: ownSets,
    services: new Map(
      others
        .filter(object => object.kind === 'Service')
        .map(object => [object.metadata.name, readService(object)]),
    ),
    pods: withDnsProblems(
      seen.map(pod => withMissingSecretProblem(withPodWarnings(pod, pending), secrets)),
    ),
    refusedPods: refusals,
    unlabelled: objectsLackingLabels(cluster, [...pods, ...revisions]),
    budgetConflict: budgetConflict(budgets, pods),
    areDrainsHeld: allowsNoEviction(ownBudgets, names.voters(name)),
    claims: ownClaims,
    missingClass: await observeStorageClasses(kube, cluster, ownClaims),
    secrets,
    keptConfigMaps: new Set(revisions.flatMap(configMapsOfRevision)),
    templateParts: observeTemplateParts(revisions, others, ownSets, seen),
    credentialsUid:
      secret !== undefined && controllerUid(secret) === cluster.meta.uid
        ? secret.metadata.uid
        : undefined,
    startList: startListOf(ensembleMap),
    firstStartUntil: numberOf(textAt(ensembleMap, 'data', 'first-start-until')),
    inherited: new Set(textAt(ensembleMap, 'data', 'inherited')?.match(/(?<==).+/g)),
    servedImage: ensembleMap?.metadata.annotations?.[Annotation.servedImage],
    lastSeparation: ensembleMap?.metadata.annotations?.[Annotation.lastSeparation],
    clientCertificate: await observeClientCertificate(ports, namespace, seen),
    isEarlierRootClosed: ensembleMap?.metadata.annotations?.[Annotation.earlierRoot] === 'closed',
    defaults,
    fields: observeFields(found, ownPools, ensembleMap, protectedParts(given.spec, defaults.names)),
    settings: textAt(ensembleMap, 'data', 'settings'),
    zooCfg: zooCfgOf(others, ownSets.get(names.voters(name)), seen),
    ...judgeLeaders(cluster, seen, tryParseMembership(startListOf(ensembleMap))),
  }
  const migrating = await withMigration(ports, observed, ensembleMap)
  const marked = await markUnscheduledVoters(kube, migrating, pods, claims)
  return await withDisks(ports, await markOtherNodes(kube, marked, pods, claims))
}

/**
 * Asks the voters to describe their disks, and adds the answers to `observed`. It asks only if an
 * administrator may have to choose which voter's data to keep.
 */
async function withDisks(
  { ensemble }: ObservePorts,
  observed: ObservedState,
): Promise<ObservedState> {
  const isInDoubt =
    observed.committed === undefined ||
    observed.split !== undefined ||
    observed.pods.some(({ answer }) => answer?.refusal !== undefined)
  if (!isInDoubt) return observed
  const pods = observed.pods.map(async pod => {
    if (!pod.isVoter || pod.address === undefined || pod.answer === undefined) return pod
    const disk = await ensemble.describeDisk(pod.address)
    return disk?.id === pod.id ? { ...pod, disk } : pod
  })
  return { ...observed, pods: await Promise.all(pods) }
}

function lacksPods(set: LiveObject, pods: readonly LiveObject[]): boolean {
  const own = pods.filter(pod => controllerUid(pod) === set.metadata.uid)
  return own.length < (numberAt(set, 'spec', 'replicas') ?? 1)
}

function readOwnPool(object: LiveObject, cluster: ZkCluster): ObservedObject {
  return { ...readObject(object), isEdited: isPoolEdited(readPool(object), cluster) }
}

function startListOf(map: LiveObject | undefined): string | undefined {
  const text = textAt(map, 'data', 'members')?.trim()
  return text === '' ? undefined : text
}

/** Returns the first ConfigMap in `objects` whose name is in `named`. */
function mapOf(objects: readonly LiveObject[], named: readonly string[]): LiveObject | undefined {
  return objects.find(({ kind, metadata }) => kind === 'ConfigMap' && named.includes(metadata.name))
}

/**
 * Returns the zoo.cfg that the voters currently use. The operator must know this text, because any
 * change to it restarts the voters. It normally comes from the ConfigMap that their StatefulSet's
 * pod template mounts. If the StatefulSet is being recreated, or a user has edited its template,
 * the result is the newest zoo.cfg that a voter's pod uses.
 */
function zooCfgOf(
  objects: readonly LiveObject[],
  set: ObservedStatefulSet | undefined,
  pods: readonly ObservedPod[],
): string | undefined {
  const running = pods.flatMap(pod => (pod.isVoter ? pod.configMaps : []))
  const isOwn = set?.isEdited !== true || running.length === 0
  const used = set !== undefined && isOwn ? set.configMaps : running
  const others = objects
    .filter(object => textAt(object, 'data', 'zoo.cfg') !== undefined)
    .sort((a, b) => createdMs(b) - createdMs(a))
  return textAt(mapOf(others, used), 'data', 'zoo.cfg')
}

function createdMs({ metadata }: LiveObject): number {
  return parseTime(metadata.creationTimestamp) ?? 0
}

function numberOf(text: string | undefined): number | undefined {
  const value = Number(text?.trim() || Number.NaN)
  return Number.isFinite(value) ? value : undefined
}

async function observePods(
  ports: ObservePorts,
  cluster: ZkCluster,
  objects: readonly LiveObject[],
  sets: ReadonlyMap<string, ObservedStatefulSet>,
): Promise<readonly ObservedPod[]> {
  const { name } = cluster.meta
  const firstIds = new Map<string, number>([[names.voters(name), voterId(cluster, 0)]])
  for (const set of sets.values())
    if (set.firstId !== undefined) firstIds.set(set.name, set.firstId)
  const found = objects
    .map(object => ({ object, pod: readPod(object, firstIds) }))
    .flatMap(({ object, pod }) => (pod === undefined ? [] : [{ object, pod }]))
  const nodes = new Set(found.flatMap(({ pod }) => (pod.node === undefined ? [] : [pod.node])))
  const [known, first] = await Promise.all([
    observeNodes(ports.kube, nodes),
    Promise.all(found.map(({ object, pod }) => askMember(ports, object, pod.id))),
  ])
  const leader = first.find(answer => answer?.role === 'leader')
  const answers = await Promise.all(
    found.map(async ({ object, pod }, i) => {
      const answer = first[i]
      if (!pod.isVoter || answer === undefined || leader === undefined) return answer
      // A member may seem to be behind only because it answered before the leader, and writes
      // arrived in between. So ask it again.
      return isBehind(answer, leader) ? askMember(ports, object, pod.id) : answer
    }),
  )
  return found
    .map(({ pod }, i) => {
      const node = pod.node === undefined ? undefined : known.get(pod.node)
      return {
        ...pod,
        isNodeClosed: node?.isClosed,
        isNodeDown: node?.problem !== undefined,
        zone: node?.zone,
        nodeAddress: node?.address,
        // If the pod shows no problem, use its node's problem, because an unreachable node does not
        // report the state of its containers.
        problem: pod.problem ?? node?.problem,
        answer: answers[i],
      }
    })
    .sort((a, b) => (a.set === b.set ? a.ordinal - b.ordinal : a.set < b.set ? -1 : 1))
}

interface Node {
  readonly isClosed: boolean
  /** Why the pods on this node might not be running. */
  readonly problem: string | undefined
  readonly address: string | undefined
  readonly zone: string | undefined
}

/**
 * Reads the nodes of the pods. An operator that is limited to one namespace may not read nodes, and
 * their state is then unknown.
 */
async function observeNodes(
  kube: KubeApi,
  names: ReadonlySet<string>,
): Promise<ReadonlyMap<string, Node>> {
  const nodes = new Map<string, Node>()
  const observeNode = async (name: string): Promise<void> => {
    const node = await kube.get({ ...KINDS.node, namespace: '', name })
    const [problem, address] = [nodeProblem(name, node), addressOf(node)]
    const zone = node?.metadata.labels?.[ZONE_LABEL]
    nodes.set(name, { isClosed: isNodeClosing(node), problem, address, zone })
  }
  await Promise.all([...names].map(name => ignoreKubeError('Forbidden', observeNode(name))))
  return nodes
}

function nodeProblem(name: string, node: LiveObject | undefined): string | undefined {
  return isNodeDown(node) ? `its node ${name} is not ready` : undefined
}

/**
 * Returns the node's address that is most likely to be reachable from outside the Kubernetes
 * cluster.
 */
function addressOf(node: LiveObject | undefined): string | undefined {
  const addresses = listAt(node, 'status', 'addresses')
  for (const type of ['ExternalIP', 'ExternalDNS', 'InternalIP', 'Hostname']) {
    const found = addresses.find(each => textAt(each, 'type') === type)
    if (found !== undefined) return textAt(found, 'address')
  }
  return undefined
}
