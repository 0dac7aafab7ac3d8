/**
 * Carries out a step of the plan through API calls. It is safe to repeat a step. A step fails if
 * the object that it acts on has changed since the step was planned.
 */

import { unreachable } from '../../lib/base/invariant.ts'
import type { Hash, Random } from '../../lib/base/ports.ts'
import {
  hasErrorReason,
  ignoreKubeError,
  PERMANENT_ERROR_REASONS,
} from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import { type Labels, type Manifest, type ObjectKey, objectKeyOf } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { objectAt } from '../api/read.ts'
import { formatTime } from '../api/time.ts'
import { Annotation, selectorText } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { readOldCredentials } from '../migration/credentials.ts'
import type { OldCredentials, OldEnsembleApi, OldRef } from '../migration/old-ensemble.ts'
import { type ChangingStep, isChangingStep, type PodRef, type Step } from '../plan/steps.ts'
import type { Credentials, EnsembleApi } from '../ports/ensemble-api.ts'
import { annotate, type KubeApi, type RemoveOptions } from '../ports/kube-api.ts'
import type { Pki } from '../ports/pki.ts'
import { applyAll } from './apply.ts'
import { writeCertificates } from './certificates.ts'
import {
  credentialsForPod,
  credentialsManifest,
  newPassword,
  passwordOf,
  readCredentials,
  reportNewPassword,
  type SecretOwner,
} from './credentials.ts'

export interface ActPorts {
  readonly kube: KubeApi
  readonly ensemble: EnsembleApi
  readonly old: OldEnsembleApi
  readonly random: Random
  readonly hash: Hash
  readonly pki: Pki
}

/** Thrown if a step can't be carried out. The next reconciliation then plans a new step. */
export class StepError extends Error {
  readonly reason: string

  constructor(reason: string, message: string) {
    super(message)
    this.name = 'StepError'
    this.reason = reason
  }
}

/** Carries out a step. Rejects with KubeError or StepError. */
export async function executeStep(
  ports: ActPorts,
  step: Step,
  cluster: SecretOwner,
): Promise<void> {
  if (!isChangingStep(step)) return
  await carryOut(ports, step, cluster)
  await recordEvents(ports.kube, step, cluster)
}

async function carryOut(ports: ActPorts, step: ChangingStep, cluster: SecretOwner): Promise<void> {
  const { kube } = ports
  const { namespace } = cluster
  switch (step.step) {
    case 'createCredentials':
      return createCredentials(ports, cluster, step.isReplacement)
    case 'writeCertificates':
      return writeCertificates(ports, step, cluster)
    case 'apply':
      return applyAll(kube, step)
    case 'remove':
      return remove(kube, { ...step.object, namespace }, step.object.uid)
    case 'markInitialized':
      for (const { name, uid, id } of step.claims) {
        const marks = {
          [Annotation.initialized]: cluster.uid,
          [Annotation.id]: String(id),
          [Annotation.leftAt]: null,
        }
        await annotate(kube, { ...KINDS.claim, namespace, name, uid }, marks)
      }
      if (step.set !== undefined) {
        const marks = { [Annotation.initialized]: cluster.uid }
        await annotate(kube, { ...KINDS.statefulSet, namespace, ...step.set }, marks)
      }
      return
    case 'markLeft':
      for (const { name, uid } of step.claims) {
        const marks = {
          [Annotation.leftAt]: step.version === undefined ? null : `0x${step.version.toString(16)}`,
          [Annotation.initialized]: null,
        }
        await annotate(kube, { ...KINDS.claim, namespace, name, uid }, marks)
      }
      return
    case 'restartPod':
      return restart(ports, step.pod, step, namespace)
    case 'passLead':
      return passLead(ports, step, cluster)
    case 'reconfig':
      return reconfigure(ports, step, cluster)
    case 'recover':
      return recover(ports, step, cluster)
    case 'annotateClaim': {
      const { name, uid } = step.claim
      return annotate(kube, { ...KINDS.claim, namespace, name, uid }, step.annotations)
    }
    case 'label': {
      const { object, labels, annotations } = step
      const metadata = { labels, annotations }
      return kube.patch({ ...object, namespace }, { metadata }, { uid: object.uid })
    }
    case 'keepClaim': {
      const { name, uid } = step.claim
      const patch = { metadata: { ownerReferences: null } }
      return kube.patch({ ...KINDS.claim, namespace, name }, patch, { uid })
    }
    case 'deleteClaim': {
      const { name, uid } = step.claim
      return remove(kube, { ...KINDS.claim, namespace, name }, uid)
    }
    case 'growClaim':
      return growClaim(kube, step, namespace)
    case 'releasePods':
      return releasePods(kube, step, namespace)
    case 'scalePool': {
      const key = { ...KINDS.pool, namespace, name: step.pool }
      const { uid, resourceVersion, replicas } = step
      return kube.patch(key, { spec: { replicas } }, { uid, resourceVersion })
    }
    default:
      return unreachable(step)
  }
}

