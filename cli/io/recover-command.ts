/** `zk recover`: shows what the disks hold, and tells the members which one is right. */
import { existsSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { askHttp, askJson } from '../../lib/base/io/ask.ts'
import { parseReport } from '../../lib/wire/disk-report.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { srvrMode } from '../../lib/wire/srvr.ts'
import type { Given, Result } from '../command.ts'
import {
  apacheObjection,
  clientsText,
  diskJson,
  disksText,
  isServing,
  lossesOf,
  type MemberDisk,
  meaningOf,
  noticesOf,
  splitOf,
  standingText,
  votersText,
} from '../disk/recovery-text.ts'
import { CommandError } from '../errors.ts'
import { integerOf } from '../given.ts'
import { adminAuth, adminsOf } from './member-commands.ts'
import { askSrvr, findEnsemble, tlsOf } from './members.ts'
import type { ToolWorld } from './tool.ts'

const ANSWER_MS = 3000
/** A recovery waits for the writes of the member's disk. */
const RECOVER_MS = 30_000
/** Time for an election and for the snapshots of the other voters. */
const SERVE_MS = 30_000
const POLL_MS = 200
const LOOK_AGAIN = 'run `zk recover` to see the present state'

/** The answer of one member to `/commands/disks`. */
interface Answer {
  readonly url: string
  readonly own: MemberDisk
  readonly heard: readonly MemberDisk[]
  readonly voters: readonly PeerId[]
  /** Members of version 0.2.0 have neither of these. */
  readonly token: string | undefined
  readonly whyNoRecovery: string | undefined
}

export async function recover(
  given: Given,
  world: ToolWorld,
  adminPorts: readonly number[] | undefined,
): Promise<Result> {
  const { flags, values } = given
  const text = values.get('member')
  const member = text === undefined ? undefined : integerOf('--member', text, 0)
  const named = values
    .get('voters')
    ?.split(',')
    .map(id => integerOf('--voters', id, 0))
  if (member === undefined && named !== undefined) {
    throw new CommandError('--voters needs --member', 'name the member whose data is right')
  }
  const [where] = given.words
  const admins = isList(where)
    ? where!.split(',')
    : await adminsOf(world.settings, where, adminPorts)
  const answers = await askAll(admins)
  const disks = disksOf(answers)
  const json = { disks: disks.map(diskJson), split: splitOf(disks) ?? null }
  const table = [...disksText(disks), '', ...noticesOf(disks)]
  if (member === undefined) return { text: [...table, adviceOf(disks)].join('\n'), json }
  const chosen = chosenOf(answers, member, named)
  await checkObjections(chosen, where, world)
  const losses = lossesOf(chosen.own, disks, chosen.voters)
  const voters = named ?? chosen.voters
  const reached = answers.map(({ own }) => own.member)
  const plan = [
    ...table,
    `The data of member ${member} becomes that of the ensemble.`,
    ...losses,
    ...votersText(voters, chosen.voters, reached),
    // Members of version 0.2.0 end no session.
    ...(chosen.token === undefined ? [] : clientsText(chosen.own, disks, chosen.voters, voters)),
  ]
  const planned = { ...json, member, voters, losses }
  if (flags.has('dry-run')) {
    return {
      text: [...plan, 'Nothing was changed.'].join('\n'),
      json: { ...planned, isDone: false },
    }
  }
  if (!world.wantsJson) world.terminal.print(plan.join('\n'))
  if (!flags.has('yes')) {
    await world.confirm(`Keep the data of member ${member}?`)
    if (meaningOf(member, disksOf(await askAll(admins))) !== meaningOf(member, disks)) {
      throw new CommandError(
        'Nothing was changed: the members are no longer as they were shown',
        LOOK_AGAIN,
      )
    }
    await checkObjections(chosen, where, world)
  }
  await order(chosen, named, world)
  if (world.wantsJson) world.terminal.printError(standingText(member))
  else world.terminal.print(standingText(member))
  const hasQuorum = await serves(chosen)
  const outcome = hasQuorum
    ? `Member ${member} serves with a quorum.`
    : `Member ${member} has no quorum yet. The decision stands: start its voters, or decide again.`
  return {
    text: outcome,
    json: { ...planned, isDone: true, isServing: hasQuorum },
    exitCode: hasQuorum ? 0 : 1,
  }
}

/** Whether the argument lists AdminServers, and is no zoo.cfg. */
function isList(where: string | undefined): boolean {
  return where !== undefined && /:\d+$/.test(where) && !existsSync(where)
}

async function askAll(admins: readonly string[]): Promise<readonly Answer[]> {
  const urls = admins.map(admin => (admin.includes('://') ? admin : `http://${admin}`))
  const answers = (await Promise.all(urls.map(ask))).filter(answer => answer !== undefined)
  if (answers.length > 0) return answers
  throw new CommandError(
    `no member of an ensemble shows its disk at ${admins.join(', ')}`,
    'name the AdminServers: zk recover host:port,host:port. Without one, a file `recover` in dataDir decides',
  )
}

/** Undefined for Apache's members, standalone members and those of version 0.1.0. */
async function ask(url: string): Promise<Answer | undefined> {
  const answer = (await askJson(`${url}/commands/disks`, ANSWER_MS)) ?? {}
  const listOf = (key: string): readonly unknown[] =>
    Array.isArray(answer[key]) ? answer[key] : []
  const [first, ...heard] = listOf('disks').flatMap((disk): MemberDisk[] => {
    const { member, report: text } = Object(disk) as Record<string, unknown>
    const report = parseReport(String(text))
    return report === undefined ? [] : [{ member: Number(member), state: 'not reached', report }]
  })
  if (first === undefined) return undefined
  const textOf = (key: string): string | undefined =>
    typeof answer[key] === 'string' ? answer[key] : undefined
  const setAside = listOf('set_aside').map(String)
  const own = { ...first, state: stateOf(answer), split: textOf('split'), setAside }
  return {
    url,
    own,
    heard,
    voters: listOf('voters').map(Number),
    token: textOf('token'),
    whyNoRecovery: textOf('why_no_recovery'),
  }
}

function stateOf(answer: Readonly<Record<string, unknown>>): MemberDisk['state'] {
  if (answer['is_serving'] === true) return answer['is_leader'] === true ? 'leads' : 'serves'
  if (answer['is_conflict'] === true) return 'waits for you'
  return answer['is_chosen'] === true ? 'chosen, no quorum' : 'no leader'
}

/** What a member says about its own disk is newer than what others have heard. */
function disksOf(answers: readonly Answer[]): readonly MemberDisk[] {
  const all = [...answers.flatMap(({ heard }) => heard), ...answers.map(({ own }) => own)]
  return [...new Map(all.map(disk => [disk.member, disk])).values()].sort(
    (a, b) => a.member - b.member,
  )
}

function adviceOf(disks: readonly MemberDisk[]): string {
  if (disks.every(isServing) && splitOf(disks) === undefined) {
    return 'These members serve one history. There is nothing to decide.'
  }
  return 'To see what it costs to keep the data of member N, add: --member N --dry-run'
}

function chosenOf(
  answers: readonly Answer[],
  member: PeerId,
  named: readonly PeerId[] | undefined,
): Answer {
  const chosen = answers.findLast(({ own }) => own.member === member)
  if (chosen === undefined) {
    throw new CommandError(
      `the AdminServer of member ${member} was not reached`,
      'start that member, and name its AdminServer: zk recover host:port --member N',
    )
  }
  if ((named ?? chosen.voters).includes(member)) return chosen
  const voters = [...(named ?? chosen.voters), member].sort((a, b) => a - b).join(',')
  throw new CommandError(`member ${member} must lead, so it needs a vote`, `add --voters ${voters}`)
}

/** A member that is cut off does not know that Apache's members serve, so `zk` asks them too. */
async function checkObjections(
  { own, voters, whyNoRecovery }: Answer,
  where: string | undefined,
  { settings }: ToolWorld,
): Promise<void> {
  const refusal = (why: string): CommandError => new CommandError(`Nothing was changed: ${why}`)
  if (whyNoRecovery !== undefined) throw refusal(whyNoRecovery)
  if (isServing(own) || isList(where)) return
  const { members } = await findEnsemble(settings, where)
  const found = members.map(async ({ id, place }) => {
    if (id === undefined || !voters.includes(id)) return []
    const { text } = await askSrvr(place, tlsOf(settings.options))
    const hasLeader = ['leader', 'follower'].includes(srvrMode(text) ?? '')
    return hasLeader && !text.includes('-zkcluster') ? [id] : []
  })
  const apache = (await Promise.all(found)).flat()
  if (apache.length * 2 > voters.length) throw refusal(apacheObjection(own.member, apache))
}

async function order(
  { url, token }: Answer,
  voters: readonly PeerId[] | undefined,
  { settings }: ToolWorld,
): Promise<void> {
  const query = new URLSearchParams()
  if (voters !== undefined) query.set('voters', voters.join(','))
  if (token !== undefined) query.set('token', token)
  const command = `${url}/commands/recover?${query.toString()}`
  const { status, text } = await askHttp(command, RECOVER_MS, adminAuth(settings))
  if (status === 200) return
  const { error } = JSON.parse(text) as { readonly error?: unknown }
  const isAuth = status === 401 || status === 403
  const hint = "run it on that member's machine, or set ZK_ADMIN_AUTH='digest super:password'"
  throw new CommandError(`the member refuses: ${String(error)}`, isAuth ? hint : undefined)
}

/** Throws if the member comes to serve another history than the chosen one. */
async function serves({ url }: Answer): Promise<boolean> {
  let identity: bigint | undefined
  for (
    const endMs = performance.now() + SERVE_MS;
    performance.now() < endMs;
    await pause(POLL_MS)
  ) {
    const own = (await ask(url))?.own
    if (own === undefined) continue
    identity ??= own.report.ensembleId
    if (!isServing(own)) continue
    if (own.report.ensembleId === identity) return true
    throw new CommandError(
      `member ${own.member} serves other data: a later decision or later writes have replaced this decision`,
      LOOK_AGAIN,
    )
  }
  return false
}
