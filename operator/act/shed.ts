/**
 * Makes members close a batch of client connections, to rebalance the clients or to drain a member.
 */
import { KINDS } from '../api/kinds.ts'
import type { ObjectMeta } from '../api/objects.ts'
import type { PodShed } from '../plan/steps.ts'
import type { ActPorts } from './act.ts'
import { credentialsForPod } from './credentials.ts'

/**
 * Tells members to close client connections. If a member refuses, this function only records a
 * Kubernetes event. That can't lead to endless retries, because the operator stops asking once it
 * sees that its requests have no effect.
 */
export async function shedClients(
  { kube, ensemble }: ActPorts,
  sheds: readonly PodShed[],
  cluster: ObjectMeta,
): Promise<void> {
  const { name, namespace, uid } = cluster
  const about = { ...KINDS.cluster, namespace, name, uid }
  await Promise.all(
    sheds.map(async ({ pod, address, ...request }) => {
      const as = await credentialsForPod(kube, cluster, pod)
      if (as === undefined) return
      const answer = await ensemble.shed(address, as, request)
      if (typeof answer === 'number') return
      const message = `shed_connections fails on ${pod}: ${answer}`
      await kube.record({ about, type: 'Warning', reason: 'ShedFailed', message })
    }),
  )
}
