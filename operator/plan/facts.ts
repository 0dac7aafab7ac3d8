/**
 * Derives `ObservedFacts` from the observed state of a cluster. These are the values that the
 * manifests need in addition to the spec, such as the list of servers and how far a switch to TLS
 * has got.
 */

import { VOTERS_MAX } from '../../lib/kubernetes/zk-cluster.ts'
import { printDynamicFile } from '../../lib/wire/config-string.ts'
import { POOL_FIRST_ID, POOL_IDS, POOLS_MAX } from '../api/limits.ts'
import { memberDomain, names, voterId, voterName } from '../desired/names.ts'
import { wantedImage } from '../desired/pod.ts'
import type {
  DesiredInput,
  ObservedFacts,
  ObserverPool,
  OperatorSettings,
} from '../desired/settings.ts'
import { firstStartList } from '../desired/zoo-cfg.ts'
import type { ObservedState } from '../ports/observed.ts'
import { latestMs } from './clocks.ts'
import { isInitialized, isRestoring, isStopped, voterSetOf } from './context.ts'
import { waitingForRoom } from './placement/no-room.ts'
import { roomLimit } from './placement/room.ts'
import { postponedSeparations } from './placement/separation.ts'
import { authStageForNewPods, memberStage } from './security/auth.ts'
import { kerberosForNewPods } from './security/kerberos.ts'
import { memberTlsOf } from './security/member-tls.ts'
import { clientTlsOf } from './security/tls-secrets.ts'
import { drainPolicy } from './stops/budget.ts'
import { heldImage } from './updates/downgrade.ts'
import { keptForMembers } from './updates/endangered-fields.ts'
import { withoutRefusedUpgrade } from './updates/refused-upgrade.ts'
import { restartAsked, rolloutRestartTimes } from './updates/restarts.ts'
import { unsupportedImage } from './updates/unsupported-release.ts'

/**
 * How long members are allowed to start with empty disks. The operator renews this permission until
 * the ensemble exists.
 */
const FIRST_START_SECONDS = 600

export function desiredInput(observed: ObservedState, settings: OperatorSettings): DesiredInput {
  const { cluster } = observed
  const { tls, ...spec } = cluster.spec
  const clients = clientTlsOf(observed)
  return withoutRefusedUpgrade(observed, {
    // While a TLS Secret is missing, pods can't use the spec's client TLS settings. So put the
    // settings that they can use now into the spec. That way, the Services and all other objects
    // for clients match the pods.
    cluster: { ...cluster, spec: { ...spec, ...(clients && { tls: { ...tls, clients } }) } },
    pools: poolsWithIds(observed),
    settings,
    facts: factsOf(observed, settings),
  })
}

function factsOf(observed: ObservedState, settings: OperatorSettings): ObservedFacts {
  const auth = authStageForNewPods(observed)
  const held = unsupportedImage(observed) ?? heldImage(observed, settings)
  const image = held ?? wantedImage({ cluster: observed.cluster, settings })
  return {
    // Only the members of a brand-new ensemble may start with an empty disk. During a restore, for
    // example, an empty disk means that the voter has lost its data.
    firstStartUntil:
      isInitialized(observed) || isRestoring(observed) || observed.migration !== undefined
        ? undefined
        : firstStartUntil(observed),
    migration: observed.migration?.record,
    startList: startList(observed, settings),
    credentialsUid: observed.credentialsUid ?? '',
    heldImage: held,
    ...keptForMembers(observed, image),
    postponedSeparations: postponedSeparations(observed),
    memberTls: memberTlsOf(observed),
    // Don't switch to Kerberos while members still authenticate each other with passwords. Both
    // methods need a JAAS file, and a member can have only one.
    kerberos: memberStage(auth) === undefined ? kerberosForNewPods(observed) : undefined,
    auth,
    restartAsked: restartAsked(observed),
    zooCfg: observed.zooCfg,
    restartedAt: rolloutRestartTimes(observed),
    wipes: marksOf(observed, 'leftAt'),
    restored: marksOf(observed, 'restored'),
    inherited: inheritedDisks(observed),
    claimSettings: voterSetOf(observed)?.claimSettings,
    drainPolicy: drainPolicy(observed),
    isStopped: isStopped(observed),
    isArchiverDisplaced: roomLimit(observed, names.archiver(observed.cluster.meta.name)) === 0,
  }
}

/**
 * Whether this ZkCluster has written the stored list of servers itself. A backup tool may have
 * copied the ConfigMap from another ZkCluster.
 */
function hasOwnStartList({ cluster: { meta }, objects }: ObservedState): boolean {
  return objects.get(`ConfigMap/${names.ensemble(meta.name)}`)?.controllerUid === meta.uid
}

/**
 * Returns the disks that already existed when this ZkCluster was created, as a map from member id
 * to PVC uid. These disks may be copies of another cluster's disks. Members that start on such
 * copies form a new ensemble, separate from the original (node/config/pod.ts). Disks that appear
 * later are left out, because their members must join that new ensemble instead of forming yet
 * another one.
 */
