/** The loads of `npm run bench -- overloads`. Each asks for more than one member can do. */
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { create, multi, times, value } from '../apps/requests.ts'
import type { Session } from '../apps/session.ts'
import type { Stage, Step } from '../apps/stage.ts'
import { existsFrame, getFrame, setFrame } from '../load/frames.ts'

/** Short enough that a client which is left waiting loses its session within a run. */
export const TIMEOUT_MS = 6000
const LOOPING_CLIENTS = 700

export interface Running {
  /** Each of these steps is repeated without a pause. */
  readonly loops: readonly Step[]
  /** The step whose time is reported. It is repeated too. */
  readonly timed: Step
}

export interface Overload {
  readonly name: string
  readonly title: string
  /** What `Running.timed` does. */
  readonly step: string
  readonly setUp: (stage: Stage) => Promise<Running>
}

async function readLoops(stage: Stage): Promise<Step[]> {
  await stage.write([create(`${stage.root}/small`, value(100))])
  const read = getFrame(`${stage.root}/small`)
  const sessions = await stage.sessions(LOOPING_CLIENTS, TIMEOUT_MS)
  return sessions.map(session => () => session.call(read))
}

async function oneSession(stage: Stage): Promise<Session> {
  return (await stage.sessions(1, TIMEOUT_MS))[0]!
}

async function multiReads(stage: Stage): Promise<Running> {
  const paths = times(1000, i => `${stage.root}/${i}`)
  const large = `${stage.root}/large`
  await stage.write([...paths.map(path => create(path, value(100))), create(large, value(600_000))])
  const read = multi(
    paths.map(path => getFrame(path)),
    OpCode.multiRead,
  )
  const sessions = await stage.sessions(200, TIMEOUT_MS)
  const shared = await oneSession(stage)
  const requests = [setFrame(paths[0]!, value(100)), getFrame(large), existsFrame(large)]
  return {
    loops: sessions.flatMap(session => times(4, () => () => session.call(read))),
    timed: () => Promise.all(requests.map(request => shared.call(request))),
  }
}

async function caches(stage: Stage): Promise<Running> {
  const loops = await readLoops(stage)
  const read = getFrame(`${stage.root}/small`)
  const sessions = await stage.sessions(250, TIMEOUT_MS)
  const one = await oneSession(stage)
  return {
    loops: [...loops, ...sessions.map(session => () => session.callMany(read, 5000))],
    timed: () => one.callMany(read, 100),
  }
}

async function largeWrite(stage: Stage): Promise<Running> {
  const loops = await readLoops(stage)
  await stage.write([create(`${stage.root}/large`)])
  const write = setFrame(`${stage.root}/large`, value(900_000))
  const writer = await oneSession(stage)
  return { loops, timed: () => writer.call(write) }
}

async function watchers(stage: Stage): Promise<Running> {
  const path = `${stage.root}/state`
  await stage.write([create(path, value(100))])
  const read = getFrame(path, true)
  const sessions = await stage.sessions(10_000)
  await Promise.all(sessions.map(session => session.call(read)))
  const readAgain = (session: Session): Promise<unknown> =>
    session.event(path).then(() => session.call(read))
  const write = setFrame(path, value(100))
  return {
    loops: [],
    timed: () => Promise.all([...sessions.map(readAgain), stage.writer(0).call(write)]),
  }
}

export const OVERLOADS: readonly Overload[] = [
  {
    name: 'multi-reads',
    title: '200 clients keep four multiReads of 1,000 znodes in flight',
    step: 'a write, a read of 600 kB and a small read, pipelined',
    setUp: multiReads,
  },
  {
    name: 'caches',
    title: '700 clients read in a loop, and 250 more each pipeline 5,000 reads',
    step: '100 pipelined reads',
    setUp: caches,
  },
  {
    name: 'large-write',
    title: '700 clients read in a loop',
    step: 'a write of 900 kB',
    setUp: largeWrite,
  },
  {
    name: 'watchers',
    title: '10,000 sessions watch one znode, and read it again when it changes',
    step: 'a change, until all have read it',
    setUp: watchers,
  },
]
