/** Makes the members examine themselves, and adds the verdicts to the status. */
import {
  type AdminAnswer,
  asNumber,
  readObservers,
} from '../../../lib/wire/status/admin-answers.ts'
import {
  EXAMINATION_MS,
  readSelfChecks,
  type SelfCheck,
} from '../../../lib/wire/status/self-check.ts'
import { readVoterList, type VoterLists } from '../../../lib/wire/voter-list.ts'
import { judgeWithSelfChecks, listsOf, membershipIn } from '../../status/ok-to-stop.ts'
import {
  type EnsembleStatus,
  type MemberStatus,
  seenRole,
  withVerdicts,
} from '../../status/status.ts'

export async function withStopVerdicts(status: EnsembleStatus): Promise<EnsembleStatus> {
  if (status.split !== undefined) return status
  const asked = await Promise.all(status.members.map(examine))
  const answers = asked.filter(answer => answer !== undefined)
  const ids = status.members.map(({ id }, i) => id ?? asNumber(asked[i]?.['myid']))
  const told = new Map(
    status.members.flatMap(({ list }, i) => {
      const [id, read] = [ids[i], readVoterList(list)]
      return id === undefined || read === undefined ? [] : [[id, read] as const]
    }),
  )
  const checks = answers.flatMap(readSelfChecks)
  const peers = checks.flatMap(check => check.peers)
  const connected = await connectedDespiteRefusal(status.members, checks)
  const members = status.members.map(member => {
    const isLinked = peers.some(peer => peer.id === member.id && peer.isLinked === true)
    const hasAdmin = member.id !== undefined && member.admin !== undefined
    return (isLinked || hasAdmin || connected.includes(member)) && seenRole(member) === 'silent'
      ? { ...member, isHeard: true as const }
      : member
  })
  const compared = { ...status, members, ...unknownListsOf(status, listsOf(answers, told)) }
  const isCounted = status.stops !== undefined
  if (answers.length === 0 || (!isCounted && membershipIn(answers) === undefined)) return compared
  const checked = checks.map(({ id }) => id)
  const seen = members.flatMap((member, i) => {
    const id = ids[i]
    if (id === undefined) return []
    // If only we can't reach a voter, its self-check has its role. No stop relies on an observer.
    const isVouchedFor = member.isHeard === true && (checked.includes(id) || !member.isVoter)
    return [{ id, isVoter: member.isVoter, seen: isVouchedFor ? undefined : seenRole(member) }]
  })
  return withVerdicts(compared, judgeWithSelfChecks(seen, answers, told))
}

/**
 * The members that refuse us, although a serving member names them as its leader, follower or
 * observer. A process that ends closes these connections at once. One that hangs stays listed until
 * syncLimit has passed, so this proves nothing about a member that is merely silent.
 */
async function connectedDespiteRefusal(
  members: readonly MemberStatus[],
  checks: readonly SelfCheck[],
): Promise<readonly MemberStatus[]> {
  const refusing = members.filter(({ id, state }) => id !== undefined && state === 'down')
  if (refusing.length === 0) return []
  const admins = members.flatMap(({ admin, isServing }) => (isServing && admin ? [admin] : []))
  const answers = await Promise.all(
    admins.flatMap(admin => [admin.ask('leader'), admin.ask('observers')]),
  )
  const ids = [
    ...answers.map(answer => asNumber(answer?.['leader_id'])),
    ...answers.flatMap(answer => readObservers(answer ?? {})).map(({ id }) => id),
    ...checks.flatMap(({ followers }) => followers).map(({ id }) => id),
  ]
  return refusing.filter(({ id }) => ids.includes(id))
}

function unknownListsOf(
  { members }: EnsembleStatus,
  lists: VoterLists,
): Pick<EnsembleStatus, 'unknownLists'> {
  const unknownLists = members.flatMap(({ id, isVoter, state, troubles }) => {
    // A server with the wrong myid has answered as another member, and has a finding of its own.
    const hasAnswered =
      (state === 'serving' || state === 'out') && troubles?.claimedId === undefined
    return id !== undefined && isVoter && hasAnswered && !lists.has(id) ? [id] : []
  })
  return unknownLists.length > 0 && members.length > 1 ? { unknownLists } : {}
}

async function examine(member: MemberStatus): Promise<AdminAnswer | undefined> {
  const { admin, version, troubles } = member
  const isSkipped = version?.startsWith('Apache') === true || troubles?.claimedId !== undefined
  if (admin === undefined || isSkipped) return undefined
  const answer = await admin.ask('ok_to_stop', EXAMINATION_MS)
  // A server of Apache that doesn't serve hides its version, and answers with an error.
  return answer?.['myid'] === undefined ? undefined : answer
}