function inheritedDisks(observed: ObservedState): ReadonlyMap<number, string> {
  const isFirst = !hasOwnStartList(observed)
  const found = observed.claims.filter(
    ({ volume, uid }) => volume === 'data' && (isFirst || observed.inherited.has(uid)),
  )
  return new Map(found.map(({ id, uid }) => [id, uid]))
}

/** Returns the value of the annotation `mark` for each data PVC that has it, keyed by member id. */
function marksOf(
  { claims }: ObservedState,
  mark: 'leftAt' | 'restored',
): ReadonlyMap<number, string> {
  const marks = new Map<number, string>()
  for (const { volume, id, [mark]: value } of claims) {
    if (volume === 'data' && value !== undefined) marks.set(id, value)
  }
  return marks
}

/**
 * Returns the deadline until which members may start with an empty disk. Members compare the
 * deadline with their own clocks. The deadline is extended only when less than half of
 * `FIRST_START_SECONDS` remains, so that the ConfigMap that holds it rarely changes.
 */
function firstStartUntil(observed: ObservedState): number {
  const { firstStartUntil: before } = observed
  const now = Math.floor(latestMs(observed) / 1000)
  if (before !== undefined && before > now + FIRST_START_SECONDS / 2) return before
  return now + FIRST_START_SECONDS
}

/**
 * Returns the `server.N` lines that a new member starts with. They come from the committed
 * configuration if the operator knows it. Otherwise the lines in the ConfigMap stay as they are,
 * because a member may already have started with them. For a new ensemble, the lines list its
 * initial voters.
 */
function startList(observed: ObservedState, settings: OperatorSettings): string {
  const { committed, cluster } = observed
  if (committed !== undefined) return printDynamicFile(committed)
  // During a migration, use the old ensemble's known server list. If the list had only this
  // cluster's pods, they could form a second ensemble next to the old one.
  if (observed.migration !== undefined) return observed.migration.knownList
  const mayHaveStarted = voterSetOf(observed) !== undefined || isInitialized(observed)
  const domain = memberDomain({ cluster, settings })
  if (observed.startList !== undefined && mayHaveStarted) {
    if (hasOwnStartList(observed)) return observed.startList
    // The ConfigMap with the server list was copied from another cluster. In the host names,
    // replace that cluster's domain with our own.
    const hosts = new RegExp(`\\.${names.headless(cluster.meta.name)}\\.[^:]+`, 'g')
    const lines = observed.startList.replace(hosts, `.${domain}`).split('\n')
    // If the original cluster was being migrated, its list also names members of the old ensemble.
    // Drop those, because the copy must not contact them.
    const own = lines.filter(line => isOwnLine(line, cluster))
    if (own.length > 0) return own.join('\n')
  }
  const kept = observed.claims.filter(claim => claim.initialized !== undefined)
  const voters = isRestoring(observed)
    ? 1
    : Math.max(cluster.spec.voters, ...kept.map(claim => claim.ordinal + 1))
  return firstStartList(names.voters(cluster.meta.name), voters, domain, voterId(cluster, 0))
}

function isOwnLine(line: string, cluster: ObservedState['cluster']): boolean {
  const id = Number(/^server\.(\d+)=/.exec(line)?.[1])
  return line.includes(`=${voterName(cluster, id)}.`) || line.includes(`${names.pool('')}-`)
}

/**
 * Assigns a block of server ids to each observer pool. A pool keeps its block even if its
 * StatefulSet was deleted. A new pool gets the lowest free block.
 */
function poolsWithIds(observed: ObservedState): readonly ObserverPool[] {
  const taken = new Set([...observed.sets.values()].flatMap(set => set.firstId ?? []))
  const known = new Map<string, number>()
  for (const resource of observed.pools) {
    const { meta, status } = resource
    const own = observed.sets.get(names.pool(meta.name))?.firstId
    const before = own ?? status.firstId
    if (before === undefined || (own === undefined && taken.has(before))) continue
    known.set(meta.name, before)
    taken.add(before)
  }
  const pools: ObserverPool[] = []
  for (const resource of observed.pools) {
    if (resource.meta.isDeleting) continue
    const firstId = known.get(resource.meta.name) ?? freeBlock(observed, taken)
    if (firstId === undefined) continue
    taken.add(firstId)
    const waiting = waitingForRoom(observed, names.pool(resource.meta.name))
    pools.push({ resource, firstId, waitingForRoom: waiting.length })
  }
  return pools
}

/**
 * Returns the first id of the lowest block of server ids that a pool can use. The block must not be
 * `taken`, and must not overlap the voters' ids.
 */
function freeBlock({ cluster }: ObservedState, taken: ReadonlySet<number>): number | undefined {
  for (let i = 0; i < POOLS_MAX; i++) {
    const firstId = POOL_FIRST_ID + i * POOL_IDS
    const overlaps =
      firstId < voterId(cluster, VOTERS_MAX) && voterId(cluster, 0) < firstId + POOL_IDS
    if (!taken.has(firstId) && !overlaps) return firstId
  }
  return undefined
}
