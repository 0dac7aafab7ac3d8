/**
 * Reads the state of a migration: what the operator has stored about it, the ids of the voters, and
 * the members of the old ensemble.
 */

import { freeFirstId } from '../../client/migration/obstacles.ts'
import type { OldEnsemble, OldServer } from '../../client/migration/old-ensemble.ts'
import {
  clientAddressOf,
  type OldEnsembleSurvey,
  parseServerAddresses,
  surveyOldEnsemble,
} from '../../client/migration/survey.ts'
import { MIGRATION_FIRST_IDS } from '../../lib/kubernetes/zk-cluster.ts'
import {
  type Member,
  type Membership,
  printDynamicFile,
  tryParseMembership,
  votersOf,
} from '../../lib/wire/config-string.ts'
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf, objectAt, textAt } from '../api/read.ts'
import type { MigrationRecord, MigrationSource } from '../api/types.ts'
import { Annotation, Label, Role } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { isAgreedConfig, judgeLeaders } from '../observe/leaders.ts'
import { readFirstId } from '../observe/members.ts'
import type { EnsembleApi, MemberAnswer } from '../ports/ensemble-api.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { isBehind } from '../ports/lag.ts'
import type { ObservedPod, ObservedState, OldMember } from '../ports/observed.ts'
import { readOldCredentials } from './credentials.ts'
import { isOldMember, MIGRATION_RECORD_KEY } from './desired.ts'
import type { OldEnsembleApi } from './old-ensemble.ts'
import { observeWorkload } from './workload.ts'

interface Ports {
  readonly kube: KubeApi
  readonly ensemble: EnsembleApi
  readonly old: OldEnsembleApi
}

/**
 * Reads the migration's record. It is stored in both the ConfigMap and the status, so that losing
 * one of the two does no harm.
 */
function recordOf(cluster: ZkCluster, map: LiveObject | undefined): MigrationRecord | undefined {
  const found = [
    parseRecord(textAt(map, 'data', MIGRATION_RECORD_KEY)),
    cluster.status.migration?.record,
  ]
  return found.find(record => record?.uid === cluster.meta.uid)
}

/**
 * Parses the stored state of a migration. Returns undefined if there is none, or if a user has
 * damaged it.
 */
function parseRecord(text: string | undefined): MigrationRecord | undefined {
  if (text === undefined) return undefined
  try {
    const found = JSON.parse(text) as Partial<MigrationRecord>
    const isWhole = typeof found.source?.servers === 'string' && Array.isArray(found.oldVoters)
    return isWhole ? (found as MigrationRecord) : undefined
  } catch {
    return undefined
  }
}

interface Objects {
  readonly sets: readonly LiveObject[]
  readonly pods: readonly LiveObject[]
  readonly claims: readonly LiveObject[]
  readonly ensembleMap: LiveObject | undefined
}

/**
 * Returns the cluster with `firstId`, the id of its first voter. If `firstId` isn't set yet, it is
 * looked up in the existing Kubernetes objects. The lookup is needed because the ids that a
 * migration has chosen must never change. That holds even if the ZkCluster is deleted and then
 * recreated with the same PersistentVolumeClaims.
 */
export function withFirstId(cluster: ZkCluster, objects: Objects): ZkCluster {
  if (cluster.firstId !== undefined) return cluster
  const isOfVoter = ({ metadata }: LiveObject): boolean =>
    metadata.labels?.[Label.role] === Role.voter && metadata.deletionTimestamp === undefined
  const templates = objects.sets.filter(isOfVoter).map(set => objectAt(set, 'spec', 'template'))
  const ofPods = [...objects.pods.filter(isOfVoter), ...templates].map(readFirstId)
  const ofClaims = objects.claims
    .filter(claim => isOfVoter(claim) && annotationOf(claim, Annotation.initialized) !== undefined)
    .map(claim => {
      const ordinal = Number(claim.metadata.name.split('-').at(-1))
      return Number(annotationOf(claim, Annotation.id)) - ordinal
    })
  const recorded = recordOf(cluster, objects.ensembleMap)?.firstId ?? []
  const firstId = [recorded, ofPods, ofClaims].flat().find(id => MIGRATION_FIRST_IDS.includes(id))
  return firstId === undefined ? cluster : { ...cluster, firstId }
}

/** Checks whether this ZkCluster already has an ensemble of its own, or is creating one. */
function hasEnsemble({ cluster, sets, claims }: ObservedState): boolean {
  const isKept = claims.some(claim => claim.initialized !== undefined && !claim.isDeleting)
  const set = sets.get(names.voters(cluster.meta.name))
  return cluster.status.initialized === true || isKept || set?.controllerUid === cluster.meta.uid
}

/**
 * Adds the state of the migration to the observation, if the cluster is migrating. The old members
 * then also count when the leader and the committed configuration are determined.
 */
