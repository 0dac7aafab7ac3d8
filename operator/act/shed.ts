/** Carries out a round of a rebalancing. */
import { KINDS } from '../api/kinds.ts'
import type { ObjectMeta } from '../api/objects.ts'
import type { Rebalancing } from '../plan/rebalance.ts'
import { type ActPorts, credentialsOf } from './act.ts'

/** A refusal becomes an event. The planner ends rounds that have no effect. */
export async function shedClients(
  { kube, ensemble }: ActPorts,
  rebalancings: readonly Rebalancing[],
  cluster: ObjectMeta,
): Promise<void> {
  const sheds = rebalancings.flatMap(each => each.sheds ?? [])
  if (sheds.length === 0) return
  const as = await credentialsOf(kube, cluster)
  const { name, namespace, uid } = cluster
  const about = { ...KINDS.cluster, namespace, name, uid }
  await Promise.all(
    sheds.map(async ({ pod, address, percentage }) => {
      const answer = await ensemble.shed(address, as, percentage)
      if (typeof answer === 'number') return
      const message = `shed_connections fails on ${pod}: ${answer}`
      await kube.record({ about, type: 'Warning', reason: 'ShedFailed', message })
    }),
  )
}
