/**
 * The checks after every scene: acknowledged writes exist, all serving members show the same tree,
 * no last copy is lost, and the ensemble serves when it should.
 */
import type { Ensemble, Member } from '../ensemble/ensemble.ts'
import { picture, syncWith } from '../ensemble/state.ts'
import { listensOn } from '../harness/sockets.ts'
import { pause } from '../harness/wait.ts'
import { type AcknowledgedNode, type Batch, missingOnDisk } from './batches.ts'

/** A violation, and the members that it concerns. */
export interface Fault {
  readonly who: string
  readonly what: string
}

export interface Findings {
  readonly faults: readonly Fault[]
  /** A short text: which members serve and which do not. */
  readonly summary: string
  /** The batches that the ensemble must keep, and at least one serving member shows in full. */
  readonly served: readonly string[]
  readonly isOneTree: boolean
}

/**
 * The members that must serve. `all`: all that run. `quorum`: a quorum, and others may be refused.
 * `perhaps`: none has to, because the only copy may be on a disk that has not reported yet.
 */
export type Service = 'all' | 'quorum' | 'perhaps'

/** Time for election and synchronisation on two busy cores, after the last member was started. */
export const SERVICE_MS = 30_000
/** When no member has to serve, the check waits this long for one that does. */
const QUIET_MS = 15_000
/** A reachable member that does not serve after this time counts as refused. */
const STAY_OUT_MS = 5000

/** Returns the serving members, as soon as all serve or the others have had enough time. */
export async function settle(ensemble: Ensemble, service: Service): Promise<readonly Member[]> {
  const endMs = performance.now() + (service === 'perhaps' ? QUIET_MS : SERVICE_MS)
  let stayedOutMs = Number.POSITIVE_INFINITY
  for (;;) {
    const serving = await servingOf(ensemble)
    const nowMs = performance.now()
    const { running } = ensemble
    if (serving.length > 0 && service !== 'all' && running.every(isReachable)) {
      stayedOutMs = Math.min(stayedOutMs, nowMs + STAY_OUT_MS)
    }
    const isOver = nowMs > Math.min(endMs, stayedOutMs)
    if (isOver || serving.length === running.length) return serving
    await pause(100)
  }
}

export function isReachable({ server, ports }: Member): boolean {
  try {
    return listensOn(server.pid, ports.election)
  } catch {
    // The process ended in the meantime.
    return true
  }
}

export async function servingOf(ensemble: Ensemble): Promise<readonly Member[]> {
  const members = ensemble.running
  const seen = await Promise.all(members.map(async member => member.srvr()))
  return members.filter((_, i) => (seen[i]?.mode ?? 'read-only') !== 'read-only')
}

export async function judge(
  ensemble: Ensemble,
  batches: readonly Batch[],
  folders: readonly string[],
): Promise<Findings> {
  const faults: Fault[] = []
  const trees = new Map<number, readonly string[]>()
  for (const member of await servingOf(ensemble)) {
    try {
      await syncWith(member)
      trees.set(member.id, await picture(member, ensemble.isSameConfig))
    } catch (error) {
      // The member may have lost its role in the meantime. Then it no longer serves.
      if ((await member.srvr()) === undefined) continue
      faults.push({ who: `${member.id}`, what: String(error) })
    }
  }
  for (const batch of batches) faults.push(...faultsOf(batch, trees))
  const different = differences(trees)
  faults.push(...different)
  for (const batch of batches.filter(({ home }) => home !== 'elsewhere')) {
    const { length } = missingOnDisk(batch, folders)
    if (length > 0) faults.push({ who: 'no disk', what: `has ${length} writes of ${batch.name}` })
  }
  const served = batches
    .filter(({ home }) => home === 'ensemble')
    .filter(({ nodes }) =>
      [...trees.values()].some(tree => nodes.every(node => isShown(node, tree))),
    )
    .map(({ name }) => name)
  const summary = await summaryOf(ensemble)
  return { faults, summary, served, isOneTree: different.length === 0 }
}

type Trees = ReadonlyMap<number, readonly string[]>

function faultsOf({ name, nodes, home }: Batch, trees: Trees): readonly Fault[] {
  if (home === 'somewhere') return []
  const isRight = (tree: readonly string[]): boolean => {
    const shown = nodes.filter(node => isShown(node, tree)).length
    return shown === (home === 'ensemble' ? nodes.length : 0)
  }
  const who = [...trees].filter(([, tree]) => !isRight(tree)).map(([id]) => id)
  if (who.length === 0) return []
  const what =
    home === 'ensemble'
      ? `without writes of ${name}`
      : `with ${name}, which the ensemble does not have`
  return [{ who: who.join(', '), what }]
}

function isShown({ path, data, czxid }: AcknowledgedNode, tree: readonly string[]): boolean {
  const value = Buffer.from(data).toString('hex').slice(0, 64)
  const line = tree.find(text => text.startsWith(`${path} ${value} `))
  return line?.includes(`"czxid":"${czxid.toString(16)}"`) ?? false
}

function differences(trees: Trees): readonly Fault[] {
  const [first, ...others] = [...trees]
  if (first === undefined) return []
  const own = new Set(first[1])
  return others.flatMap(([other, lines]) => {
    const theirs = new Set(lines)
    const different = [
      ...lines.filter(line => !own.has(line)),
      ...first[1].filter(line => !theirs.has(line)),
    ]
    if (different.length === 0) return []
    const paths = [...new Set(different.map(line => line.split(' ', 1)[0]))]
    const what = `show different trees: ${paths.slice(0, 4).join(', ')}`
    return [{ who: `${first[0]} and ${other}`, what }]
  })
}

async function summaryOf(ensemble: Ensemble): Promise<string> {
  const words = ensemble.members.map(async member => {
    const { id, server } = member
    if (hasFailed(member)) return `${id} ended with ${server.exitCode}${says(member)}`
    if (!server.isRunning) return `${id} stopped`
    const mode = (await member.srvr())?.mode ?? 'read-only'
    return mode === 'read-only' ? `${id} out${says(member)}` : `${id} ${mode}`
  })
  return (await Promise.all(words)).join(', ')
}

/** Whether the process ended by itself. SIGTERM ends a JVM with 143. */
export function hasFailed({ server }: Member): boolean {
  return ![undefined, 0, 143].includes(server.exitCode)
}

/** The error that an administrator finds in the member's log. */
function says(member: Member): string {
  const line = member.logged(/^(?!.*"configuration").*("level":"(warn|error)"| (WARN|ERROR) )/)
  return line === undefined ? ' without a word' : ` (${line.slice(0, WORDS)})`
}

const WORDS = 400
