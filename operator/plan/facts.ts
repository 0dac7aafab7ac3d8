/** Derives the facts that the manifests depend on. */

import { VOTERS_MAX } from '../../lib/kubernetes/zk-cluster.ts'
import { printDynamicFile } from '../../lib/wire/config-string.ts'
import { POOL_FIRST_ID, POOL_IDS, POOLS_MAX } from '../api/limits.ts'
import { memberDomain, names, voterId, voterName } from '../desired/names.ts'
import { wantedImage } from '../desired/pod.ts'
import type { DesiredInput, Facts, OperatorSettings, Pool } from '../desired/settings.ts'
import { firstStartList } from '../desired/zoo-cfg.ts'
import type { Observed } from '../ports/observed.ts'
import { authOf, memberStage } from './auth.ts'
import { latestMs } from './clocks.ts'
import { kerberosOf } from './kerberos.ts'
import { memberTlsOf } from './member-tls.ts'
import { waitingForRoom } from './no-room.ts'
import { restartAsked, restartsOf } from './restarts.ts'
import { roomLimit } from './room.ts'
import { postponedSeparations } from './separation.ts'
import { clientTlsOf } from './tls-secrets.ts'
import { isOlder } from './versions.ts'
import { isInitialized, isRestoring, isStopped, voterPods, voterSetOf } from './world.ts'

/** How long members may start with empty disks before the permission is renewed. */
const FIRST_START_SECONDS = 600

export function desiredInput(observed: Observed, settings: OperatorSettings): DesiredInput {
  const { cluster } = observed
  const { tls, ...spec } = cluster.spec
  const clients = clientTlsOf(observed)
  return {
    // All client settings, Services too, follow the TLS that clients have now.
    cluster: { ...cluster, spec: { ...spec, ...(clients && { tls: { ...tls, clients } }) } },
    pools: poolsWithIds(observed),
    settings,
    facts: factsOf(observed, settings),
  }
}

function factsOf(observed: Observed, settings: OperatorSettings): Facts {
  const auth = authOf(observed)
  const held = heldImage(observed, settings)
  const image = held ?? wantedImage({ cluster: observed.cluster, settings })
  return {
    // In an ensemble restored from a snapshot, a voter with an empty disk has lost it.
    firstStartUntil:
      isInitialized(observed) || isRestoring(observed) || observed.migration !== undefined
        ? undefined
        : firstStartUntil(observed),
    migration: observed.migration?.record,
    startList: startList(observed, settings),
    credentialsUid: observed.credentialsUid ?? '',
    heldImage: held,
    postponedSeparations: postponedSeparations(observed, image),
    memberTls: memberTlsOf(observed),
    // Members must first stop using passwords with each other, because they can have only one JAAS
    // file.
    kerberos: memberStage(auth) === undefined ? kerberosOf(observed) : undefined,
    auth,
    restartAsked: restartAsked(observed),
    zooCfg: observed.zooCfg,
    restartedAt: restartsOf(observed),
    wipes: marksOf(observed, 'leftAt'),
    restored: marksOf(observed, 'restored'),
    inherited: inheritedDisks(observed),
    claimSettings: voterSetOf(observed)?.claimSettings,
    isStopped: isStopped(observed),
    isArchiverDisplaced: roomLimit(observed, names.archiver(observed.cluster.meta.name)) === 0,
  }
}

/**
 * Whether this ZkCluster has written the start list itself. A backup tool may have copied the
 * ConfigMap from another one.
 */
function hasOwnStartList({ cluster: { meta }, objects }: Observed): boolean {
  return objects.get(`ConfigMap/${names.ensemble(meta.name)}`)?.controllerUid === meta.uid
}

/**
 * The disks that this ZkCluster found when it began. If they are copies, their members start an
 * ensemble of their own (node/config/pod.ts). A later disk must not: the ensemble exists.
 */
function inheritedDisks(observed: Observed): ReadonlyMap<number, string> {
  const isFirst = !hasOwnStartList(observed)
  const found = observed.claims.filter(
    ({ volume, uid }) => volume === 'data' && (isFirst || observed.inherited.has(uid)),
  )
  return new Map(found.map(({ id, uid }) => [id, uid]))
}

/** Returns the value of this mark on each data claim that has it, by member id. */
function marksOf({ claims }: Observed, mark: 'leftAt' | 'restored'): ReadonlyMap<number, string> {
  const marks = new Map<number, string>()
  for (const { volume, id, [mark]: value } of claims) {
    if (volume === 'data' && value !== undefined) marks.set(id, value)
  }
  return marks
}