export async function withMigration(
  ports: Ports,
  observed: ObservedState,
  map: LiveObject | undefined,
): Promise<ObservedState> {
  const { cluster } = observed
  const stored = recordOf(cluster, map)
  const source = sourceOf(cluster, stored)
  if (source === undefined) return observed
  const isOld = (member: Member): boolean => isOldMember(cluster.meta, member)
  const isNew = stored === undefined && !hasEnsemble(observed)
  const recorded = stored && tryParseMembership(stored.members ?? observed.startList)
  const known = isNew ? undefined : knownMembership(observed, recorded)
  // A migration must continue while the configuration lists members of the old ensemble, even if no
  // `MigrationRecord` is stored. The record is missing if the ZkCluster was recreated in the middle
  // of the migration.
  const isOver = known === undefined ? stored === undefined : !known.members.some(isOld)
  if (!isNew && isOver) return observed
  const isUntouched = known === undefined || votersOf(known).every(isOld)
  const survey = {
    named: parseServerAddresses(source.servers),
    hasTls: source.tlsSecret !== undefined,
    known,
    isOld,
    adminPort: isUntouched ? source.adminPort : undefined,
  }
  const old = await observeOld(ports, cluster, source, survey)
  const members = oldMembers(old.servers, source)
  const oldLeader = members.find(({ answer }) => answer?.role === 'leader')?.answer
  const pods = await Promise.all(observed.pods.map(pod => askAgain(ports, pod, oldLeader)))
  const { committed, split } = judgeLeaders(cluster, [...pods, ...members], recorded ?? known)
  const newest = committed ?? old.membership
  const knownList = newest === undefined ? '' : printDynamicFile(newest)
  const voters = newest === undefined ? [] : votersOf(newest)
  const listed = newest?.members.filter(isOld) ?? []
  const firstId = isNew ? freeFirstId(listed) : (cluster.firstId ?? freeFirstId(listed))
  const oldVoters = voters.length > 0 && voters.every(isOld) ? voters : undefined
  const record = {
    source,
    uid: cluster.meta.uid,
    firstId,
    members: knownList,
    oldVoters: oldVoters?.map(({ id }) => id) ?? stored?.oldVoters ?? listed.map(({ id }) => id),
  }
  return {
    ...observed,
    cluster: { ...observed.cluster, firstId },
    pods,
    committed,
    split,
    migration: {
      hasBegun: !isNew,
      record,
      old,
      workload: await observeWorkload(ports.kube, cluster.meta, old.servers),
      members,
      knownList,
    },
  }
}

/**
 * Returns the old ensemble to migrate from. After the new members have started, the old servers'
 * addresses come from the stored record, even if the spec now names other servers.
 */
function sourceOf(
  { spec: { migrateFrom } }: ZkCluster,
  stored: MigrationRecord | undefined,
): MigrationSource | undefined {
  if (migrateFrom === undefined) return stored?.source
  const { stage: _stage, accept: _accept, ...source } = migrateFrom
  return { ...source, servers: stored?.source.servers ?? source.servers }
}

/** The newest configuration that a member of this cluster knows. */
function knownMembership(
  observed: ObservedState,
  recorded: Membership | undefined,
): Membership | undefined {
  const [newest] = observed.pods
    .flatMap(({ answer }) => tryParseMembership(answer?.membership) ?? [])
    // `recorded` is the configuration that the operator last accepted. Ignore configurations that
    // its voters didn't agree to. A non-voting member may have received such a configuration from a
    // leader that those voters didn't elect.
    .filter(config => isAgreedConfig(observed.cluster, config, observed.pods, recorded))
    .toSorted((a, b) => Number(b.version - a.version))
  // Ignore a configuration with version 0, because it may never have been committed. A new member
  // reports version 0 if reconfig is disabled in the old ensemble. Its configuration is then just
  // the list of servers that it started with.
  const proven = newest?.version === 0n ? undefined : newest
  return observed.committed ?? proven ?? recorded
}

async function observeOld(
  { kube, old }: Ports,
  cluster: ZkCluster,
  source: MigrationSource,
  survey: OldEnsembleSurvey,
): Promise<OldEnsemble> {
  const credentials = await readOldCredentials(kube, cluster.meta, source)
  if (!('secretProblem' in credentials))
    return await surveyOldEnsemble(old.questions(credentials), survey)
  const { known, isOld = () => true } = survey
  const servers = (known?.members ?? []).filter(isOld).map(member => {
    const place = clientAddressOf(member, survey)
    return {
      place,
      member,
      state: undefined,
      session: undefined,
      failure: credentials.secretProblem,
    }
  })
  return { membership: known, servers, secretProblem: credentials.secretProblem }
}

/**
 * Queries a pod again if it seems to lag behind the old leader. The pods were queried first and the
 * old leader afterwards, so writes may have arrived in between.
 */
async function askAgain(
  { ensemble }: Ports,
  pod: ObservedPod,
  leader: MemberAnswer | undefined,
): Promise<ObservedPod> {
  const { answer, address } = pod
  if (!answer || !address || !leader || !isBehind(answer, leader)) return pod
  const again = await ensemble.describe(address)
  return { ...pod, answer: again?.id === pod.id ? again : undefined }
}

function oldMembers(servers: readonly OldServer[], source: MigrationSource): readonly OldMember[] {
  return servers.flatMap(server => {
    const { member, place, failure } = server
    if (member === undefined) return []
    return {
      name: `old member ${member.id}`,
      id: member.id,
      isReady: failure === undefined,
      address: place.host,
      problem: failure,
      answer: answerOf(member, server),
      old: { place, source },
    }
  })
}

function answerOf({ id }: Member, { state, session }: OldServer): MemberAnswer | undefined {
  if (state === undefined || session === undefined) return undefined
  const { mode, zxid, version, connections } = state
  const isServing = mode === 'leader' || mode === 'follower' || mode === 'observer'
  const own = tryParseMembership(session.config)
  return {
    id,
    role: isServing ? mode : 'looking',
    isServing,
    isVoting: own !== undefined && votersOf(own).some(voter => voter.id === id),
    zxid,
    version,
    membership: own && session.config,
    lastSeenConfig: undefined,
    leader: undefined,
    connections,
    readLatencyMs: undefined,
    settings: undefined,
    space: undefined,
    refusal: undefined,
    setAside: [],
  }
}
