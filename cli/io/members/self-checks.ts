/** Makes the members examine themselves, and adds the verdicts to the status. */
import { parseAddresses } from '../../../client/addresses.ts'
import { ADMIN_TIMEOUT_MS, askAdminServer } from '../../../lib/base/io/query-member.ts'
import { type AdminAnswer, asNumber } from '../../../lib/wire/admin-answers.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { readSelfChecks } from '../../../lib/wire/self-check.ts'
import { readVoterList, type VoterLists } from '../../../lib/wire/voter-list.ts'
import { judgeWithSelfChecks, listsOf, membershipIn } from '../../ok-to-stop.ts'
import { type EnsembleStatus, type MemberStatus, seenRole, withVerdicts } from '../../status.ts'
import { EXAMINATION_MS } from './comparison.ts'
import { portForMember } from './members.ts'

/** With `quick`, an AdminServer that has already failed to answer isn't asked again. */
export async function withStopVerdicts(
  status: EnsembleStatus,
  ports: readonly number[],
  pace: 'quick' | 'patient',
): Promise<EnsembleStatus> {
  if (status.split !== undefined) return status
  const asked = await Promise.all(
    status.members.map(async (member, i) => {
      const isSkipped = !mayExamineItself(member) || (pace === 'quick' && member.unchecked)
      return isSkipped ? undefined : await examine(member, portForMember(ports, i))
    }),
  )
  const answers = asked.filter(answer => answer !== undefined)
  const ids = status.members.map(({ id }, i) => id ?? asNumber(asked[i]?.['myid']))
  const told = new Map(
    status.members.flatMap(({ list }, i) => {
      const [id, read] = [ids[i], readVoterList(list)]
      return id === undefined || read === undefined ? [] : [[id, read] as const]
    }),
  )
  const peers = answers.flatMap(readSelfChecks).flatMap(check => check.peers)
  const members = status.members.map(member => {
    const isLinked = peers.some(peer => peer.id === member.id && peer.isLinked === true)
    return isLinked && seenRole(member) === 'silent'
      ? { ...member, isHeard: true as const }
      : member
  })
  const compared = { ...status, members, ...unknownListsOf(status, listsOf(answers, told)) }
  const isCounted = status.stops !== undefined
  if (answers.length === 0 || (!isCounted && membershipIn(answers) === undefined)) return compared
  const seen = status.members.flatMap((member, i) => {
    const id = ids[i]
    return id === undefined ? [] : [{ id, isVoter: member.isVoter, seen: seenRole(member) }]
  })
  return withVerdicts(compared, judgeWithSelfChecks(seen, answers, told))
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

/** A member names its version only while it serves. */
function mayExamineItself(member: MemberStatus): boolean {
  const { version, unlisted } = member
  if (seenRole(member) === 'silent' || unlisted?.admin === null) return false
  return version === undefined || !/^Apache|^zkcluster 0\.[0-6]\./.test(version)
}

async function examine(member: MemberStatus, port: number): Promise<AdminAnswer | undefined> {
  const admin =
    member.unlisted?.admin ??
    printHostPort({ host: parseAddresses(member.server).servers[0]!.host, port })
  // A short first question finds out whether the long wait is worth it. On a machine with several
  // members, it also shows whether this AdminServer is the right one.
  const myid = (await askAdminServer(admin, 'ok_to_stop?cached=true', ADMIN_TIMEOUT_MS))?.['myid']
  if (myid === undefined || myid !== (member.id ?? myid)) return undefined
  return await askAdminServer(admin, 'ok_to_stop', EXAMINATION_MS)
}
