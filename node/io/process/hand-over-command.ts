/**
 * `main.js --hand-over` and `zk hand-over`: ask the leader of a running ensemble to hand over its
 * leadership.
 */
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { LoginWithheld } from '../../../lib/base/io/login-route.ts'
import { reasonLines } from '../../../lib/verdicts/ok-to-stop/text.ts'
import { obstaclesToLeading } from '../../../lib/verdicts/ok-to-stop/verdict.ts'
import { type AdminAnswer, asText, readDisks } from '../../../lib/wire/status/admin-answers.ts'
import {
  identifyAll,
  mixedEnsemblesText,
  type NamedAdmin,
} from '../../../lib/wire/status/admin-identity.ts'
import { EXAMINATION_MS, readSelfChecks } from '../../../lib/wire/status/self-check.ts'

export interface HandOverRequest {
  /** AdminServers of the members. Those that don't say who they are are skipped. */
  readonly admins: readonly AdminServer[]
  /** Other AdminServers of the ensemble that is meant. They are only compared with `admins`. */
  readonly witnesses?: readonly AdminServer[]
  /** The voter that should lead, or undefined for any synchronised voter. */
  readonly to: string | undefined
  /** The scheme and credentials for AdminServer commands that change something. */
  readonly auth: string
  readonly print: (line: string) => void
}

const ANSWER_MS = 2000
const CHANGE_MS = 15_000
/**
 * The pause between two polls for the new leader. A shorter pause would take CPU time from the
 * members while they change roles.
 */
const POLL_MS = 100

/** Runs the hand-over and returns the exit code, which is 0 once the successor leads. */
export async function handOver(request: HandOverRequest): Promise<0 | 1> {
  const { admins: named, witnesses = [], to, auth, print } = request
  const all = await identifyAll([...named, ...witnesses])
  const objection = mixedEnsemblesText(all) ?? (await otherDataText(all.map(({ admin }) => admin)))
  if (objection !== undefined) {
    print(`nothing was changed, because ${objection}`)
    return 1
  }
  const members = all.filter(({ admin }) => named.includes(admin))
  const admins = members.map(({ admin }) => admin)
  const before = await leaderOf(admins)
  if (before === undefined) {
    const answers = await Promise.all(named.map(admin => admin.ask('leader')))
    const isReached = answers.some(answer => answer?.['command'] === 'leader')
    const places = named.map(({ address }) => address).join(', ')
    print(
      isReached ? `no member leads, according to ${places}` : `no AdminServer answers at ${places}`,
    )
    return 1
  }
  if (to !== undefined && Number(to) === before) {
    print(`member ${before} is the leader already`)
    return 0
  }
  const command = `hand_over${to === undefined ? '' : `?to=${encodeURIComponent(to)}`}`
  let problem = 'its AdminServer was not reached'
  // Only the leader needs the login.
  const leader = members.find(({ id }) => id === before)
  const obstacles = leader && to !== undefined ? await obstacleLines(leader, Number(to)) : []
  if (obstacles.length > 0) {
    print(`nothing was changed, because member ${to} is not fit to lead`)
    for (const line of obstacles) print(escapeName(line))
    return 1
  }
  try {
    const answer = await leader?.admin.send(command, ANSWER_MS, { auth, method: 'POST' })
    const error = answer && asText((JSON.parse(answer.text) as AdminAnswer)['error'])
    if (answer?.status === 200 && !error) return await awaitChange(admins, before, request)
    // Only Apache answers a command that it doesn't know with 200.
    const hint = answer?.status === 200 ? ". A leader that runs Apache can't hand over" : ''
    if (answer) problem = `${error ?? `HTTP status ${answer.status}`}${hint}`
  } catch (error) {
    if (error instanceof LoginWithheld) problem = `the request needs a login\n${error.message}`
  }
  print(`member ${before} is still the leader: ${problem}`)
  return 1
}

/** The leader has the self-checks of all voters. */
async function obstacleLines(
  { admin, membership }: NamedAdmin,
  to: number,
): Promise<readonly string[]> {
  const checks = readSelfChecks(await admin.ask('ok_to_stop', EXAMINATION_MS))
  const members = checks.map(check => ({ id: check.id, check }))
  return reasonLines(obstaclesToLeading({ membership, members }, to))
}

/** Ensembles on different machines often have the same ids and ports, but not the same data. */
async function otherDataText(admins: readonly AdminServer[]): Promise<string | undefined> {
  const addresses = new Map<string, string>()
  for (const admin of admins) {
    const { isServing, disks } = readDisks((await admin.ask('disks')) ?? {})
    const { ensembleId = '' } = disks[0] ?? {}
    if (isServing && Number(ensembleId) !== 0) addresses.set(ensembleId, admin.address)
  }
  if (addresses.size < 2) return undefined
  return `${[...addresses.values()].join(' and ')} belong to different ensembles`
}

async function awaitChange(
  admins: readonly AdminServer[],
  before: number,
  { to, print }: HandOverRequest,
): Promise<0 | 1> {
  const startMs = performance.now()
  while (performance.now() - startMs < CHANGE_MS) {
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
    const now = await leaderOf(admins)
    if (now !== undefined && now !== before) {
      const isOther = to !== undefined && Number(to) !== now
      const miss = isOther ? `member ${to} did not take over: ` : ''
      print(`${miss}member ${now} is the leader now, instead of ${before}`)
      return isOther ? 1 : 0
    }
  }
  print(`member ${before} has accepted the request, but no successor was seen in time`)
  return 1
}

async function leaderOf(admins: readonly AdminServer[]): Promise<number | undefined> {
  for (const admin of admins) {
    const id = (await admin.ask('leader'))?.['leader_id']
    if (typeof id === 'number' && id >= 0) return id
  }
  return undefined
}
