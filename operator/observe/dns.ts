/**
 * Detects failed name lookups. Without DNS, a member that has restarted can't find the others, and
 * they can't find it.
 */
import type { ObservedPod } from '../ports/observed.ts'

/**
 * The error for a name that doesn't exist. Node.js also uses it for some local failures, such as a
 * lack of file descriptors. Other errors mean that the resolver got no answer.
 */
const NOT_FOUND = 'ENOTFOUND'

/**
 * Sets `problem` on each member that isn't serving and can't resolve the name of a running voter.
 */
export function withDnsProblems(pods: readonly ObservedPod[]): readonly ObservedPod[] {
  // Consider only running voters. A pod without an address has no DNS record even if DNS works.
  const running = pods.filter(pod => pod.isVoter && pod.answer !== undefined && !pod.isTerminating)
  return pods.map(pod => {
    if (pod.problem !== undefined || pod.answer?.isServing !== false) return pod
    const failure = Object.entries(pod.answer.failedLookups ?? {}).find(([host]) =>
      running.some(voter => voter !== pod && host.startsWith(`${voter.name}.`)),
    )
    return failure === undefined ? pod : { ...pod, problem: dnsText(...failure) }
  })
}

function dnsText(host: string, code: string): string {
  const remedy =
    code === NOT_FOUND
      ? "The record of a new pod can take 30 s to appear. After that, check the cluster's DNS, the headless Service and the operator's clusterDomain. If other pods can resolve the name, check whether this member has run out of file descriptors"
      : "Check that the cluster's DNS is running (kubectl -n kube-system get pods -l k8s-app=kube-dns), and that no NetworkPolicy blocks port 53"
  return `it can't resolve ${host} in DNS (${code}). ${remedy}`
}
