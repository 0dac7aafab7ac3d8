/** Clusters for tests, with the defaults that the API server would fill in. */
import { withDefaults } from '../../api/defaults.ts'
import type { JsonObject } from '../../api/manifest.ts'
import type { ZkCluster, ZkObservers } from '../../api/objects.ts'
import { ZK_CLUSTER } from '../../api/zk-cluster.ts'
import { ZK_OBSERVERS } from '../../api/zk-observers.ts'
import { memberDomain } from '../names.ts'
import type { DesiredInput, ObserverPool, OperatorSettings } from '../settings.ts'
import { firstStartList } from '../zoo-cfg.ts'

const SETTINGS: OperatorSettings = {
  image: 'zkcluster-node:test',
  operatorNamespace: 'zk-system',
  clusterDomain: 'cluster.local',
}

export function testCluster(
  spec: JsonObject = {},
  annotations: Readonly<Record<string, string>> = {},
): ZkCluster {
  return {
    meta: {
      name: 'zk',
      namespace: 'apps',
      uid: 'cluster-uid',
      resourceVersion: '1',
      generation: 1,
      createdMs: 0,
      annotations,
      isDeleting: false,
    },
    spec: withDefaults(ZK_CLUSTER.spec, spec) as unknown as ZkCluster['spec'],
    status: {},
  }
}

export function testPool(name: string, spec: JsonObject, firstId: number): ObserverPool {
  const resource: ZkObservers = {
    meta: {
      name,
      namespace: 'apps',
      uid: `${name}-uid`,
      resourceVersion: '1',
      generation: 1,
      createdMs: 0,
      annotations: {},
      isDeleting: false,
    },
    spec: withDefaults(ZK_OBSERVERS.spec, {
      cluster: 'zk',
      ...spec,
    }) as unknown as ZkObservers['spec'],
    status: {},
    ownerUid: undefined,
  }
  return { resource, firstId }
}

export function testInput(cluster: ZkCluster, pools: readonly ObserverPool[] = []): DesiredInput {
  const domain = memberDomain({ cluster, settings: SETTINGS })
  return {
    cluster,
    pools,
    settings: SETTINGS,
    facts: {
      firstStartUntil: 1_795_000_000,
      startList: firstStartList('zk', cluster.spec.voters, domain),
      credentialsUid: 'secret-uid',
      heldImage: undefined,
      memberTls: undefined,
      restartAsked: undefined,
      zooCfg: undefined,
      restartedAt: new Map(),
      wipes: new Map(),
      restored: new Map(),
      inherited: new Map(),
    },
  }
}
