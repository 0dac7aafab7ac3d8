/**
 * `zk recover`: shows what is on each member's disk, and tells the ensemble which member's data to
 * keep.
 */
import { existsSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { parseDiskReport } from '../../../lib/wire/disk-report.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { type DisksAnswer, readDisks } from '../../../lib/wire/status/admin-answers.ts'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import {
  apacheRefusal,
  awaitingQuorumText,
  consequencesFingerprint,
  describeDataLosses,
  describeDisks,
  describeEffectOnClients,
  describeVoterChange,
  diskJson,
  isServing,
  newerBackupWarning,
  noQuorumText,
  type ReportedDisk,
  recoveryNotices,
} from '../../disk/recovery-text.ts'
import {
  describeSplit,
  noDiskAdvice,
  type ReachedMembers,
  type ServerWithoutReport,
  type StepsAfterRecovery,
  stepsAfterRecovery,
  suggestVoters,
} from '../../disk/split-check.ts'
import { CommandError } from '../../errors.ts'
import { adminGapText } from '../../status/status-findings.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth } from './admin-login.ts'
import type { MemberAddress } from './member-address.ts'
import { adminsOf, findEnsemble, type MemberWithAdmin, namedAdmins, withAdmins } from './members.ts'
import { askWord, tlsOptionsOf } from './probes.ts'

const ANSWER_MS = 3000
/** The timeout for a recovery, which waits for the member's disk writes. */
const RECOVER_MS = 30_000
/**
 * How long to wait until the members serve. Before they do, they must elect a leader, which then
 * sends a snapshot to each other voter.
 */
const SERVE_MS = 30_000
/**
 * How long to wait for a leader to step down. After losing its followers, a leader keeps serving
 * until syncLimit has passed, which is usually after 10 s.
 */
const STEP_DOWN_MS = 15_000
const POLL_MS = 200
const RERUN_ADVICE = 'run `zk recover` to see the present state'

/** The answer of one member to `/commands/disks`. */
interface Answer {
  readonly admin: AdminServer
  readonly own: ReportedDisk
  readonly heard: readonly ReportedDisk[]
  readonly voters: readonly PeerId[]
  /**
   * Identifies the member's current state. The member refuses a recovery if the token has changed
   * since it was read.
   */
  readonly token: string | undefined
  readonly recoveryRefusal: string | undefined
}

/** The state of all members as `zk` sees it at one moment. */
interface View extends ReachedMembers {
  readonly answers: readonly Answer[]
}