/**
 * Deletes a StatefulSet, and keeps its pods. Kubernetes finishes the deletion only after it has
 * updated every pod, and replaces no pod until then. So this function first tries an update of the
 * StatefulSet and of each pod, and fails if an admission policy refuses one.
 */
async function releasePods(
  kube: KubeApi,
  { set: { name, uid }, present }: Extract<Step, { step: 'releasePods' }>,
  namespace: string,
): Promise<void> {
  await kube.apply(present)
  const selector = objectAt(present, 'spec', 'selector', 'matchLabels') as Labels
  const wanted = objectAt(present, 'spec', 'template', 'metadata', 'labels')
  const shared = Object.entries(wanted).filter(([key]) => key in (present.metadata.labels ?? {}))
  const metadata = { labels: Object.fromEntries(shared) }
  for (const pod of await kube.list(KINDS.pod, namespace, selectorText(selector))) {
    const key = { ...KINDS.pod, namespace, name: pod.metadata.name }
    await ignoreKubeError('NotFound', kube.patch(key, { metadata }, { uid: pod.metadata.uid }))
  }
  await remove(kube, { ...KINDS.statefulSet, namespace, name }, uid, { orphan: true })
}

function growClaim(
  kube: KubeApi,
  { claim: { name, uid }, size, atMs }: Extract<Step, { step: 'growClaim' }>,
  namespace: string,
): Promise<void> {
  const patch = {
    metadata: { annotations: { [Annotation.askedFor]: `${size} ${formatTime(atMs)}` } },
    spec: { resources: { requests: { storage: size } } },
  }
  return kube.patch({ ...KINDS.claim, namespace, name }, patch, { uid })
}

/** Deletes an object. It isn't an error if the object is already gone. */
function remove(
  kube: KubeApi,
  key: ObjectKey,
  uid: string,
  options?: RemoveOptions,
): Promise<void> {
  return ignoreKubeError('NotFound', kube.remove(key, { uid }, options))
}

/**
 * Restarts a pod. `growing` lists the PVCs whose file systems need this restart in order to grow.
 * They are annotated with the pod's uid first, so that the operator doesn't restart the pod again
 * if the restart doesn't help. The operator heeds the annotation only after the pod with that uid
 * is gone. So if the operator crashes just before the restart, it still restarts the pod later.
 */
async function restart(
  { kube }: ActPorts,
  pod: Omit<PodRef, 'address'>,
  { growing, skipsBudget }: Extract<Step, { step: 'restartPod' | 'passLead' }>,
  namespace: string,
): Promise<void> {
  for (const { name, uid, requested } of growing ?? []) {
    const marks = { [Annotation.restartedFor]: `${requested} ${pod.uid}` }
    await ignoreKubeError(
      'NotFound',
      annotate(kube, { ...KINDS.claim, namespace, name, uid }, marks),
    )
  }
  const key = { ...KINDS.pod, namespace, name: pod.name }
  // Delete an unready pod directly. The PodDisruptionBudget would block its eviction for as long as
  // other voters are down.
  await (pod.isReady && skipsBudget !== true
    ? evict(kube, key, pod.uid)
    : remove(kube, key, pod.uid))
}

/**
 * Evicts a pod. Evictions and node drains respect the same PodDisruptionBudget, so a restart and a
 * drain never stop two voters at once.
 *
 * If the operator isn't allowed to evict pods, or if a second PodDisruptionBudget selects the pod,
 * the pod is deleted instead. A deletion ignores the budget. The only safeguard is then the
 * operator's earlier check that the ensemble has a stable leader and synchronised voters.
 */
async function evict(kube: KubeApi, pod: ObjectKey, uid: string): Promise<void> {
  try {
    await ignoreKubeError('NotFound', kube.evict(pod, { uid }))
  } catch (error) {
    if (!hasErrorReason(error, ...PERMANENT_ERROR_REASONS)) throw error
    await remove(kube, pod, uid)
  }
}

async function passLead(
  ports: ActPorts,
  step: Extract<Step, { step: 'passLead' }>,
  cluster: ObjectMeta,
): Promise<void> {
  const as = await requireCredentials(ports.kube, cluster, step.from.name)
  const refusal = await ports.ensemble.handOver(step.from.address, as, step.to)
  if (refusal === undefined) return
  if (!step.thenRestart) throw new StepError('LeadNotPassed', `${step.from.name}: ${refusal}`)
  await restart(ports, step.from, step, cluster.namespace)
}