/**
 * The end of the permission for a first start, which members compare with their own clocks. It is
 * renewed after half of its time, so that the ConfigMap rarely changes.
 */
function firstStartUntil(observed: Observed): number {
  const { firstStartUntil: before } = observed
  const now = Math.floor(latestMs(observed) / 1000)
  if (before !== undefined && before > now + FIRST_START_SECONDS / 2) return before
  return now + FIRST_START_SECONDS
}

/**
 * The image that voters keep when the spec asks for an older version than all of them run. In the
 * middle of an upgrade some voters still run the old version: then going back is an ordinary
 * restart. Of several newer images the oldest is kept, so that a cancelled upgrade does not
 * continue.
 */
function heldImage(observed: Observed, settings: OperatorSettings): string | undefined {
  const { cluster } = observed
  const set = voterSetOf(observed)
  const pods = voterPods(observed)
  // A user may have changed the template, for example with `kubectl rollout undo`.
  const template = set?.isEdited === true && pods.length > 0 ? undefined : set?.image
  // A single voter has no pod for a moment whenever it restarts. Then only the template shows what
  // the voters ran.
  const running = pods.length === 0 ? [template] : pods.map(pod => pod.image)
  if (cluster.spec.update.allowDowngrade || !isInitialized(observed)) return undefined
  const wanted = wantedImage({ cluster, settings })
  const isNewer = (image: string | undefined): image is string =>
    image !== undefined && isOlder(wanted, image)
  if (!running.every(isNewer)) return undefined
  // Includes the image that is already held: a member that runs it may have no pod right now.
  return [template, ...running]
    .filter(isNewer)
    .reduce((oldest, image) => (isOlder(image, oldest) ? image : oldest))
}

/**
 * The server lines that a new member starts with. They are the committed configuration if it is
 * known. Otherwise the earlier list is kept, because a member may have started with it, and a new
 * ensemble gets its first list.
 */
function startList(observed: Observed, settings: OperatorSettings): string {
  const { committed, cluster } = observed
  if (committed !== undefined) return printDynamicFile(committed)
  // A list of this cluster's pods alone would let them form an ensemble beside the old one.
  if (observed.migration !== undefined) return observed.migration.knownList
  const mayHaveStarted = voterSetOf(observed) !== undefined || isInitialized(observed)
  const domain = memberDomain({ cluster, settings })
  if (observed.startList !== undefined && mayHaveStarted) {
    if (hasOwnStartList(observed)) return observed.startList
    // A copy names the members of the original.
    const hosts = new RegExp(`\\.${names.headless(cluster.meta.name)}\\.[^:]+`, 'g')
    const lines = observed.startList.replace(hosts, `.${domain}`).split('\n')
    // During a migration the original has old members too, which the copy must not contact.
    const own = lines.filter(line => isOwnLine(line, cluster))
    if (own.length > 0) return own.join('\n')
  }
  const kept = observed.claims.filter(claim => claim.initialized !== undefined)
  const voters = isRestoring(observed)
    ? 1
    : Math.max(cluster.spec.voters, ...kept.map(claim => claim.ordinal + 1))
  return firstStartList(names.voters(cluster.meta.name), voters, domain, voterId(cluster, 0))
}

function isOwnLine(line: string, cluster: Observed['cluster']): boolean {
  const id = Number(/^server\.(\d+)=/.exec(line)?.[1])
  return line.includes(`=${voterName(cluster, id)}.`) || line.includes(`${names.pool('')}-`)
}

/**
 * Assigns the pools their blocks of ids. A pool keeps its block even if its StatefulSet was
 * deleted, and a new pool gets the lowest free one.
 */
function poolsWithIds(observed: Observed): readonly Pool[] {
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
  const pools: Pool[] = []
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

/** Returns the lowest free block of ids that doesn't overlap those of the voters. */
function freeBlock({ cluster }: Observed, taken: ReadonlySet<number>): number | undefined {
  for (let i = 0; i < POOLS_MAX; i++) {
    const firstId = POOL_FIRST_ID + i * POOL_IDS
    const overlaps =
      firstId < voterId(cluster, VOTERS_MAX) && voterId(cluster, 0) < firstId + POOL_IDS
    if (!taken.has(firstId) && !overlaps) return firstId
  }
  return undefined
}
