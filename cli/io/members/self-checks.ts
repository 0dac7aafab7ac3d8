/** Makes the members examine themselves, and adds the verdicts to the status. */
import { parseAddresses } from '../../../client/addresses.ts'
import { ADMIN_TIMEOUT_MS, askAdminServer } from '../../../lib/base/io/query-member.ts'
import { type AdminAnswer, asNumber } from '../../../lib/wire/admin-answers.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { judgeWithSelfChecks, membershipIn } from '../../ok-to-stop.ts'
import { type EnsembleStatus, type MemberStatus, seenRole } from '../../status.ts'
import { portForMember } from './members.ts'

/** A self-check may have to wait for an earlier one, and both for ports that don't answer. */
const EXAMINATION_MS = 20_000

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
  const isCounted = status.stops !== undefined
  if (answers.length === 0 || (!isCounted && membershipIn(answers) === undefined)) return status
  const seen = status.members.flatMap(({ id, isVoter, role }, i) => {
    const known = id ?? asNumber(asked[i]?.['myid'])
    return known === undefined ? [] : [{ id: known, isVoter, seen: seenRole(role) }]
  })
  const stops = judgeWithSelfChecks(seen, answers)
  if (status.gap !== undefined) return { ...status, stops }
  return { ...status, stops, hasQuorum: stops.hasQuorum, margin: stops.margin }
}

/** A member names its version only while it serves. */
function mayExamineItself({ role, version, unlisted }: MemberStatus): boolean {
  if (seenRole(role) === 'silent' || unlisted?.admin === null) return false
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