async function reconfigure(
  ports: ActPorts,
  step: Extract<Step, { step: 'reconfig' }>,
  cluster: ObjectMeta,
): Promise<void> {
  const { name, address, old } = step.leader
  const asked =
    old === undefined
      ? ports.ensemble.reconfig(address, await requireCredentials(ports.kube, cluster, name), step)
      : ports.old.reconfig(old.place, await oldCredentials(ports.kube, old, cluster), step)
  const outcome = await asked.catch(
    (error: unknown) => ({ ok: false, reason: `outcome unknown, ${String(error)}` }) as const,
  )
  if (outcome.ok) return
  // The reconfig can fail because another client has changed the configuration. The next
  // reconciliation reads the current configuration.
  throw new StepError('ReconfigRefused', `${step.leader.name} refuses: ${outcome.reason}`)
}

async function recover(
  ports: ActPorts,
  { member, voters, token }: Extract<Step, { step: 'recover' }>,
  cluster: ObjectMeta,
): Promise<void> {
  const as = await requireCredentials(ports.kube, cluster, member.name)
  const refusal = await ports.ensemble.recover(member.address, as, voters, token)
  if (refusal !== undefined) throw new StepError('RecoverRefused', `${member.name}: ${refusal}`)
}

/**
 * Creates the operator's credentials. If an earlier cluster's Secret still exists, its password is
 * reused, because the running members know that password.
 */
async function createCredentials(
  ports: ActPorts,
  cluster: SecretOwner,
  isReplacement: boolean,
): Promise<void> {
  const key = { ...KINDS.secret, namespace: cluster.namespace, name: names.secret(cluster.name) }
  const known = readCredentials(await ports.kube.get(key))
  const password = known === undefined ? newPassword(ports.random) : passwordOf(known)
  await ports.kube.apply(credentialsManifest(cluster, password, ports.hash))
  if (known !== undefined || !isReplacement) return
  const effect = 'members learn it when they restart'
  await reportNewPassword(ports.kube, KINDS.cluster, cluster, key.name, effect)
}

/** Like `credentialsForPod`, but rejects with StepError if there are none. */
async function requireCredentials(
  kube: KubeApi,
  cluster: ObjectMeta,
  pod: string,
): Promise<Credentials> {
  const found = await credentialsForPod(kube, cluster, pod)
  if (found !== undefined) return found
  const secret = names.secret(cluster.name)
  throw new StepError('CredentialsMissing', `Secret ${secret} has no digest, or ${pod} is gone`)
}

async function oldCredentials(
  kube: KubeApi,
  { source }: OldRef,
  cluster: ObjectMeta,
): Promise<OldCredentials> {
  const found = await readOldCredentials(kube, cluster, source)
  if ('secretProblem' in found) throw new StepError('CredentialsMissing', found.secretProblem)
  return found
}

/** Maps each kind of step that is reported as a Kubernetes event to the reason of that event. */
const EVENTS: Readonly<Partial<Record<Step['step'], string>>> = {
  markInitialized: 'Initialized',
  writeCertificates: 'CertificatesChanged',
  markLeft: 'MemberLeft',
  restartPod: 'MemberRestarted',
  passLead: 'LeadPassed',
  reconfig: 'Reconfigured',
  recover: 'Recovered',
  deleteClaim: 'ClaimDeleted',
  growClaim: 'ClaimGrown',
  releasePods: 'StatefulSetRemade',
  scalePool: 'ObserversScaled',
}

/** `kubectl describe pdb` shows a budget's events, but not its annotations. */
async function recordHeldDrains(kube: KubeApi, applied: readonly Manifest[]): Promise<void> {
  for (const object of applied) {
    const message = object.metadata.annotations?.[Annotation.drainsHeld]
    if (message === undefined) continue
    const key = objectKeyOf(object)
    const uid = (await kube.get(key))?.metadata.uid
    if (uid === undefined) continue
    await kube.record({ about: { ...key, uid }, type: 'Warning', reason: 'DrainsHeld', message })
  }
}

async function recordEvents(kube: KubeApi, step: ChangingStep, cluster: ObjectMeta): Promise<void> {
  const { name, namespace, uid } = cluster
  const about = { ...KINDS.cluster, namespace, name, uid }
  if (step.step === 'apply') {
    const edited = step.edited ?? []
    const event = { type: 'Warning', reason: 'EditUndone', message: step.message } as const
    if (edited.length > 0) await kube.record({ about, ...event })
    for (const { apiVersion, kind, ...object } of edited) {
      const key = { apiVersion, kind, namespace, name: object.name, uid: object.uid }
      await kube.record({ about: key, ...event })
    }
    return recordHeldDrains(kube, step.objects)
  }
  const reason = EVENTS[step.step]
  if (reason === undefined) return
  await kube.record({
    about,
    type: 'Normal',
    reason: step.step === 'restartPod' ? `${reason}${step.reason}` : reason,
    message: step.message,
  })
}
