/** `zk rebalance`: finds the members and calls their AdminServers for `cli/rebalance.ts`. */
import { setTimeout as pause } from 'node:timers/promises'
import { parseAddresses } from '../../../client/addresses.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { askAdminServer, askToShedClients } from '../../../lib/base/io/query-member.ts'
import {
  EXEMPT_SESSIONS_TEXT,
  type MemberClients,
  ROUND_PAUSE_MS,
  shedRequestBody,
} from '../../../lib/base/rebalance.ts'
import {
  type AdminAnswer,
  asNumber,
  type ConnectedObserver,
  readObservers,
  readZabState,
} from '../../../lib/wire/admin-answers.ts'
import { saysNotAuthorized, saysUnknownCommand } from '../../../lib/wire/apache-sentences.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { liveMemberOf } from '../../../lib/wire/live-member.ts'
import { delayFindingSummary, shouldHaveClients } from '../../../lib/wire/slow-members.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import { type RebalancePorts, rebalance } from '../../rebalance.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth } from './member-commands.ts'
import { adminPortsOf, ensembleStatus, portForMember } from './members.ts'

/** `host:port` of the AdminServer, by the id of its member. */
type Admins = ReadonlyMap<number, string>

/** How long to wait for an answer. The member with the most clients may be slow. */
const ANSWER_MS = 5000
const OTHERS = 'name the other members with --members'
const SUPER_USER =
  "set ZK_ADMIN_AUTH='digest super:password'. If the members have no super user, start them with " +
  '-Dzookeeper.DigestAuthenticationProvider.superDigest in JVMFLAGS'
const REACHABLE =
  'The AdminServer must be on and listen beyond 127.0.0.1: see admin.serverAddress, or in ' +
  'zkcluster-as-bitnami ZOO_ENABLE_ADMIN_SERVER and ZOO_ADMIN_SERVER_ADDRESS'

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
  const exemptsOwners = flags.has('exempt-ephemeral-owners')
  const ports: RebalancePorts = {
    count: () => Promise.all(ids.map(id => countClients(id, admins.get(id)!, exemptsOwners))),
    shed: async ({ id, percentage }) => {
      signal.throwIfAborted()
      const body = shedRequestBody({ percentage, exemptsOwners })
      const answer = await askToShedClients(admins.get(id)!, adminAuth(settings), body)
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
  const { members, gap, split } = await ensembleStatus(settings, zooCfg, given)
  const ports = adminPortsOf(members, given, zooCfg)
  if (split !== undefined) throw new CommandError(escapeName(split))
  if (!members.some(({ isServing }) => isServing)) {
    throw new CommandError('No member serves', '`zk status` shows the reasons')
  }
  const admins = new Map<number, string>()
  for (const [i, { id, server }] of members.entries()) {
    if (id === undefined) continue
    const { host } = parseAddresses(server).servers[0]!
    const expected = printHostPort({ host, port: portForMember(ports, i) })
    admins.set(id, (await findAdmin(id, host, ports)) ?? expected)
  }
  if (admins.size === 0) {
    if (gap === undefined) throw new CommandError('A standalone server has no other members')
    const advice = 'run zk on the machine or in the pod of a member'
    throw new CommandError(`The members were not found: ${escapeName(gap)}`, advice)
  }
  for (const { id, host } of await connectedObservers(admins)) {
    if (admins.has(id)) continue
    const admin = await findAdmin(id, host, ports)
    if (admin !== undefined) admins.set(id, admin)
    else {
      const reason = `it is an archiver, or its AdminServer on ${escapeName(host)} does not answer`
      terminal.printError(`Observer ${id} is left out: ${reason}.`)
    }
  }
  return admins
}

/**
 * Finds a member's AdminServer by trying each of the `ports`. We can't pick the port by the
 * member's position in the list of members. That position isn't reliable, because different members
 * may list different observers.
 */
async function findAdmin(
  id: number,
  host: string,
  ports: readonly number[],
): Promise<string | undefined> {
  const admins = [...new Set(ports)].map(port => printHostPort({ host, port }))
  const answers = await Promise.all(admins.map(admin => askAdminServer(admin, 'zabstate')))
  return admins.find((_, i) => readZabState(answers[i] ?? {}).id === id)
}

/**
 * Finds the observers that are connected. Observers don't need a `server.N` line in the
 * configuration, and by default the operator's observers have none.
 */
async function connectedObservers(admins: Admins): Promise<readonly ConnectedObserver[]> {
  const answers = await Promise.all(
    [...admins.values()].map(admin => askAdminServer(admin, 'observers', ANSWER_MS)),
  )
  return answers.flatMap(answer => readObservers(answer ?? {}))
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
  admin: string,
  exemptsOwners: boolean,
): Promise<MemberClients> {
  const [monitor, zabState] = await Promise.all(
    ['monitor', 'zabstate'].map(command => askAdminServer(admin, command, ANSWER_MS)),
  )
  const state = readZabState(zabState ?? {})
  // Check the id too, because on a machine with several members, the AdminServer at this port may
  // belong to another one.
  if (monitor === undefined || zabState === undefined || (state.id ?? id) !== id) {
    const message = `The AdminServer of member ${id} does not answer at ${escapeName(admin)}`
    throw new CommandError(
      message,
      `see \`zk status\` and --admin-port, or ${OTHERS}. ${REACHABLE}`,
    )
  }
  const slow = state.slow.find(finding => !shouldHaveClients(id, [finding]))
  if (slow !== undefined) {
    const message = `Member ${id} should not get more clients. ${delayFindingSummary(slow).slice(0, -1)}`
    throw new CommandError(message, 'repair that first, because clients choose members at random')
  }
  const known = { id, isVoter: state.isVoting, address: null, admin }
  const member = liveMemberOf(known, { monitor, zabState }, undefined, undefined)
  const { connections, isSynced } = member
  const problem = member.split ?? member.diskTrouble
  if (connections !== null && isSynced && problem === undefined) {
    return { id, connections: connections - (exemptsOwners ? ephemeralOwners(id, monitor) : 0) }
  }
  const message = `Member ${id} cannot take clients: ${escapeName(problem ?? 'it does not serve')}`
  throw new CommandError(message, `try again when it has recovered, or ${OTHERS}`)
}
