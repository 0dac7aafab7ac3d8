import { doesNotMatch, match } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../api/read.ts'
import { settled } from '../controller/testing/scenario-helpers.ts'

const hostOf = (pod: string) => `${pod}.zk-headless.apps.svc.cluster.local`

/** The status of an ensemble whose members report that they can't resolve the name of `zk-1`. */
async function statusWith(code: string, { isServing = false, isDown = false } = {}) {
  const world = await settled()
  const describe = world.ensemble.describe.bind(world.ensemble)
  world.ensemble.describe = async host => {
    const answer = await describe(host)
    if (answer === undefined || (isDown && answer.id === 2)) return undefined
    const state = isServing ? {} : ({ role: 'looking', isServing, leader: undefined } as const)
    return { ...answer, ...state, failedLookups: { [hostOf('zk-1')]: code } }
  }
  const conditions = [{ type: 'Ready', status: isServing ? 'True' : 'False' }]
  for (const pod of world.kube.all('Pod')) world.kube.setStatus(pod, { ...pod.status, conditions })
  await world.reconcile()
  return {
    quorum: textAt(world.condition('QuorumAvailable'), 'message') ?? '',
    summary: textAt(world.cluster, 'status', 'summary') ?? '',
    all: JSON.stringify(world.cluster.status),
  }
}

test('a quorum that is lost because DNS is down: the status names DNS and what to check', async () => {
  const { quorum, summary } = await statusWith('EAI_AGAIN')
  match(quorum, /zk-0 looking.*can't resolve zk-1\.zk-headless\S+ in DNS \(EAI_AGAIN\).*kube-dns/)
  match(summary, /DNS/)
})

test('a name that DNS does not know points to the Service and the cluster domain', async () => {
  match((await statusWith('ENOTFOUND')).quorum, /headless Service.*clusterDomain.*file descriptors/)
})

test('DNS is not blamed while members serve, or for the name of a pod that is down', async () => {
  for (const situation of [{ isServing: true }, { isDown: true }]) {
    doesNotMatch((await statusWith('ENOTFOUND', situation)).all, /DNS/)
  }
})
