/**
 * Changes an annotation on pods after their certificates have changed. That makes each kubelet
 * update the mounted Secrets at once, instead of a minute later.
 */
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import { formatTime } from '../api/time.ts'
import { Annotation } from '../desired/labels.ts'
import { awaitedMembers, SECRET_DELIVERY_MS } from '../plan/security/certificates.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'
import type { ObservedState } from '../ports/observed.ts'

/**
 * The annotation's value changes at most this often. Every change of a pod triggers another
 * reconciliation, so writing a new value in each reconciliation would cause an endless loop.
 */
const REPEAT_MS = 5000

/**
 * Annotates the pods of the members and of the archiver while some members still lack the new
 * certificates. Errors from the API server are ignored, because a pod without the annotation just
 * gets the certificates later.
 */
export async function deliverCertificates(kube: KubeApi, observed: ObservedState): Promise<void> {
  const {
    cluster: { meta, spec },
    certificates,
    backups,
    nowMs,
  } = observed
  const members = awaitedMembers(observed).filter(pod => pod.answer !== undefined)
  const changedMs = certificates?.members?.changedMs ?? 0
  if (spec.paused || members.length === 0 || nowMs - changedMs > SECRET_DELIVERY_MS) return
  const marks = { [Annotation.touchedAt]: formatTime(nowMs - ((nowMs - changedMs) % REPEAT_MS)) }
  for (const { name, uid } of [...members, ...(backups.archiver?.pods ?? [])]) {
    try {
      await annotate(kube, { ...KINDS.pod, namespace: meta.namespace, name, uid }, marks)
    } catch (error) {
      if (!(error instanceof KubeError)) throw error
    }
  }
}
