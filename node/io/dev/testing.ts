/**
 * The exports of `zkcluster/testing`, which start servers inside the process of a test. These
 * servers run the same code as in production, and listen on real ports.
 */

import { LineLog } from '../../../lib/base/line-log.ts'
import { freePorts } from './free-ports.ts'
import { InProcessMember } from './in-process.ts'

export interface TestOptions {
  /** Keeps the data in a temporary folder instead of memory. */
  readonly disk?: boolean | undefined
  /** Additional keys for zoo.cfg. You can also set `jute.maxbuffer` here. */
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined
  /** Receives each line of the servers' log. */
  readonly log?: ((line: string) => void) | undefined
}

export interface TestEnsembleOptions extends TestOptions {
  /** The number of voters. Default: 3. */
  readonly voters?: number | undefined
  /** The number of observers. Default: 0. */
  readonly observers?: number | undefined
}

/** A server or an ensemble. `await using` stops it at the end of the block. */
export interface TestServer extends AsyncDisposable {
  /** The connect string to pass to `connect`, such as `127.0.0.1:11001`. */
  readonly connectString: string
  /** Closes the connections of all clients, without ending their sessions. */
  disconnectClients(): void
  /** Expires a session immediately, for example `expireSession(zk.session.id)`. */
  expireSession(id: bigint): void
  /** Stops everything and removes the data. */
  stop(): Promise<void>
}

export interface TestMember {
  readonly id: number
  /** The connect string for this member alone. */
  readonly connectString: string
  readonly isRunning: boolean
  readonly isLeader: boolean
  /** Stops the member. Its data stays, and it can be started again. */
  stop(): Promise<void>
  /** Starts the member again, and resolves when it serves clients. That requires a quorum. */
  start(): Promise<void>
}

export interface TestEnsemble extends TestServer {
  readonly members: readonly TestMember[]
}

/**
 * The default zoo.cfg keys of test servers. Ticks are short, so that tests can use session timeouts
 * of 200 ms.
 */
const SETTINGS = {
  tickTime: 100,
  initLimit: 100,
  syncLimit: 50,
  maxSessionTimeout: 60_000,
  maxClientCnxns: 0,
  extendedTypesEnabled: true,
  reconfigEnabled: true,
  'admin.enableServer': false,
  '4lw.commands.whitelist': '*',
  // Skip fsync, because test data doesn't have to survive a power loss.
  forceSync: 'no',
  preAllocSize: 64,
  clientPortAddress: '127.0.0.1',
}

const POLL_MS = 2
const SERVE_MS = 30_000
/**
 * When an ensemble is stopped, the leader stops last. This is how long we wait for it to notice
 * that the other members are gone.
 */
const QUORUM_LOSS_MS = 100

/** Starts a standalone server on a free port. */
export async function startServer(options: TestOptions = {}): Promise<TestServer> {
  const [port = 0] = await freePorts(1)
  return await start([new InProcessMember(planOf(1, port, [], options))])
}

/** Starts an ensemble on free ports. Resolves when all members serve clients. */
export async function startEnsemble(options: TestEnsembleOptions = {}): Promise<TestEnsemble> {
  const voters = countOf('voters', options.voters ?? 3, 1)
  const observers = countOf('observers', options.observers ?? 0, 0)
  const ids = Array.from({ length: voters + observers }, (_, i) => i + 1)
  const ports = await freePorts(3 * ids.length)
  const portsOf = (id: number): readonly number[] => ports.slice(3 * id - 3, 3 * id)
  const lines = ids.map(id => {
    const [client, quorum, election] = portsOf(id)
    const role = id > voters ? 'observer' : 'participant'
    return `server.${id}=127.0.0.1:${quorum}:${election}:${role};127.0.0.1:${client}`
  })
  lines.push('standaloneEnabled=false')
  return await start(
    ids.map(id => {
      return new InProcessMember(planOf(id, portsOf(id)[0] ?? 0, lines, options))
    }),
  )
}

/** Checks a number of members, and throws RangeError if it is invalid. */
function countOf(name: string, count: number, min: number): number {
  if (Number.isInteger(count) && count >= min) return count
  throw new RangeError(`${name} is ${count}; expected whole numbers from ${min}`)
}

function planOf(id: number, port: number, lines: readonly string[], options: TestOptions) {
  const { disk: isOnDisk = false, log: write = () => {}, config } = options
  const { 'jute.maxbuffer': maxBuffer, ...keys } = config ?? {}
  const systemProperties = new Map(
    maxBuffer === undefined ? [] : [['jute.maxbuffer', String(maxBuffer)]],
  )
  const settings = Object.entries({ ...SETTINGS, ...keys }).map(pair => pair.join('='))
  const level = options.log === undefined ? 'error' : 'info'
  const log = new LineLog({
    level,
    isTerminal: true,
    write,
    wallMs: () => Date.now(),
    facts: { myid: id },
  })
  return { id, port, lines: [...settings, ...lines], systemProperties, isOnDisk, log }
}

async function start(members: readonly InProcessMember[]): Promise<TestEnsemble> {
  const stop = async (): Promise<void> => {
    // Stop the leader last, because otherwise it would wait for another member to take over the
    // leadership.
    const leader = members.find(({ isLeader }) => isLeader)
    await Promise.all(members.map(async member => member === leader || member.stop()))
    await until(() => leader?.isServing !== true, QUORUM_LOSS_MS)
    await leader?.stop()
    for (const member of members) member.remove()
  }
  try {
    await Promise.all(members.map(async member => member.start()))
    await untilServing(members)
  } catch (error) {
    await stop()
    throw error
  }
  return {
    connectString: members.map(addressOf).join(),
    members: members.map(viewOf),
    disconnectClients: () => {
      for (const member of members) member.disconnectClients()
    },
    expireSession: id => members.find(({ isLeader }) => isLeader)?.expireSession(id),
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

function addressOf({ port }: InProcessMember): string {
  return `127.0.0.1:${port}`
}

function viewOf(member: InProcessMember): TestMember {
  return {
    id: member.id,
    connectString: addressOf(member),
    get isRunning() {
      return member.isRunning
    },
    get isLeader() {
      return member.isLeader
    },
    stop: async () => member.stop(),
    start: async () => {
      await member.start()
      await untilServing([member])
    },
  }
}

async function untilServing(members: readonly InProcessMember[]): Promise<void> {
  if (await until(() => members.every(({ isServing }) => isServing), SERVE_MS)) return
  const ids = members.filter(({ isServing }) => !isServing).map(({ id }) => id)
  throw new Error(`members ${ids.join()} do not serve after ${SERVE_MS / 1000} seconds`)
}

/** Waits for a condition. Returns false if it isn't met within `limitMs`. */
async function until(isTrue: () => boolean, limitMs: number): Promise<boolean> {
  const endMs = performance.now() + limitMs
  while (!isTrue()) {
    if (performance.now() > endMs) return false
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
  }
  return true
}
