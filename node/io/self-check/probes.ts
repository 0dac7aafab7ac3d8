/** Runs the parts of a self-check that need real files and sockets. */
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { findMember, type Member } from '../../../lib/wire/config-string.ts'
import type { PortsReach } from '../../../lib/wire/status/self-check.ts'
import type { PortAnswer } from '../../../lib/wire/status/self-check-messages.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import type { FileFindings, TestedPorts } from '../../member/self-check/examination.ts'
import type { ProbeFactory } from '../../member/self-check/self-checks.ts'
import type { Server } from '../../server.ts'
import { dataDirs } from '../../storage/file-names.ts'
import type { MemberKeys } from '../check/keys.ts'
import { systemTimers } from '../clock.ts'
import { fileOracle } from '../disk/oracle-file.ts'
import { type CurrentPasswords, linkAuthOf } from '../links/link-auth.ts'
import type { MemberSettings } from '../process/member-config.ts'
import { listsOf, takesListFromEnsemble } from './lists.ts'
import { revealed, SILENT_LOG } from './next-keys.ts'
import { certificateInvalidity, NextStart, type NextStartFindings } from './next-start.ts'
import { lookupProblem, type PortFailure, testPort } from './port-test.ts'
import { within } from './within.ts'
import { testWriting } from './write-test.ts'

interface RunningMember extends MemberKeys {
  readonly settings: MemberSettings
  readonly server: Server
  readonly passwords: CurrentPasswords
}

type StartingPoint = MemberKeys & { readonly config: Config; readonly passwords?: CurrentPasswords }

const FILES_LIMIT_MS = 5000
const UNTESTED: PortsReach = { election: null, quorum: null }
const NOT_LISTED: PortFailure = {
  kind: 'notListed',
  text: 'zoo.cfg has no server.N line for that member',
}

export function probesOf(member: RunningMember): ProbeFactory {
  const { settings, server, security, kerberos, passwords } = member
  const { config } = settings
  const running = { config, security, kerberos, passwords }
  const nextStart = new NextStart(settings, server, { security, kerberos })
  const dirs = dataDirs(config.dataDir, config.dataLogDir)
  const oraclePath = config.quorum?.oraclePath
  const askOracle = oraclePath && fileOracle(oraclePath, systemTimers, config.tickTimeMs / 2)
  const checkStart = oneAtATime((isRequested: boolean) => nextStart.check(isRequested))
  const checkWriting = oneAtATime(() => testWriting(dirs))
  const seconds = FILES_LIMIT_MS / 1000
  return isRequested => {
    const start = within(FILES_LIMIT_MS + 1000, checkStart(isRequested), {
      gap: { kind: 'slow', text: 'its files could not be read in time' },
    })
    return {
      checkFiles: async (): Promise<FileFindings> => {
        const [{ problem, further, gap, next }, writing, oracle] = await Promise.all([
          start,
          within(FILES_LIMIT_MS, checkWriting(undefined), {
            createProblem: `its disk has not finished writing a small file in ${seconds} s`,
            createCode: 'hung',
          }),
          askOracle ? askOracle() : undefined,
        ])
        return {
          ...writing,
          ...(problem && { startProblem: problem.text, startCode: problem.kind }),
          ...(gap && { startUnchecked: gap.text, uncheckedCode: gap.kind }),
          ...omitUndefined({ furtherStartProblems: further, oracle }),
          ...listsOf(settings, server, next?.config),
          ...(usesObserverMasters(config) && { usesObserverMasters: true }),
        }
      },
      testPorts: (to, isDirect) =>
        testPorts(running, start, to, settings.pod !== undefined, isDirect),
      logCode: () => (server.view.disk().problemKind === 'hung' ? 'hung' : 'full'),
    }
  }
}

/** A call that hangs on a disk blocks a thread which the log needs too, so none is added to it. */
function oneAtATime<A, T>(work: (argument: A) => Promise<T>): (argument: A) => Promise<T> {
  let running: Promise<T> | undefined
  return argument => (running ??= work(argument).finally(() => (running = undefined)))
}

