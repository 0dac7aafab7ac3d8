import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import type { Timers } from '../../../lib/base/ports.ts'
import { judgeStops } from '../../../lib/verdicts/ok-to-stop/verdict.ts'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { makeZxid, type Zxid } from '../../../lib/wire/ids.ts'
import { readSelfCheckFrame } from '../../../lib/wire/status/self-check-messages.ts'
import { NO_LOG } from '../../pipeline/testing/member.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'
import type { FileFindings } from './examination.ts'
import { SelfChecks } from './self-checks.ts'

const IDS = [1, 2, 3]
const CONFIG = parseMembership(IDS.map(id => `server.${id}=zk${id}:1:2`).join('\n'), true)
const OPEN = { election: true, quorum: true } as const

const timers: Timers = {
  after: (ms, callback) => {
    const timer = setTimeout(callback, ms)
    return { cancel: () => clearTimeout(timer) }
  },
  every: (ms, callback) => {
    const timer = setInterval(callback, ms)
    return { cancel: () => clearInterval(timer) }
  },
  soon: queueMicrotask,
}

/** Three voters with a fake clock, of which member 3 leads. */
function setUp(t: TestContext, { isOneApache = false } = {}) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] })
  const world = {
    files: new Map<number, FileFindings>(),
    frozen: new Set<number>(),
    committed: makeZxid(1, 500),
    ackedByOne: (): Zxid => world.committed,
    /** Until then, member 1 refuses connections to its quorum port. */
    refusesUntilMs: 0,
    /** For this long, the check of member 1's files holds up a write of its log. */
    probeDelaysLogMs: 0,
    hangsUntilMs: 0,
    examinations: 0,
    contacted: new Set<number>(),
  }
  const members: SelfChecks[] = IDS.map(id => {
    const learners = () =>
      [1, 2].map(each => ({
        id: each,
        isSynced: true,
        acked: each === 1 ? world.ackedByOne() : world.committed,
      }))
    const describe = () => {
      const place =
        id === 3 ? { role: 'leading', learners: learners() } : { role: 'following', learners: [] }
      return { ...place, leader: 3, epoch: 1, delivered: world.committed, committedConfig: CONFIG }
    }
    return new SelfChecks({
      timers,
      log: NO_LOG,
      clock: { monotonicMs: () => Date.now() },
      tell: (to, content) => {
        world.contacted.add(to)
        const deliver = () => members[to - 1]!.exchange.onFrame(id, readSelfCheckFrame(content)!)
        if (!world.frozen.has(to) && !world.frozen.has(id)) queueMicrotask(deliver)
      },
      member: {
        id,
        role: () => (id === 3 ? 'leader' : 'follower'),
        appliedZxid: () => world.committed,
        describe: () => describe() as unknown as PeerDescription,
        lostFiles: () => undefined,
        logProblem: () => (id === 1 && Date.now() < world.hangsUntilMs ? 'it hangs' : undefined),
        isWaitingForSpace: () => false,
      },
    })
  })
  for (const id of isOneApache ? [2, 3] : IDS) {
    const member = members[id - 1]!
    for (const other of IDS)
      if (other !== id) member.exchange.onVote(other, !isOneApache || other !== 1)
    member.start(() => ({
      checkFiles: async () => {
        world.examinations++
        if (id === 1) world.hangsUntilMs = Date.now() + world.probeDelaysLogMs
        return world.files.get(id) ?? {}
      },
      testPorts: async to => {
        world.contacted.add(to.id)
        if (to.id === 1 && Date.now() < world.refusesUntilMs) {
          const now = {
            election: true,
            quorum: 'connect ECONNREFUSED',
            quorumCode: 'refused',
          } as const
          return { now, afterRestart: now, isQuorumPortIdle: false }
        }
        const now = world.frozen.has(to.id) ? { election: 'no answer', quorum: 'no answer' } : OPEN
        return { now, afterRestart: now, isQuorumPortIdle: false }
      },
    }))
  }
  const pass = async (ms: number, eachStep = (): void => {}): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 20) {
      eachStep()
      t.mock.timers.tick(20)
      await setImmediate()
    }
  }
  const leader = members[2]!
  const answers = () =>
    judgeStops(leader.evidence())
      .members.map(({ answer }) => answer)
      .join(' ')
  const ask = async (eachStep?: () => void): Promise<string> => {
    let answer = ''
    void leader.refresh().then(() => (answer = answers()))
    await pass(4000, eachStep)
    return answer
  }
  return { world, leader, pass, answers, ask }
}

test('a request sees a fault of another member that is newer than its periodic check', async t => {
  const { world, pass, answers, ask } = setUp(t)
  await pass(3000)
  world.files.set(1, { startProblem: 'typo' })
  assert.equal(answers(), 'yes yes yes')
  assert.equal(await ask(), 'no yes yes')
})

test('without a request, a fault shows within 32 seconds, and its repair within 12', async t => {
  const { world, pass, answers } = setUp(t)
  await pass(3000)
  world.files.set(1, { startProblem: 'typo' })
  await pass(32_000)
  assert.equal(answers(), 'no yes yes')
  assert.equal(world.examinations, 2 * IDS.length)
  world.files.clear()
  await pass(12_500)
  assert.equal(answers(), 'yes yes yes')
})

test('a disk does not count as hung if only the check itself has delayed a write', async t => {
  const { world, pass, ask } = setUp(t)
  await pass(3000)
  world.probeDelaysLogMs = 600
  assert.equal(await ask(), 'yes yes yes')
  world.probeDelaysLogMs = 60_000
  assert.equal(await ask(), 'yes no no')
})

test('a refused quorum port counts only if it is not about to open', async t => {
  const { world, leader, ask } = setUp(t)
  const isRefused = async (forMs: number): Promise<boolean> => {
    world.refusesUntilMs = Date.now() + forMs
    await ask()
    return JSON.stringify(leader.evidence().members.map(({ check }) => check?.peers)).includes(
      'ECONNREFUSED',
    )
  }
  assert.deepEqual([await isRefused(500), await isRefused(60_000)], [false, true])
})

test('a flood of requests causes one check on each member', async t => {
  const { world, leader, pass } = setUp(t)
  const all = Promise.all(Array.from({ length: 200 }, () => leader.refresh()))
  await pass(1000)
  await all
  assert.equal(world.examinations, IDS.length)
})

test('a frozen follower does not count, although the leader still lists it', async t => {
  const { world, pass, ask } = setUp(t)
  await pass(3000)
  world.frozen.add(1)
  assert.equal(await ask(), 'yes no no')
})

test('a busy follower is behind only if it lags by more than a second', async t => {
  const { world, ask } = setUp(t)
  const write = (): void => void (world.committed = (world.committed + 1n) as Zxid)
  world.ackedByOne = () => (world.committed - 25n) as Zxid
  assert.equal(await ask(write), 'yes yes yes')
  world.ackedByOne = () => (world.committed - 100n) as Zxid
  assert.equal(await ask(write), 'yes no no')
})

test('a member that does not understand self-checks is never contacted', async t => {
  const { world, ask } = setUp(t, { isOneApache: true })
  assert.equal(await ask(), 'unknown unknown unknown')
  assert.deepEqual(
    [...world.contacted].sort((a, b) => a - b),
    [2, 3],
  )
})
