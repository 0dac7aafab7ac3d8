/** The loads of `npm run bench -- overloads`. Each asks for more than one member can do. */
import { AddWatchMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { create, multi, times, value } from '../apps/requests.ts'
import type { Session } from '../apps/session.ts'
import type { Stage, Step } from '../apps/workload-context.ts'
import { addWatchFrame, existsFrame, type Frame, getFrame, setFrame } from '../load/frames.ts'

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

/** Creates the znodes, and returns a multiRead of all of them. */
async function thousandZnodes(stage: Stage): Promise<{ paths: string[]; read: Frame }> {
  const paths = times(1000, i => `${stage.root}/${i}`)
  await stage.write(paths.map(path => create(path, value(100))))
  const reads = paths.map(path => getFrame(path))
  return { paths, read: multi(reads, OpCode.multiRead) }
}

async function multiReads(stage: Stage): Promise<Running> {
  const { paths, read } = await thousandZnodes(stage)
  const large = `${stage.root}/large`
  await stage.write([create(large, value(600_000))])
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

async function smallWrite(stage: Stage): Promise<Step> {
  const write = setFrame(stage.root, value(100))
  const writer = await oneSession(stage)
  return () => writer.call(write)
}

async function readsBetweenWrites(stage: Stage): Promise<Running> {
  const { paths, read } = await thousandZnodes(stage)
  const write = setFrame(paths[0]!, value(100))
  const requests = [write, read, write, read, write, read, write]
  const sessions = await stage.sessions(200, TIMEOUT_MS)
  return {
    loops: sessions.map(each => () => Promise.all(requests.map(request => each.call(request)))),
    timed: await smallWrite(stage),
  }
}

async function events(stage: Stage): Promise<Running> {
  const path = `${stage.root}/state`
  await stage.write([create(path)])
  const watch = addWatchFrame(path, AddWatchMode.persistent)
  await Promise.all((await stage.sessions(1000)).map(session => session.call(watch)))
  const write = setFrame(path, value(100))
  const writers = await stage.sessions(10, TIMEOUT_MS)
  return {
    loops: writers.map(writer => () => writer.callMany(write, 100)),
    timed: await smallWrite(stage),
  }
}

/** The watchers have to merge several feeds, and their one-shot watches fire in between. */
async function mixedWatches(stage: Stage): Promise<Running> {
  const subtrees = times(2, i => `${stage.root}/subtree-${i}`)
  const services = times(100, i => `${stage.root}/service-${i}`)
  const end = `${stage.root}/end`
  await stage.write([...subtrees, ...services, end].map(path => create(path)))
  const watches = [
    ...subtrees.map(path => addWatchFrame(path, AddWatchMode.persistentRecursive)),
    ...services.map(path => addWatchFrame(path, AddWatchMode.persistent)),
  ]
  const watchers = await stage.sessions(1000)
  for (const watch of watches) await Promise.all(watchers.map(session => session.call(watch)))
  const readEnd = getFrame(end, true)
  const watchEnd = (session: Session): Promise<unknown> =>
    Promise.all([session.event(end), session.call(readEnd)])
  const paths = [...times(900, i => subtrees[i % 2]!), ...services, end]
  const burst = paths.map(path => setFrame(path, value(100)))
  const writer = await oneSession(stage)
  return {
    loops: [
      ...watchers.map(session => () => watchEnd(session)),
      () => Promise.all(burst.map(write => writer.call(write))),
    ],
    timed: await smallWrite(stage),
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
  {
    name: 'mixed',
    title: '200 clients pipeline writes with multiReads of 1,000 znodes between them',
    step: 'a small write',
    setUp: readsBetweenWrites,
  },
  {
    name: 'events',
    title: '10 clients each pipeline 100 writes to a znode with 1,000 persistent watchers',
    step: 'a small write',
    setUp: events,
  },
  {
    name: 'mixed-watches',
    title:
      'A client pipelines bursts of 1,000 writes to 1,000 watchers, each with 2 recursive, 100 persistent and a one-shot watch',
    step: 'a small write',
    setUp: mixedWatches,
  },
]
