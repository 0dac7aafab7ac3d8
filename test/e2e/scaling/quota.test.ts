/** Voters come first in a namespace whose ResourceQuota is full. */

import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { clustersIn } from '../harness/backups.ts'
import { apply, kubectl } from '../harness/kube.ts'
import { removeEnsemble } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  NAME,
  patch,
  ready,
  startLoad,
  stopAllLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

const { awaitStatus } = clustersIn('default')

/** Only members request this resource, so the clients use none of the quota. */
const RESOURCE = 'ephemeral-storage'
const needing = (mebibytes: number) => ({ requests: { [RESOURCE]: `${mebibytes}Mi` } })

function setQuota(mebibytes: number): Promise<unknown> {
  return apply({
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'team', namespace: 'default' },
    spec: { hard: { [`requests.${RESOURCE}`]: `${mebibytes}Mi` } },
  })
}

function awaitCrowded(observers: number): Promise<unknown> {
  return awaitStatus(
    NAME,
    status => status.observers === observers && status.autoscaling?.[0]?.reason === 'NoRoom',
  )
}

void describe('a full quota', () => {
  before(() => installOperator())

  after(async () => {
    await stopAllLoad()
    await kubectl('delete', 'resourcequota', 'team', '--ignore-not-found')
    await removeEnsemble()
  })

  void test('limits the autoscaled observers', async () => {
    await setQuota(600)
    await createEnsemble({ resources: needing(100), update: { minReadySeconds: 1 } })
    await ready(3)
    await startLoad('crowd', {
      env: {
        LOAD_EPHEMERALS: 1,
        LOAD_WRITE_PAUSE_MS: 50,
        LOAD_READERS: 60,
        LOAD_READ_PAUSE_MS: 1000,
      },
    })
    const autoscaling = { minReplicas: 0, maxReplicas: 4, connectionsPerMember: 5 }
    await patch({ rebalanceClients: true, observers: { autoscaling, resources: needing(100) } })
    await awaitCrowded(3)
  })

  void test('lets the voters grow, even after Kubernetes has stopped reporting refusals', async () => {
    // Each voter is refused about ten times, and only the first 25 refusals become events.
    await patch({ resources: needing(200) })
    await ready(3)
    await setQuota(700)
    await awaitCrowded(1)
    await patch({ resources: needing(230) })
    await ready(3)
    assert.equal((await awaitStatus(NAME, status => status.room === undefined)).observers, 0)
    assertUnnoticed(await stopLoad('crowd'))
  })
})
