/**
 * `main.js --hand-over` and `zk hand-over`: ask the leader of a running ensemble to hand over its
 * leadership.
 */
import { LoginWithheld, withheldLines } from '../../../lib/base/io/login-route.ts'
import { askHttp, commandUrl } from '../../../lib/base/io/query-member.ts'

export { DEFAULT_AUTH } from '../../../lib/base/io/query-member.ts'

export interface HandOverRequest {
  /**
   * AdminServers of the members, `host:port` or `https://host:port`. Those that do not
   * answer are skipped.
   */
  readonly admins: readonly string[]
  /** The voter that should lead, or undefined for any synchronised voter. */
  readonly to: string | undefined
  /** The scheme and credentials for AdminServer commands that change something. */
  readonly auth: string
  readonly print: (line: string) => void
}

const ANSWER_MS = 2000
/** The status with which a follower refuses, and also a leader that has no successor. */
const CONFLICT = 409
const CHANGE_MS = 15_000
/**
 * The pause between two polls for the new leader. A shorter pause would take CPU time from the
 * members while they change roles.
 */
const POLL_MS = 100

/** Runs the hand-over and returns the exit code, which is 0 once another member leads. */
export async function handOver(request: HandOverRequest): Promise<0 | 1> {
  const { admins, to, auth, print } = request
  const before = await leaderOf(admins)
  if (before === undefined) {
    const answers = await Promise.all(admins.map(admin => ask(admin, 'leader')))
    const isReached = answers.some(answer => answer !== undefined)
    const places = admins.join(', ')
    print(
      isReached ? `no member leads, according to ${places}` : `no AdminServer answers at ${places}`,
    )
    return 1
  }
  if (to !== undefined && Number(to) === before) {
    print(`member ${before} is the leader already`)
    return 0
  }
  const query = to === undefined ? '' : `?to=${encodeURIComponent(to)}`
  let problem: string | undefined
  const withheld: LoginWithheld[] = []
  for (const admin of admins) {
    const answer = await ask(admin, `hand_over${query}`, auth, error => withheld.push(error))
    if (answer?.status === 200) return awaitChange(admins, before, print)
    // Followers refuse the command, so keep going. The leader may come later in the list.
    if (answer === undefined || (answer.status === CONFLICT && !(await leads(admin)))) continue
    problem = String(answer.body['error'])
  }
  const isWithheld = problem === undefined && withheld.length > 0
  problem ??= isWithheld ? 'the request needs a login' : 'its AdminServer was not reached'
  print(`member ${before} is still the leader: ${problem}`)
  if (isWithheld) for (const line of withheldLines(withheld)) print(line)
  return 1
}

async function awaitChange(
  admins: readonly string[],
  before: number,
  print: (line: string) => void,
): Promise<0 | 1> {
  const startMs = performance.now()
  while (performance.now() - startMs < CHANGE_MS) {
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
    const now = await leaderOf(admins)
    if (now !== undefined && now !== before) {
      print(`member ${now} is the leader now, instead of ${before}`)
      return 0
    }
  }
  print(`member ${before} is still the leader: no successor took over in time. Its log says why`)
  return 1
}

async function leaderOf(admins: readonly string[]): Promise<number | undefined> {
  for (const admin of admins) {
    const id = (await ask(admin, 'leader'))?.body['leader_id']
    if (typeof id === 'number' && id >= 0) return id
  }
  return undefined
}

async function leads(admin: string): Promise<boolean> {
  return (await ask(admin, 'leader'))?.body['is_leader'] === true
}

interface Answer {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

async function ask(
  admin: string,
  command: string,
  auth?: string,
  onWithheld?: (error: LoginWithheld) => void,
): Promise<Answer | undefined> {
  try {
    const { status, text } = await askHttp(commandUrl(admin, command), ANSWER_MS, auth)
    return { status, body: JSON.parse(text) as Answer['body'] }
  } catch (error) {
    if (error instanceof LoginWithheld) onWithheld?.(error)
    return undefined
  }
}