export async function runRecover(
  given: CommandArgs,
  world: ToolContext,
  adminPorts: readonly number[] | undefined,
): Promise<CommandResult> {
  const { flags } = given
  const { member, named } = choiceOf(given)
  const [where] = given.words
  const ensemble = isList(where) ? undefined : await findEnsemble(world.settings, where)
  const list = ensemble ? [] : (await namedAdmins(where!, world.settings)).admins
  const readView = async (): Promise<View> => {
    const members = ensemble && (await withAdmins(ensemble, world.settings, adminPorts))
    return await viewOf(members ? adminsOf(members) : list, members, world)
  }
  const view = await readView()
  const { answers, disks, servers } = view
  const split = describeSplit(view)
  const exitCode = split === undefined ? 0 : 1
  const json = { disks: disks.map(diskJson), split: split ?? null }
  const table = [describeDisks(disks), '', split ?? [], recoveryNotices(disks)].flat()
  const listed = ensemble?.members.flatMap(({ id }) => id ?? []) ?? []
  if (member === undefined) {
    return { text: [...table, ...adviceOf(view, listed)].join('\n'), json, exitCode }
  }
  const chosen = chosenOf(view, member, named)
  checkRecoveryAllowed(chosen, servers)
  const voters = named ?? chosen.voters
  const losses = describeDataLosses(chosen.own, disks, [...chosen.voters, ...voters, ...listed])
  const reached = [
    ...answers.map(({ own }) => own.member),
    ...servers.flatMap(({ id }) => id ?? []),
  ]
  const plan = [
    ...table,
    `The data of member ${member} becomes that of the ensemble.`,
    ...losses,
    ...newerBackupWarning(chosen.own),
    ...describeVoterChange(voters, chosen.voters, reached, disks),
    ...describeEffectOnClients(chosen.own, disks, chosen.voters, voters),
  ]
  const planned = { ...json, member, voters, losses }
  if (flags.has('dry-run')) {
    checkListed(voters, listed, view)
    return {
      text: [...plan, 'Nothing was changed.'].join('\n'),
      json: { ...planned, isDone: false },
      exitCode,
    }
  }
  if (!world.wantsJson) world.terminal.print(plan.join('\n'))
  if (!flags.has('yes')) {
    await world.demandConsent(`Keep the data of member ${member}?`)
    const now = await readView()
    if (consequencesFingerprint(member, now.disks) !== consequencesFingerprint(member, disks)) {
      throw new CommandError(
        'Nothing was changed: the members are no longer as they were shown',
        RERUN_ADVICE,
      )
    }
    checkRecoveryAllowed(chosen, now.servers)
  }
  await order(chosen, named, world)
  if (world.wantsJson) world.terminal.printError(awaitingQuorumText(member))
  else world.terminal.print(awaitingQuorumText(member))
  const hasQuorum = await serves(chosen)
  const outcome = hasQuorum
    ? `Member ${member} serves with a quorum.`
    : noQuorumText(member, (await readView().catch(() => view)).disks)
  const left = hasQuorum ? await awaitLosers(chosen.own, view, readView) : undefined
  const isSplit = left?.isSplit === true
  return {
    text: [outcome, left?.text ?? []].flat().join('\n'),
    json: { ...planned, isDone: true, isServing: hasQuorum, remainder: left ?? null },
    exitCode: hasQuorum && !isSplit ? 0 : 1,
  }
}

/** Parses the values of --member and --voters. */
function choiceOf({ values }: CommandArgs): {
  member: number | undefined
  named: number[] | undefined
} {
  const text = values.get('member')
  const member = text === undefined ? undefined : parseIntegerArgument('--member', text, 0)
  const named = values
    .get('voters')
    ?.split(',')
    .map(id => parseIntegerArgument('--voters', id, 0))
  if (member === undefined && named !== undefined) {
    throw new CommandError('--voters needs --member', 'name the member whose data is right')
  }
  return { member, named }
}

async function awaitLosers(
  chosen: ReportedDisk,
  before: View,
  readView: () => Promise<View>,
): Promise<StepsAfterRecovery | undefined> {
  const endMs = performance.now() + STEP_DOWN_MS
  for (;;) {
    const left = stepsAfterRecovery(chosen, before, await readView())
    if (left === undefined || performance.now() >= endMs) return left
    await pause(POLL_MS)
  }
}

/** Whether the argument is a list of AdminServers rather than a zoo.cfg. */
function isList(where: string | undefined): boolean {
  return where !== undefined && /:\d+$/.test(where) && !existsSync(where)
}

/**
 * Asks all members for the state of their disks. `members` is undefined if only the addresses of
 * the AdminServers are known.
 */
async function viewOf(
  admins: readonly AdminServer[],
  members: readonly MemberWithAdmin[] | undefined,
  world: ToolContext,
): Promise<View> {
  const [reported, running] = await Promise.all([
    Promise.all(admins.map(ask)),
    Promise.all(members?.map(member => askClientPort(member, world)) ?? admins.map(askMode)),
  ])
  const answers = reported.filter(answer => answer !== undefined)
  const servers = running
    .filter(server => server !== undefined)
    .filter(
      ({ id, address }) =>
        !answers.some(({ own, admin }) => own.member === id || admin.address === address),
    )
  if (answers.length > 0) return { answers, disks: disksOf(answers), servers }
  const addresses = admins.map(({ address }) => address).join(', ')
  const places = admins.length === 0 ? '' : ` at ${addresses} within ${ANSWER_MS / 1000} s`
  const gap = adminGapText(members ?? []).replace(/\.$/, '')
  throw new CommandError(
    `no member of an ensemble shows its disk${places}${gap && `. ${gap}`}`,
    'try again if the members are still starting, or name the AdminServers: zk recover host:port,host:port, or localhost:8080 beside a member. Without one, a file `recover` in dataDir decides',
  )
}

