import { KubeError } from '../../../lib/kubernetes/errors.ts'
import type { TestWorld } from '../../controller/testing/simulated-cluster.ts'
import type { Grant } from '../../ports/tree-api.ts'
import { reconcileApplications } from '../reconcile.ts'

/** The ACL of `/` in each world, once the operator or a test has set it. */
export const rootAcls: WeakMap<TestWorld, readonly Grant[]> = new WeakMap()

/** Reconciles the cluster and its applications in turn. Returns whether the cluster has settled. */
export async function runBothLoops(world: TestWorld, rounds: number): Promise<boolean> {
  const { kube, ensemble, random, pki, loginFailures } = world
  const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
  const tree = {
    open: () => ({
      ensure: async () => {},
      setQuota: async () => undefined,
      setTenantQuota: async () => undefined,
      remove: async () => true,
      getRootAcl: async () => rootAcls.get(world) ?? [],
      setRootAcl: async (acl: readonly Grant[]) => void rootAcls.set(world, acl),
      close: () => {},
    }),
  }
  const ports = { kube, ensemble, random, pki, clock, tree, namespaces: [''], loginFailures }
  for (let round = 0; round < rounds; round += 5) {
    await reconcileApplications(ports, 'apps', 'zk').catch((error: unknown) => {
      // The operator's queue tries again after such an error.
      if (!(error instanceof KubeError)) throw error
    })
    if (await world.settle(5)) return true
  }
  return false
}
