/** `zk rebalance`: finds the members and calls their AdminServers for `cli/rebalance.ts`. */
import { setTimeout as pause } from 'node:timers/promises'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { SHED_MS, shedCountOf } from '../../../lib/base/io/query-member.ts'
import {
  EXEMPT_SESSIONS_TEXT,
  type MemberClients,
  ROUND_PAUSE_MS,
  shedRequestBody,
} from '../../../lib/base/rebalance.ts'
import { type AdminAnswer, asNumber } from '../../../lib/wire/status/admin-answers.ts'
import { saysNotAuthorized, saysUnknownCommand } from '../../../lib/wire/status/apache-sentences.ts'
import { liveMemberOf } from '../../../lib/wire/status/live-member.ts'
import { delayFindingSummary, shouldHaveClients } from '../../../lib/wire/status/slow-members.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import { type RebalancePorts, rebalance } from '../../rebalance.ts'
import type { MemberStatus } from '../../status/status.ts'
import { adminGapText } from '../../status/status-findings.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth } from './admin-login.ts'
import { adminsOf, ensembleStatus, PATIENT_MS } from './members.ts'
import { askReport, findUnlistedObservers } from './unlisted-observers.ts'

/** Where the members' AdminServers are, by id. */
type Admins = ReadonlyMap<number, Placed>
type Placed = Pick<MemberStatus, 'id' | 'server' | 'admin' | 'missedAdmin'>

const OTHERS = 'name the other members with --members'
const SUPER_USER =
  "run it on that member's machine as the member's user or as root, which needs no login, or " +
  "set ZK_ADMIN_AUTH='digest super:password'. If the members have no super user, start them with " +
  '-Dzookeeper.DigestAuthenticationProvider.superDigest in JVMFLAGS'
const REACHABLE =
  'The AdminServer must be on and listen beyond 127.0.0.1: see admin.serverAddress, or in ' +
  'zkcluster-as-bitnami ZOO_ENABLE_ADMIN_SERVER and ZOO_ADMIN_SERVER_ADDRESS'
const UNREACHED_ADVICE = `see \`zk status\` and --admin-port, or ${OTHERS}. ${REACHABLE}`

export async function rebalanceClients(
  { words: [zooCfg], flags, values }: CommandArgs,
  world: ToolContext,
  adminPorts: readonly number[] | undefined,
): Promise<CommandResult> {
  const { settings, signal, terminal } = world
  const named = values.get('members')?.split(',')
  const chosen = named?.map(id => parseIntegerArgument('--members', id, 0))
  const admins = await findAdmins(world, zooCfg, adminPorts)
  const ids = [...new Set(chosen ?? admins.keys())].sort((a, b) => a - b)
  const unknown = ids.find(id => !admins.has(id))
  if (unknown !== undefined) {
    const advice = `the members are ${[...admins.keys()].join(', ')}`
    throw new CommandError(`--members: there is no member ${unknown}`, advice)
  }
  const adminOf = (id: number): AdminServer => {
    const member = admins.get(id)!
    if (member.admin !== undefined) return member.admin
    const { cause, admin, httpsFailure } = member.missedAdmin ?? {}
    const message =
      cause === 'silent' && httpsFailure === undefined
        ? `The AdminServer of member ${id} does not answer at ${admin}`
        : `The AdminServer of member ${id} was not found. ${adminGapText([member])}`
    throw new CommandError(escapeName(message.replace(/\.? ?$/, '')), UNREACHED_ADVICE)
  }
  const exemptsOwners = flags.has('exempt-ephemeral-owners')
  const ports: RebalancePorts = {
    count: () => Promise.all(ids.map(async id => countClients(id, adminOf(id), exemptsOwners))),
    shed: async ({ id, percentage }) => {
      signal.throwIfAborted()
      const json = shedRequestBody({ percentage, exemptsOwners })
      const request = { auth: adminAuth(settings), method: 'POST', json } as const
      const answer = await shedCountOf(adminOf(id).send('shed_connections', SHED_MS, request))
      if (typeof answer === 'number') return answer
      const message = `shed_connections fails on member ${id}: ${escapeName(answer)}`
      throw new CommandError(message, adviceFor(answer))
    },
    pause: () => pause(ROUND_PAUSE_MS, undefined, { signal }),
    confirm: flags.has('yes') ? async () => {} : world.confirm,
    print: world.wantsJson ? () => {} : text => terminal.print(text),
  }
  if (exemptsOwners) ports.print(EXEMPT_SESSIONS_TEXT)
  return await rebalance(ports, flags.has('dry-run'))
}