async function askClientPort(
  { id, place }: MemberAddress,
  { settings }: ToolContext,
): Promise<ServerWithoutReport | undefined> {
  const { text } = await askWord(place, 'srvr', tlsOptionsOf(settings.options))
  return text === '' ? undefined : serverOf(id, printHostPort(place), srvrMode(text), text)
}

async function askMode(admin: AdminServer): Promise<ServerWithoutReport | undefined> {
  const { server_stats: stats, version } = (await admin.ask('srvr', ANSWER_MS)) ?? {}
  const { server_state: mode } = Object(stats) as Record<string, unknown>
  return typeof mode === 'string'
    ? serverOf(undefined, admin.address, mode, String(version))
    : undefined
}

function serverOf(
  id: PeerId | undefined,
  address: string,
  mode: string | undefined,
  version: string,
): ServerWithoutReport {
  return { id, address, mode, isApache: mode !== undefined && !version.includes('-zkcluster') }
}

/**
 * Sends the AdminServer command `disks` to one member. Returns undefined if the answer has no disk
 * report, as with Apache members and standalone servers.
 */
async function ask(admin: AdminServer): Promise<Answer | undefined> {
  const answer = readDisks((await admin.ask('disks', ANSWER_MS)) ?? {})
  const [first, ...heard] = answer.disks.flatMap(({ member, report: text }): ReportedDisk[] => {
    const report = parseDiskReport(text)
    return report === undefined ? [] : [{ member, state: 'not reached', report }]
  })
  if (first === undefined) return undefined
  const { split, setAside, isTreeWrong, voters, token, recoveryRefusal } = answer
  const own = { ...first, state: stateOf(answer), split, setAside, isTreeWrong }
  return { admin, own, heard, voters, token, recoveryRefusal }
}

function stateOf({
  isServing,
  isLeader,
  isConflict,
  isChosen,
}: DisksAnswer): ReportedDisk['state'] {
  if (isServing) return isLeader ? 'leads' : 'serves'
  if (isConflict) return 'waits for you'
  return isChosen ? 'chosen, no quorum' : 'no leader'
}

/**
 * Merges the disk reports from all answers. An answer also contains the reports that the member
 * last received from other members. A member's own report is newer than those, so it takes
 * precedence.
 */
function disksOf(answers: readonly Answer[]): readonly ReportedDisk[] {
  const all = [...answers.flatMap(({ heard }) => heard), ...answers.map(({ own }) => own)]
  return [...new Map(all.map(disk => [disk.member, disk])).values()].sort(
    (a, b) => a.member - b.member,
  )
}

/**
 * Returns advice on the next step. The advice names any members that didn't report the state of
 * their disk, because they may be waiting for a recovery.
 */
function adviceOf(view: View, listed: readonly PeerId[]): readonly string[] {
  const { answers, disks } = view
  const unseen = [...new Set([...listed, ...answers.flatMap(({ voters }) => voters)])].filter(
    id => !answers.some(({ own }) => own.member === id),
  )
  const caveat = `No AdminServer shows the disk of member ${unseen.join(', ')}. If their ports differ, name them with --admin-port.`
  const caveats = unseen.length === 0 ? [] : [caveat]
  if (!disks.every(isServing) || describeSplit(view) !== undefined) {
    return [
      ...caveats,
      'To see what it costs to keep the data of member N, add: --member N --dry-run',
    ]
  }
  return [`These members serve one history. ${caveats[0] ?? 'There is nothing to decide.'}`]
}

