/**
 * Reads the facts that Kubernetes reports only as English text. Every other decision of the
 * operator uses codes, so this is the one file to check when Kubernetes rewords its messages.
 */

export type CapacityShortage = 'nodes' | 'quota'

/**
 * Checks whether a pod's error message says that the nodes or a ResourceQuota have no room for the
 * pod. Other causes, such as a taint or a storage quota, don't count, because stopping another pod
 * wouldn't fix them.
 */
export function capacityShortageIn(problem: string | undefined = ''): CapacityShortage | undefined {
  if (/Unschedulable: .*\d+ (Insufficient |Too many pods)/.test(problem)) return 'nodes'
  return /pods "[^"]+" is forbidden: exceeded quota/.test(problem) ? 'quota' : undefined
}

/** The API server's refusal of a pod, for the times when no event reports it. */
export function quotaRefusalOf(pod: string, excess: string): string {
  return `pods "${pod}" is forbidden: exceeded quota: ${excess}`
}

/** Whether the scheduler has passed over a cordoned node. */
export function isCordonNamed(problem: string | undefined): boolean {
  return problem?.includes('node(s) were unschedulable') === true
}

/** Whether a pod was refused because one of its PVCs was being deleted. */
export function saysClaimIsDeleted(refusal: string): boolean {
  return refusal.includes('is being deleted')
}

/** Whether a storage driver can only grow the file system once the volume is unmounted. */
export function asksForRestart(growthError: string): boolean {
  return growthError.includes('code = FailedPrecondition')
}

/**
 * Matches event messages such as `create Pod zk-0 in StatefulSet zk failed error: ...`. A message
 * may name a PVC (`Claim`) before the pod. Newer versions of Kubernetes start the message with a
 * capital letter.
 */
export const POD_CREATION: RegExp =
  /^[Cc]reate (Claim \S+ )?Pod (\S+) in StatefulSet \S+ (failed error: |success)/
