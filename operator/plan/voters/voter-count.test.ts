/** The rules that add and remove the third voter. */
import { equal, match, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { testCluster } from '../../desired/testing/input.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { checkChangeGate, type OpenGate } from '../gate.ts'
import { observedWhenSettled, worldOf } from '../testing/observed.ts'
import { growVoters, promoteToVoter } from './grow.ts'
import { cleanUpRemovedVoter, removeDeadVoter, removeDemotedVoter, shrinkVoters } from './shrink.ts'

const healthy = await observedWhenSettled()
const open = checkChangeGate(healthy) as OpenGate
const last = healthy.pods[2]!
const members = open.committed.members.filter(({ id }) => id !== last.id)
const withoutLast = { ...healthy, committed: { ...open.committed, members } }

/** The spec asks for `voters`. The leader and the unready pods are given by their ordinals. */
function wanting(voters: number, leading: number, ...unready: readonly number[]) {
  const pods = healthy.pods.map(
    (pod, i): ObservedPod => ({
      ...pod,
      isReady: !unready.includes(i),
      answer: { ...open.leader.answer, id: pod.id, role: i === leading ? 'leader' : 'follower' },
    }),
  )
  return worldOf({ ...healthy, pods, cluster: testCluster({ voters }) })
}

test('a settled ensemble grows by one pod at a time', () => {
  partialDeepStrictEqual(growVoters(wanting(5, 0)), { objects: [{ spec: { replicas: 4 } }] })
  equal(growVoters(wanting(5, 0, 1)), undefined)
  equal(growVoters(wanting(3, 0)), undefined)
})

test('a new pod gets its vote when both sides call it synced, and its disk is marked', () => {
  const stepWith = ({
    syncedObservers = 1,
    isServing = true,
    aheadBy = 0n,
    claims = healthy.claims,
  }) => {
    const { answer } = open.leader
    const leading = {
      ...answer,
      zxid: (answer.zxid + aheadBy) as Zxid,
      leader: { ...answer.leader!, syncedObservers },
    }
    const pods = healthy.pods.with(2, {
      ...last,
      answer: { ...answer, role: 'observer', isServing },
    })
    const world = worldOf({ ...withoutLast, pods, claims })
    return promoteToVoter({
      ...world,
      gate: { ...open, leader: { ...open.leader, answer: leading } },
    })?.step
  }
  equal(stepWith({}), 'reconfig')
  equal(stepWith({ isServing: false }), 'wait')
  equal(stepWith({ aheadBy: 1n << 32n }), 'wait')
  equal(stepWith({ syncedObservers: 0 }), 'wait')
  equal(stepWith({ claims: [] }), 'wait')
  const claims = healthy.claims.map(claim => ({ ...claim, initialized: undefined }))
  equal(stepWith({ claims }), 'markInitialized')
})

test('the last voter leaves if all others are healthy, and hands over first if it leads', () => {
  match(shrinkVoters(wanting(1, 0))?.message ?? '', /^removing voter zk-2/)
  match(removeDeadVoter(wanting(1, 0, 2))?.message ?? '', /^removing voter zk-2/)
  equal(shrinkVoters(wanting(1, 2))?.step, 'passLead')
  for (const world of [wanting(3, 0), wanting(3, 0, 2), wanting(1, 0, 1), wanting(1, 0, 1, 2)]) {
    equal(shrinkVoters(world) ?? removeDeadVoter(world), undefined)
  }
})

test("a removed voter's disk is marked, and is deleted after its pod unless it is retained", () => {
  const stepOf = (observed: ObservedState, whenScaled: string = 'Delete') => {
    const cluster = testCluster({ voters: 1, storage: { whenScaled } })
    return cleanUpRemovedVoter(worldOf({ ...observed, cluster }))
  }
  equal(stepOf(healthy), undefined)
  equal(stepOf(withoutLast)?.step, 'markLeft')
  const claims = healthy.claims.map(claim => ({ ...claim, leftAt: '1' }))
  partialDeepStrictEqual(stepOf({ ...withoutLast, claims }), {
    objects: [{ spec: { replicas: 2 } }],
  })
  const sets = new Map([[last.set, { ...healthy.sets.get(last.set)!, replicas: 2 }]])
  equal(stepOf({ ...withoutLast, claims, sets }), undefined)
  const gone = { ...withoutLast, claims, sets, pods: healthy.pods.slice(0, 2) }
  partialDeepStrictEqual(stepOf(gone), { step: 'deleteClaim', claim: { ordinal: 2 } })
  equal(stepOf(gone, 'Retain'), undefined)
  equal(stepOf({ ...gone, committed: open.committed }), undefined)
  equal(stepOf({ ...gone, claims: healthy.claims }), undefined)
})

test('a voter that a recovery has demoted leaves only if the spec no longer wants it', () => {
  const demoted = open.committed.members.map((member, i) =>
    i === 0 ? member : { ...member, role: 'observer' as const },
  )
  const recovered = { ...open, committed: { ...open.committed, members: demoted } }
  const stepFor = (voters: number) => removeDemotedVoter({ ...wanting(voters, 0), gate: recovered })
  equal(stepFor(3), undefined)
  equal(stepFor(1)?.message, 'removing former voters 2, 3')
})