export async function testPorts(
  member: StartingPoint,
  start: Promise<NextStartFindings>,
  to: Member,
  isPod: boolean,
  isDirect: boolean = false,
): Promise<TestedPorts> {
  // The member may reload its JAAS file during the test. A result with the old password must not
  // count for the new one.
  const passwords = member.passwords?.()
  const running = { ...member, passwords: () => passwords }
  const present = testBoth(running, to, isDirect)
  const afterRestart = async (): Promise<PortsReach> => {
    const { next } = await start
    const quorum = next?.config.quorum
    if (next === undefined || quorum === undefined) return UNTESTED
    const target = takesListFromEnsemble(next.config, isPod)
      ? to
      : findMember(quorum.membership, to.id)
    if (target === undefined) return reachOf(NOT_LISTED, NOT_LISTED)
    const isSame =
      callsAlike(running, next) &&
      quorum.observerMasterPort === running.config.quorum?.observerMasterPort &&
      revealed(target.addresses) === revealed(to.addresses)
    const [{ reach, answer }, lookups] = await Promise.all([
      isSame ? present : testBoth(next, target, isDirect),
      Promise.all(target.addresses.map(({ host }) => lookupProblem(host))),
    ])
    const text = lookups.includes(undefined) ? undefined : lookups[0]
    const problem: PortFailure | undefined =
      text === undefined ? answer && refusalOf(quorum, answer) : { kind: 'unresolved', text }
    return problem === undefined ? reach : reachOf(problem, problem)
  }
  const [{ reach, answer }, later] = await Promise.all([present, afterRestart()])
  return { now: reach, afterRestart: later, isQuorumPortIdle: answer?.isQuorumPortOpen === false }
}

type Outcome = true | PortFailure | null

function reachOf(election: Outcome, quorum: Outcome): PortsReach {
  const isFailure = (outcome: Outcome): outcome is PortFailure =>
    outcome !== true && outcome !== null
  return {
    election: isFailure(election) ? election.text : election,
    quorum: isFailure(quorum) ? quorum.text : quorum,
    ...(isFailure(election) && { electionCode: election.kind }),
    ...(isFailure(quorum) && { quorumCode: quorum.kind }),
  }
}

async function testBoth(
  { config, security, kerberos, passwords }: StartingPoint,
  to: Member,
  isDirect: boolean,
): Promise<{ readonly reach: PortsReach; readonly answer?: PortAnswer | undefined }> {
  const { quorum } = config
  if (quorum === undefined) return { reach: UNTESTED }
  const auth = linkAuthOf(config, quorum, SILENT_LOG, kerberos?.links, passwords)
  const caller = { quorum, security: security.links, auth }
  const election = testPort(caller, to, 'electionPort')
  const testMaster = async (): Promise<PortAnswer | PortFailure | null> => {
    const said = await election
    if ('kind' in said || said.isMasterPortOpen !== true) return null
    const addresses = to.addresses.map(each => ({ ...each, quorumPort: quorum.observerMasterPort }))
    return await testPort(caller, { ...to, addresses }, 'quorumPort')
  }
  const [onElection, onQuorum] = await Promise.all([
    election,
    // Such an observer may be meant to reach only the observer masters.
    usesObserverMasters(config) && !isDirect ? testMaster() : testPort(caller, to, 'quorumPort'),
  ])
  // A member that refuses our certificate just closes the connection.
  const invalidity = quorum.tls.enabled ? certificateInvalidity(security, 'members') : undefined
  const outcomeOf = (result: PortAnswer | PortFailure): Outcome => {
    if (!('kind' in result)) return true
    return invalidity ? { kind: 'tls', text: `its own certificate ${invalidity}` } : result
  }
  const answer = 'kind' in onElection ? undefined : onElection
  const isUntested = answer?.isQuorumPortOpen === false || onQuorum === null
  return { reach: reachOf(outcomeOf(onElection), isUntested ? null : outcomeOf(onQuorum)), answer }
}

function usesObserverMasters({ quorum }: Config): boolean {
  return quorum?.role === 'observer' && quorum.observerMasterPort > 0
}

function callsAlike(running: StartingPoint, next: StartingPoint): boolean {
  const loginOf = ({ config: { quorum }, passwords }: StartingPoint): string =>
    revealed([
      quorum?.sasl.enabled,
      quorum?.sasl.learnerRequired,
      (passwords?.() ?? quorum?.sasl)?.login,
      quorum?.sasl.servicePrincipal,
    ])
  const hasSameKeys = running.security === next.security && running.kerberos === next.kerberos
  return hasSameKeys && loginOf(running) === loginOf(next)
}

/** Why a member with these settings would refuse the connections that the other member opens. */
function refusalOf({ tls, sasl }: QuorumConfig, other: PortAnswer): PortFailure | undefined {
  if (other.callsWithTls !== tls.enabled && !tls.portUnification) {
    const text = 'only one of the two would use TLS, which needs portUnification=true on both'
    return { kind: 'tls', text }
  }
  if (sasl.serverRequired && !other.callsWithSasl) {
    return { kind: 'sasl', text: 'it would require SASL, and that member does not log in yet' }
  }
  return other.callsWithSasl && !sasl.enabled
    ? { kind: 'sasl', text: 'that member logs in with SASL, which would be turned off' }
    : undefined
}