function chosenOf(
  { answers, disks, servers }: View,
  member: PeerId,
  named: readonly PeerId[] | undefined,
): Answer {
  const chosen = answers.findLast(({ own }) => own.member === member)
  if (chosen === undefined) {
    throw new CommandError(
      `no AdminServer shows the disk of member ${member}`,
      noDiskAdvice(member, servers),
    )
  }
  if ((named ?? chosen.voters).includes(member)) return chosen
  const voters = suggestVoters(chosen.own, disks, named ?? chosen.voters).join(',')
  throw new CommandError(`member ${member} must lead, so it needs a vote`, `add --voters ${voters}`)
}

/**
 * Throws if a voter id belongs to no known member. Only a dry run needs this check. In a real run,
 * the chosen member checks the ids against its own `server.N` lines.
 */
function checkListed(
  voters: readonly PeerId[],
  listed: readonly PeerId[],
  { answers, disks }: View,
): void {
  if (listed.length === 0) return
  const known = [
    ...listed,
    ...answers.flatMap(each => each.voters),
    ...disks.map(each => each.member),
  ]
  const unknown = voters.find(id => !known.includes(id))
  if (unknown === undefined) return
  throw new CommandError(
    `--voters names ${unknown}, which has no server line`,
    `the members are ${listed.join(', ')}`,
  )
}

/**
 * Throws if the recovery isn't allowed. One reason is that a quorum of Apache ZooKeeper members is
 * still serving. `zk` checks that itself, because the member whose data was chosen may be unable to
 * reach the Apache members.
 */
function checkRecoveryAllowed(
  { own, voters, recoveryRefusal }: Answer,
  servers: readonly ServerWithoutReport[],
): void {
  const refusal = (reason: string): CommandError =>
    new CommandError(`Nothing was changed: ${reason}`)
  if (recoveryRefusal !== undefined) throw refusal(recoveryRefusal)
  if (isServing(own)) return
  const apache = servers
    .filter(({ isApache, mode }) => isApache && (mode === 'leader' || mode === 'follower'))
    .flatMap(({ id }) => (id !== undefined && voters.includes(id) ? [id] : []))
  if (apache.length * 2 > voters.length) throw refusal(apacheRefusal(own.member, apache))
}

async function order(
  { admin, token }: Answer,
  voters: readonly PeerId[] | undefined,
  { settings }: ToolContext,
): Promise<void> {
  const query = new URLSearchParams()
  if (voters !== undefined) query.set('voters', voters.join(','))
  if (token !== undefined) query.set('token', token)
  const request = { auth: adminAuth(settings), method: 'POST' } as const
  const { status, text } = await admin.send(`recover?${query.toString()}`, RECOVER_MS, request)
  if (status === 200) return
  const { error } = JSON.parse(text) as { readonly error?: unknown }
  const isAuth = status === 401 || status === 403
  const hint =
    "run it on that member's machine as the member's user or as root, or set ZK_ADMIN_AUTH='digest super:password'"
  throw new CommandError(`the member refuses: ${String(error)}`, isAuth ? hint : undefined)
}

/**
 * Waits until the member serves, and returns false if it doesn't in time. Throws if it serves a
 * different history than the chosen one.
 */
async function serves({ admin }: Answer): Promise<boolean> {
  let identity: bigint | undefined
  for (
    const endMs = performance.now() + SERVE_MS;
    performance.now() < endMs;
    await pause(POLL_MS)
  ) {
    const own = (await ask(admin))?.own
    if (own === undefined) continue
    identity ??= own.report.ensembleId
    if (!isServing(own)) continue
    if (own.report.ensembleId === identity) return true
    throw new CommandError(
      `member ${own.member} serves other data: a later decision or later writes have replaced this decision`,
      RERUN_ADVICE,
    )
  }
  return false
}