function adviceFor(refusal: string): string {
  if (saysNotAuthorized(refusal)) return SUPER_USER
  // The AdminServer of Apache ZooKeeper accepts POST requests only since 3.9.
  if (saysUnknownCommand(refusal) || /^status 40[45]/.test(refusal))
    return `its version lacks the command: upgrade it, or ${OTHERS}`
  return 'check that no other rebalancing runs, and try again'
}

async function findAdmins(
  { settings, terminal }: ToolContext,
  zooCfg: string | undefined,
  given: readonly number[] | undefined,
): Promise<Admins> {
  const { members, gap, split } = await ensembleStatus(
    { ...settings, adminMs: PATIENT_MS },
    zooCfg,
    given,
  )
  if (split !== undefined) throw new CommandError(escapeName(split))
  if (!members.some(({ isServing }) => isServing)) {
    throw new CommandError('No member serves', '`zk status` shows the reasons')
  }
  const admins = new Map<number, Placed>(
    members.flatMap(each => (each.id === undefined ? [] : [[each.id, each]])),
  )
  if (admins.size === 0) {
    if (gap === undefined) throw new CommandError('A standalone server has no other members')
    const advice = 'run zk on the machine or in the pod of a member'
    throw new CommandError(`The members were not found: ${escapeName(gap)}`, advice)
  }
  const observers = await findUnlistedObservers(
    adminsOf(members),
    members,
    settings,
    given,
    PATIENT_MS,
  )
  for (const { id, host, admin } of observers) {
    if (admin !== undefined) admins.set(id, { id, server: host, admin })
    else {
      const reason = `its AdminServer on ${escapeName(host)} does not answer`
      terminal.printError(`Observer ${id} is left out: ${reason}.`)
    }
  }
  return admins
}

/**
 * Returns the number of sessions with ephemeral znodes. Throws if the member doesn't report
 * that number, as Apache's don't. Such a member would ignore `--exempt-ephemeral-owners`, and disconnect those
 * sessions.
 */
function ephemeralOwners(id: number, monitor: AdminAnswer): number {
  const count = asNumber(monitor['load_ephemeral_owners'])
  if (count !== undefined) return count
  const message = `Member ${id} does not support --exempt-ephemeral-owners`
  throw new CommandError(message, OTHERS)
}

async function countClients(
  id: number,
  admin: AdminServer,
  exemptsOwners: boolean,
): Promise<MemberClients> {
  const report = await askReport(admin, PATIENT_MS)
  if (report === undefined || (report.id ?? id) !== id) {
    const message = `The AdminServer of member ${id} does not answer at ${escapeName(admin.address)}`
    throw new CommandError(message, UNREACHED_ADVICE)
  }
  const slow = report.troubles.slow?.find(finding => !shouldHaveClients(id, [finding]))
  if (slow !== undefined) {
    const message = `Member ${id} should not get more clients. ${delayFindingSummary(slow).slice(0, -1)}`
    throw new CommandError(message, 'repair that first, because clients choose members at random')
  }
  const known = { id, isVoter: report.isVoting, address: null, admin: null }
  const member = liveMemberOf(known, report, undefined, undefined)
  const { connections, isSynced } = member
  const problem = member.split ?? member.diskTrouble
  if (connections !== null && isSynced && problem === undefined) {
    return {
      id,
      connections: connections - (exemptsOwners ? ephemeralOwners(id, report.metrics) : 0),
    }
  }
  const message = `Member ${id} cannot take clients: ${escapeName(problem ?? 'it does not serve')}`
  throw new CommandError(message, `try again when it has recovered, or ${OTHERS}`)
}
