/** A model of the controllers that create the pods of kube.ts. */
import { canonicalJson, contentHash, type OwnerReference } from '../../api/manifest.ts'
import { listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { CHECK_CONTAINER } from '../../desired/backup.ts'
import { POD_NAME_LABEL } from '../../desired/labels.ts'
import { type Mutable, structured, type TestKube } from './kube.ts'

export class TestWorkloads {
  readonly #kube: TestKube
  /**
   * The backoff state of each StatefulSet that has failed to create a pod, by the StatefulSet's
   * uid.
   */
  readonly #tries = new Map<string, { of: string; pauseMs: number; nextMs: number }>()

  constructor(kube: TestKube) {
    this.#kube = kube
  }

  /** One round of the StatefulSet controller. */
  runSets(): void {
    for (const set of this.#kube.all('StatefulSet')) {
      if (set.metadata.deletionTimestamp !== undefined) {
        if (this.#kube.mayRelease(set)) this.#kube.release(set)
        continue
      }
      const template = JSON.stringify(objectAt(set, 'spec', 'template'))
      const revision = `${set.metadata.name}-${contentHash(template)}`
      const { generation } = set.metadata
      const status = { observedGeneration: generation, updateRevision: revision }
      this.#kube.setStatus(set, status)
      this.#keepRevision(set, revision)
      const replicas = numberAt(set, 'spec', 'replicas') ?? 1
      for (let ordinal = 0; ordinal < replicas; ordinal++) this.#runPod(set, ordinal, revision)
      for (const pod of this.#kube.podsOf(set)) {
        const ordinal = Number(pod.metadata.name.slice(set.metadata.name.length + 1))
        if (ordinal >= replicas) this.#kube.terminate(pod)
      }
      for (const claim of this.#kube.all('PersistentVolumeClaim')) {
        const { name, deletionTimestamp } = claim.metadata
        const pod = name.slice(name.indexOf('-') + 1)
        const isLeft = pod.startsWith(`${set.metadata.name}-`) && !this.#kube.find('Pod', pod)
        if (isLeft && deletionTimestamp !== undefined) this.#kube.delete(claim)
      }
    }
  }

  /**
   * Runs the Jobs that look for backups. `report` is their answer, and undefined if they fail. Their
   * pods end at once, so they need no node.
   */
  runArchiveChecks(report: object | undefined): void {
    for (const job of this.#kube.all('Job')) {
      const template = objectAt(job, 'spec', 'template')
      const name = textAt(listAt(template, 'spec', 'containers')[0], 'name')
      if (name !== CHECK_CONTAINER || job.status !== undefined) continue
      this.#kube.setStatus(job, {})
      const terminated = { exitCode: 0, message: JSON.stringify(report) }
      const status = report
        ? { phase: 'Succeeded', containerStatuses: [{ name, state: { terminated } }] }
        : { phase: 'Running', containerStatuses: [{ name, restartCount: 1 }] }
      const metadata = {
        ...objectAt(template, 'metadata'),
        name: `${job.metadata.name}-${job.metadata.uid}`,
        namespace: job.metadata.namespace,
        ownerReferences: [{ ...ownerOf(job), kind: 'Job' }],
      }
      this.#kube.create({ apiVersion: 'v1', kind: 'Pod', metadata, status })
    }
    for (const pod of this.#kube.all('Pod')) {
      const isCheck =
        textAt(listAt(pod, 'status', 'containerStatuses')[0], 'name') === CHECK_CONTAINER
      if (isCheck && pod.metadata.deletionTimestamp !== undefined) this.#kube.delete(pod)
    }
  }

  /**
   * Runs the simulated Deployment controller once. It supports at most one pod per Deployment, and
   * only the Recreate strategy.
   */
  runDeployments(): void {
    for (const owner of this.#kube.all('Deployment')) {
      const template = structured(objectAt(owner, 'spec', 'template'))
      const name = `${owner.metadata.name}-${contentHash(template)}`
      const isWanted = numberAt(owner, 'spec', 'replicas') === 1
      const [pod] = this.#kube.podsOf(owner)
      if (pod !== undefined && (!isWanted || pod.metadata.name !== name)) this.#kube.terminate(pod)
      const isDue = isWanted && pod === undefined
      const message = isDue ? this.#kube.checkQuota(name, template) : undefined
      this.#kube.setStatus(owner, {
        conditions: message ? [{ type: 'ReplicaFailure', message }] : [],
      })
      if (!isDue || message !== undefined) continue
      const { namespace } = owner.metadata
      const ownerReferences = [{ ...ownerOf(owner), kind: 'Deployment' }]
      const metadata = { ...objectAt(template, 'metadata'), name, namespace, ownerReferences }
      this.#kube.create({ ...template, apiVersion: 'v1', kind: 'Pod', metadata })
    }
  }

  /**
   * Checks whether the StatefulSet controller should try to create pods now. After a pod has been
   * refused, the controller backs off until a delay has passed or the StatefulSet changes.
   */
  #isTried({ metadata, spec }: Mutable): boolean {
    const known = this.#tries.get(metadata.uid)
    const isSame = known?.of === canonicalJson({ spec, annotations: metadata.annotations })
    return !isSame || this.#kube.nowMs >= known.nextMs
  }

  #refused({ metadata, spec }: Mutable): void {
    const pauseMs = Math.min(2 * (this.#tries.get(metadata.uid)?.pauseMs ?? 1000), 1_000_000)
    const of = canonicalJson({ spec, annotations: metadata.annotations })
    this.#tries.set(metadata.uid, { of, pauseMs, nextMs: this.#kube.nowMs + pauseMs })
  }

  /**
   * Maintains the ControllerRevisions that `kubectl rollout undo` needs. It keeps at most
   * `revisionHistoryLimit` unused revisions.
   */
  #keepRevision(set: Mutable, name: string): void {
    const { namespace } = set.metadata
    const template = objectAt(set, 'spec', 'template')
    if (this.#kube.find('ControllerRevision', name) === undefined) {
      const labels = objectAt(template, 'metadata', 'labels') as Record<string, string>
      const metadata = { name, namespace, labels, ownerReferences: [ownerOf(set)] }
      const data = { spec: { template: structured(template) } }
      this.#kube.create({ apiVersion: 'apps/v1', kind: 'ControllerRevision', metadata, data })
    }
    const live = new Set([name, ...this.#kube.podsOf(set).map(pod => revisionOf(pod))])
    const old = this.#kube
      .all('ControllerRevision')
      .filter(
        ({ metadata }) =>
          metadata.ownerReferences?.[0]?.uid === set.metadata.uid && !live.has(metadata.name),
      )
    const limit = numberAt(set, 'spec', 'revisionHistoryLimit') ?? 10
    for (const each of old.slice(0, Math.max(0, old.length - limit))) this.#kube.delete(each)
  }

  #runPod(set: Mutable, ordinal: number, revision: string): void {
    const { name, namespace } = set.metadata
    const podName = `${name}-${ordinal}`
    const known = this.#kube.find('Pod', podName)
    for (const claim of listAt(set, 'spec', 'volumeClaimTemplates')) {
      const claimName = `${textAt(claim, 'metadata', 'name')}-${podName}`
      const found = this.#kube.find('PersistentVolumeClaim', claimName)
      // A PVC that is being deleted remains until the pod that uses it is gone.
      const isGone = found?.metadata.deletionTimestamp !== undefined && known === undefined
      if (found !== undefined && !isGone) continue
      if (found !== undefined) this.#kube.delete(found)
      const labels = objectAt(claim, 'metadata', 'labels') as Record<string, string>
      const spec = structured(objectAt(claim, 'spec'))
      const policy = objectAt(set, 'spec', 'persistentVolumeClaimRetentionPolicy')
      const owned = { ownerReferences: [ownerOf(set)] }
      const isOwned = policy['whenDeleted'] === 'Delete'
      const metadata = { name: claimName, namespace, labels, ...(isOwned ? owned : {}) }
      const wanted = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec }
      const refusal = known === undefined ? this.#kube.policy?.(wanted) : undefined
      if (refusal !== undefined) {
        const what = `create Claim ${claimName} Pod ${podName} in StatefulSet ${name}`
        return this.#kube.tell(set.metadata, `${what} failed error: ${refusal}`)
      }
      this.#kube.create(wanted)
    }
    const owner = ownerOf(set)
    if (known !== undefined) {
      // Pods without an owner are adopted.
      if (known.metadata.ownerReferences === undefined) {
        this.#kube.update(known, () => (known.metadata.ownerReferences = [owner]))
      }
      return
    }
    if (!this.#isTried(set)) return
    const template = objectAt(set, 'spec', 'template')
    const metadata = { ...objectAt(template, 'metadata'), name: podName, namespace }
    const refusal =
      this.#kube.refusePod(podName) ??
      this.#kube.policy?.({ apiVersion: 'v1', kind: 'Pod', metadata }) ??
      this.#kube.checkQuota(podName, template)
    if (refusal !== undefined) this.#refused(set)
    const outcome = refusal === undefined ? 'successful' : `failed error: ${refusal}`
    this.#kube.tell(set.metadata, `create Pod ${podName} in StatefulSet ${name} ${outcome}`)
    if (refusal !== undefined) return
    const labels = objectAt(template, 'metadata', 'labels') as Record<string, string>
    const annotations = objectAt(template, 'metadata', 'annotations') as Record<string, string>
    this.#kube.create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: podName,
        namespace,
        labels: { ...labels, 'controller-revision-hash': revision, [POD_NAME_LABEL]: podName },
        annotations,
        ownerReferences: [owner],
      },
      spec: structured(objectAt(template, 'spec')),
      status: { phase: 'Pending' },
    })
  }
}

function revisionOf(pod: Mutable): string {
  return pod.metadata.labels?.['controller-revision-hash'] ?? ''
}

function ownerOf({ metadata: { name, uid } }: Mutable): OwnerReference {
  const who = { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid }
  return { ...who, controller: true, blockOwnerDeletion: true }
}
