import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { makeZxid, NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { type Ancestry, encodeAncestry, PacketType } from '../../../lib/wire/records/quorum.ts'
import { headerChecksumOf } from '../../../lib/wire/records/txn-identity.ts'
import { PeerCore, quorumPacket } from '../core.ts'
import type { DiskStep } from '../effects.ts'
import type { DurableState } from '../inputs.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { inSafeOrder } from '../synchronisation/learner-steps.ts'
import { membership } from '../testing/configs.ts'
import { diskOf, termsOf } from '../testing/disks.ts'
import { coreOf, voteFor } from '../testing/driver.ts'
import { emptyState } from '../testing/state.ts'
import { DiskAdmission } from './admission.ts'

const ID = 0xabn
const OTHER_ID = 0xcdn
const LAST = { zxid: makeZxid(1, 9), bytes: Uint8Array.of(1, 2, 3) }
const UNKNOWN = zxid(-1n)

/** Its history is `1a:9`. The vote that it follows names epoch 1. */
function learner(past: Partial<DurableState> = { ensembleId: ID, committed: LAST.zxid }) {
  const config = membership(3, 0)
  const state = {
    ...emptyState(1),
    lastLogged: LAST.zxid,
    delivered: LAST.zxid,
    recent: { base: makeZxid(1, 8), entries: [LAST] },
    lineage: { terms: termsOf('1a:9'), recovery: undefined },
    ...past,
  }
  const core = new PeerCore(
    { ...DEFAULT_ZAB_OPTIONS, me: 1, isReconfigEnabled: true },
    state,
    config,
    config,
  )
  const vote = { leader: 2n, zxid: zxid(0n), round: 1n, peerEpoch: 1n }
  const admission = new DiskAdmission(core, { ...vote, isEstablished: true, ensembleId: 0n })
  const steps = (cut?: DiskStep): readonly DiskStep[] =>
    inSafeOrder({ cut, append: undefined, ...admission.steps(cut) })
  const hear = (common: Zxid, ancestry: Ancestry): void => {
    admission.onAncestry(quorumPacket(PacketType.ancestry, common, encodeAncestry(ancestry)))
  }
  const meet = (disk: DiskReport, common: Zxid, checksum = 0): void => {
    hear(common, { ensembleId: disk.ensembleId, checksum, disk })
  }
  return { core, admission, steps, hear, meet, question: () => core.survey.question?.text }
}

test('a learner with a prefix of the history joins by a DIFF, also with another identity', () => {
  for (const [terms, checksum] of [
    ['1a:20', 0],
    ['1?:20', headerChecksumOf(LAST.bytes)],
  ] as const) {
    const { admission, meet, steps } = learner()
    meet(diskOf(terms, { ensembleId: OTHER_ID }), LAST.zxid, checksum)
    assert.equal(admission.asksForSnapshot(), false)
    assert.deepEqual(steps(), [{ step: 'ensembleId', id: OTHER_ID }])
  }
})

test('where the terms do not tell, the snapshot of another identity is on trial', () => {
  const trial = (continues: 'yes' | 'unrelated' | 'no') => {
    const { admission, meet, question, steps } = learner()
    meet(diskOf('70?:1', { ensembleId: OTHER_ID }), UNKNOWN)
    return admission.mayInstall(continues) ? steps()[0]?.step : question()?.split(' (')[0]
  }
  const refused = 'the leader has another history'
  assert.deepEqual([trial('yes'), trial('unrelated'), trial('no')], ['setAside', refused, refused])
})

test('a DIFF without proof is refused if the identity is another, final or not', () => {
  const asks = [OTHER_ID, OTHER_ID - 1n, ID, ID - 1n].map(ensembleId => {
    const { admission, meet } = learner()
    meet(diskOf('70?:1', { ensembleId }), LAST.zxid)
    return admission.asksForSnapshot()
  })
  assert.deepEqual(asks, [true, true, false, false])
})

test('a learner stays out of a leader that lacks its acknowledged changes, and says so', () => {
  const { core, meet, question } = learner()
  meet(diskOf('1a:5'), makeZxid(1, 5))
  assert.ok(core.isLeaving)
  assert.match(
    question() ?? '',
    /^the leader lacks .* member 1 has 1 znode up to zxid 0x100000009; /,
  )
  assert.match(
    question() ?? '',
    /member 2 has 5 znodes up to zxid 0x100000005\. To decide: `zk recover`/,
  )
})

test('another transaction under the same zxid is a conflict, although the terms agree', () => {
  const { core, meet } = learner()
  meet(diskOf('1a:20'), LAST.zxid, headerChecksumOf(LAST.bytes) + 1)
  assert.match(core.survey.question?.text ?? '', /^the leader has another history/)
})

test('after a recovery the learner sets its data aside, and records the recovery', () => {
  const { core, meet, steps } = learner()
  const recovery = { epoch: 50, timeMs: 1e6, replaced: [0xaan], voters: [], observers: [] }
  meet(diskOf('1a:5', { ensembleId: OTHER_ID, recovery }), makeZxid(1, 5))
  assert.ok(!core.isLeaving)
  assert.deepEqual(
    steps().map(({ step }) => step),
    ['setAside', 'lineage', 'ensembleId'],
  )
})

test('after a SNAP from an Apache leader the ensemble id is a proposal, after a DIFF it stays', () => {
  const { admission, steps } = learner()
  admission.onStart('diff', LAST.zxid)
  assert.deepEqual(steps(), [])
  admission.onStart('snap', LAST.zxid)
  assert.deepEqual(steps(), [{ step: 'ensembleId', id: 0xaan }])
  assert.equal(admission.hasLeaderId, false)
})

test('another history of an Apache leader counts only once a quorum follows it', () => {
  const candidate = learner()
  candidate.admission.onLeaderInfo(2)
  assert.equal(candidate.admission.mayInstall('unclear'), true)
  assert.equal(candidate.admission.mayInstall('no'), false)
  // The votes for an established leader name its own epoch.
  const { admission, steps } = learner()
  admission.onLeaderInfo(1)
  assert.ok(admission.mayInstall('no'))
  admission.onStart('snap', LAST.zxid)
  const reason = 'the leader has another history'
  assert.deepEqual(steps(), [
    { step: 'setAside', reason },
    { step: 'ensembleId', id: 0n },
  ])
})

test('an unrelated tree is set aside, unless the leader is of the same ensemble', () => {
  const isSetAside = (ensembleId?: bigint): boolean => {
    const { admission, hear, steps } = learner()
    if (ensembleId !== undefined) hear(UNKNOWN, { ensembleId, checksum: 0 })
    assert.ok(admission.mayInstall('unrelated'))
    return steps()[0]?.step === 'setAside'
  }
  assert.deepEqual([isSetAside(), isSetAside(0n), isSetAside(ID)], [true, true, false])
})

test('under a zkcluster leader without an ensemble id, that of the learner is a proposal', () => {
  const { admission, hear, steps } = learner()
  hear(UNKNOWN, { ensembleId: 0n, checksum: 0 })
  admission.onStart('diff', LAST.zxid)
  assert.deepEqual(steps(), [{ step: 'ensembleId', id: 0xaan }])
  assert.equal(admission.hasLeaderId, false)
})

test('committed transactions that an Apache leader lacks are set aside before SNAP or TRUNC', () => {
  for (const kind of ['snap', 'trunc'] as const) {
    const { admission, steps } = learner()
    admission.onStart(kind, makeZxid(1, 5))
    const reason = 'the leader lacks what was committed up to 0x100000009'
    assert.deepEqual(steps()[0], { step: 'setAside', reason })
  }
})

test('without a record, every change that a leader replaces is set aside', () => {
  const { meet, steps } = learner({})
  meet(diskOf('1a:5'), makeZxid(1, 5))
  const reason = 'the leader lacks what may have been committed after 0x100000005'
  assert.deepEqual(steps()[0], { step: 'setAside', reason })
})

test('a learner with a wrong tree no longer assumes that other members have its data', () => {
  const { admission, core } = learner()
  // The second difference in an epoch asks for no snapshot, but it is evidence as well.
  for (const time of ['first', 'second']) {
    core.survey.trustDisk(2)
    admission.onWrongTree(1)
    assert.equal(core.survey.hasSameDisk(2), false, time)
  }
})

test('an Apache leader of other voters gets no acknowledged data, and the former voters count again', () => {
  const isRefused = (meet: (admission: DiskAdmission) => unknown): boolean => {
    const { admission, core } = learner()
    core.hear({ ...membership(5, 0), version: makeZxid(2, 4) })
    admission.onLeaderInfo(1)
    meet(admission)
    assert.equal(core.members.voters.length, core.isLeaving ? 3 : 5)
    return core.isLeaving
  }
  assert.ok(isRefused(admission => admission.mayInstall('no')))
  assert.ok(isRefused(admission => admission.mayInstall('behind')))
  assert.ok(isRefused(admission => admission.onStart('trunc', makeZxid(1, 5))))
  // A member that has only missed reconfigs.
  assert.ok(!isRefused(admission => admission.mayInstall('yes')))
  assert.ok(!isRefused(admission => admission.onStart('diff', LAST.zxid)))
})

test('data of a later epoch than that of the ensemble is refused, set aside or put on trial', () => {
  for (const [ensembleId, isReported, expected] of [
    [0n, false, [true, undefined, false]],
    [ID, false, [false, false, true]],
    [0n, true, [false, true, false]],
  ] as const) {
    const { core } = learner({ ensembleId: ID, acceptedEpoch: 5, currentEpoch: 5 })
    if (isReported) core.survey.hear(2, diskOf('1a:9'))
    assert.equal(
      new DiskAdmission(core, { ...voteFor(2), ensembleId, isEstablished: true }).mayObserve(2),
      false,
    )
    const { resync } = core.disk
    assert.deepEqual(
      [core.report().staysOut, resync?.isOnTrial, resync?.setAside !== undefined],
      expected,
    )
  }
})

test('a learner hides its later epoch only from a new leader that was elected for its data', () => {
  for (const [terms, isEstablished, isOnTrial] of [
    ['1a:20', false, true],
    ['1a:20', true, undefined],
    ['1a:9', false, undefined],
  ] as const) {
    const { core } = learner({ ensembleId: ID, acceptedEpoch: 5, currentEpoch: 5 })
    core.survey.hear(2, diskOf(terms))
    assert.equal(new DiskAdmission(core, { ...voteFor(2), isEstablished }).asksForSnapshot(), false)
    assert.equal(core.disk.resync?.isOnTrial, isOnTrial)
  }
})

test('an oracle overrules acknowledged writes only within one ensemble, and they are set aside', () => {
  for (const ensembleId of [ID, OTHER_ID]) {
    const core = coreOf({ hasOracle: true }, undefined, { ensembleId: ID })
    const admission = new DiskAdmission(core, { ...voteFor(2), isEstablished: true })
    admission.onAncestry(
      quorumPacket(
        PacketType.ancestry,
        NO_ZXID,
        encodeAncestry({ ensembleId, checksum: 0, disk: diskOf('2b:1', { ensembleId }) }),
      ),
    )
    assert.deepEqual(
      [core.isLeaving, admission.steps(undefined).rescue?.step],
      ensembleId === ID ? [false, 'setAside'] : [true, undefined],
    )
  }
})

test('a snapshot that contradicts the tree is installed only as a repair', () => {
  for (const [terms, continues, isRepair, expected] of [
    ['1a:20', 'no', false, false],
    ['1a:20', 'no', true, 'setAside'],
    ['1a:20', 'unclear', false, undefined],
    ['70?:1', 'unclear', false, 'setAside'],
    ['70?:1', 'yes', false, undefined],
  ] as const) {
    const { admission, core, meet, steps } = learner()
    if (isRepair) core.disk.requireSnapshot({ isOnTrial: false, setAside: undefined })
    meet(diskOf(terms), UNKNOWN)
    assert.equal(admission.mayInstall(continues) && steps()[0]?.step, expected)
  }
})

test('only the digest of a zkcluster leader proves that the tree is wrong', () => {
  for (const isApache of [true, false]) {
    const { admission, core, meet } = learner()
    if (!isApache) meet(diskOf('1a:20'), LAST.zxid)
    admission.onWrongTree(1)
    assert.equal(core.ownVote().leader === 1n, isApache)
    core.takeDeparture()
    core.disk.enter(1, ID, undefined)
    assert.equal(core.ownVote().leader, 1n)
    admission.onWrongTree(1)
    assert.equal(core.isLeaving, !isApache, 'a second difference in the epoch')
  }
})

test('a wrong tree that is ahead neither counts for the leader nor makes it step down', () => {
  const core = coreOf({}, undefined, { isTreeWrong: true })
  const promised = [1, 2].map(counter => {
    const vote = { ...voteFor(2), zxid: makeZxid(1, counter), isEstablished: false }
    return new DiskAdmission(core, vote).promise(true)
  })
  assert.deepEqual(promised, [
    { currentEpoch: 0, lastZxid: -1n },
    { currentEpoch: 1, lastZxid: makeZxid(1, 2) },
  ])
})

test('the end of the log is copied if a snapshot or a truncation removes it', () => {
  const install = { step: 'install', zxid: makeZxid(2, 4) } as const
  const truncate = { step: 'truncate', log: makeZxid(1, 8), tree: makeZxid(1, 8) } as const
  for (const [terms, cut, after] of [
    ['1a:9 2b:4', install, undefined],
    ['1a:7 2b:4', install, makeZxid(1, 7)],
    ['1a:8', truncate, makeZxid(1, 8)],
    [undefined, install, makeZxid(1, 5)],
  ] as const) {
    const { admission, meet } = learner({ ensembleId: ID, committed: makeZxid(1, 5) })
    if (terms !== undefined) meet(diskOf(terms), UNKNOWN)
    assert.deepEqual(
      admission.steps(cut).rescue,
      after && { step: 'keepTail', after },
      terms ?? 'Apache',
    )
  }
})
