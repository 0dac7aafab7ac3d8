import type { TestWorld } from '../../controller/testing/world.ts'
import { reconcileApplications } from '../reconcile.ts'

/** Reconciles the cluster and its applications in turn. Returns whether the cluster has settled. */
export async function runBothLoops(world: TestWorld, rounds: number): Promise<boolean> {
  const { kube, ensemble, random } = world
  const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
  const tree = {
    open: () => ({
      ensure: async () => {},
      setQuota: async () => undefined,
      setTenantQuota: async () => undefined,
      remove: async () => true,
      setRootAcl: async () => {},
      close: () => {},
    }),
  }
  const ports = { kube, ensemble, random, clock, tree, namespaces: [''] }
  for (let round = 0; round < rounds; round += 5) {
    await reconcileApplications(ports, 'apps', 'zk')
    if (await world.settle(5)) return true
  }
  return false
}
