import { deepEqual, doesNotMatch, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { healthyChecks } from '../../../lib/verdicts/ok-to-stop/testing/checks.ts'
import { selfCheckFields } from '../../../lib/wire/status/self-check.ts'
import { okToStopResult } from '../../status/ok-to-stop.ts'
import { judgeEnsembleStatus, type MemberReplies } from '../../status/status.ts'
import { statusText } from '../../status/status-text.ts'
import { withStopVerdicts } from './self-checks.ts'

const VOTERS = [1, 2, 3]
const LEADER = 3
const OBSERVER = 4
const UNTESTED = { election: null, quorum: null }

interface Faults {
  /** These members run, but their machines reject `zk` and all election connections. */
  readonly rejecting?: readonly number[]
  readonly killed?: readonly number[]
  readonly hasAdmins?: boolean
}

async function seenByZk({ rejecting = [], killed = [], hasAdmins = true }: Faults) {
  const refusing = [...rejecting, ...killed]
  const checks = healthyChecks(VOTERS, LEADER)
    .filter(({ id }) => !refusing.includes(id))
    .map(check => ({
      ...check,
      followers: check.followers.filter(({ id }) => !killed.includes(id)),
      peers: check.peers.map(peer =>
        refusing.includes(peer.id)
          ? { ...peer, isLinked: false, now: UNTESTED, afterRestart: UNTESTED }
          : peer,
      ),
    }))
  const answer = {
    leader_id: LEADER,
    observers: killed.includes(OBSERVER) ? [] : [{ sid: OBSERVER, remote_socket_address: 'zk4:1' }],
    membership: VOTERS.map(id => `server.${id}=zk${id}:2888:3888`).join('\n'),
    checks: checks.map(selfCheckFields),
  }
  const replies = [...VOTERS, OBSERVER].map((id): MemberReplies => {
    const row = { id, server: `zk${id}:2181`, isVoter: id !== OBSERVER }
    if (refusing.includes(id))
      return { ...row, srvr: '', failure: 'ECONNREFUSED', failureKind: 'refused' }
    const admin: AdminServer = {
      address: `zk${id}:8080`,
      ask: async () => ({ ...answer, myid: id }),
      send: async () => ({ status: 404, text: '' }),
    }
    const mode = id === LEADER ? 'leader' : id === OBSERVER ? 'observer' : 'follower'
    return { ...row, srvr: `Mode: ${mode}\n`, ...(hasAdmins && { admin }) }
  })
  const status = await withStopVerdicts(judgeEnsembleStatus(replies))
  const stops = String(okToStopResult(status.stops, undefined, '').text)
  return { status, text: `${statusText(status)}\n${stops}` }
}

for (const [role, id] of Object.entries({ follower: 1, leader: LEADER, observer: OBSERVER })) {
  test(`the ${role} runs if a serving member names it, although it refuses zk`, async () => {
    const { text } = await seenByZk({ rejecting: [id] })
    match(text, new RegExp(`Member ${id} is running, but`))
    match(text, new RegExp(`It is unknown whether member ${id} may stop`))
    doesNotMatch(text, /start it again|serve anyway|writes stop/)
  })
}

test('a quorum is not lost if it includes a follower that refuses zk', async () => {
  const { status, text } = await seenByZk({ rejecting: [1], killed: [2] })
  deepEqual([status.hasQuorum, status.stops?.absent], [true, [2]])
  match(text, /Member 1 may not stop/)
  doesNotMatch(text, /No quorum|recover/)
})

test('a refusal alone is reported as what it is', async () => {
  const { text } = await seenByZk({ rejecting: [1], hasAdmins: false })
  match(text, /Member 1 refuses connections from here/)
  doesNotMatch(text, /Member 1 is down|writes stop/)
})

test('members that have ended are not said to run, and may stop', async () => {
  const { text } = await seenByZk({ killed: [1, OBSERVER] })
  match(text, /Members 1 and 4 refuse connections from here.*writes stop/)
  match(text, /Member 1 may stop, because it does not serve anyway.*Member 4 may stop/s)
})
