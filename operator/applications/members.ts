/** Tracks which logins the members have loaded. */

import { KubeError } from '../../lib/kubernetes/errors.ts'
import type { AuthStage } from '../api/auth-fields.ts'
import { KINDS } from '../api/kinds.ts'
import type { ObjectRef } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { conditionOf, textAt } from '../api/read.ts'
import { parseTime } from '../api/time.ts'
import { Annotation, Label, Role } from '../desired/labels.ts'
import { readAuth } from '../observe/logins.ts'
import { askMember } from '../observe/members.ts'
import type { EnsembleApi, MemberAnswer } from '../ports/ensemble-api.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'

export interface MemberPod {
  readonly pod: ObjectRef
  readonly address: string | undefined
  readonly createdMs: number
  readonly isReady: boolean
  readonly auth: AuthStage | undefined
  readonly answer: MemberAnswer | undefined
}

export async function observeMembers(
  { kube, ensemble }: { readonly kube: KubeApi; readonly ensemble: EnsembleApi },
  { namespace, name }: ObjectMeta,
): Promise<readonly MemberPod[]> {
  const roles: readonly (string | undefined)[] = [Role.voter, Role.observer]
  const pods = (await kube.list(KINDS.pod, namespace, `${Label.cluster}=${name}`)).filter(
    ({ metadata }) => roles.includes(metadata.labels?.[Label.role]) && !metadata.deletionTimestamp,
  )
  return await Promise.all(
    pods.map(async pod => ({
      pod: { ...KINDS.pod, namespace, name: pod.metadata.name, uid: pod.metadata.uid },
      address: textAt(pod, 'status', 'podIP'),
      isReady: conditionOf(pod, 'Ready')?.['status'] === 'True',
      createdMs: parseTime(pod.metadata.creationTimestamp) ?? 0,
      auth: readAuth(pod),
      answer: await askMember({ ensemble }, pod),
    })),
  )
}

/** Returns the members that use the logins Secret but have loaded an older revision of it. */
export function membersWithOldLogins(
  members: readonly MemberPod[],
  revision: number,
): readonly MemberPod[] {
  return members.filter(({ answer }) => (answer?.loginRevision ?? revision) < revision)
}

/** The time within which kubelets update the mounted copies of a changed Secret on their own. */
const KUBELET_SYNC_MS = 120_000

/**
 * Changes an annotation on the pods that have outdated logins. This makes their kubelets update the
 * mounted Secret at once. If the operator isn't allowed to annotate pods, the update just takes
 * longer.
 */
export async function refreshMounts(
  kube: KubeApi,
  members: readonly MemberPod[],
  revision: number,
  nowMs: number,
): Promise<void> {
  if (nowMs - revision > KUBELET_SYNC_MS) return
  for (const { pod } of membersWithOldLogins(members, revision)) {
    await annotate(kube, pod, { [Annotation.touchedAt]: String(nowMs) }).catch((error: unknown) => {
      if (!(error instanceof KubeError)) throw error
    })
  }
}
