/** `npm run faults -- --leases`: plays scenes on zkcluster and on Apache, and judges them. */
import { join } from 'node:path'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { type ServerKind, startServer } from '../harness/server.ts'
import { needProgram, run } from '../peers/command.ts'
import { CLIENT_SCENES } from './client-scenes.ts'
import { compare } from './compare.ts'
import { commandOf, LIBRARIES } from './libraries.ts'
import { MEMBER_SCENES } from './member-scenes.ts'
import type { Outcome } from './outcome.ts'
import { play, SetUpError } from './play.ts'
import { checkHistories } from './porcupine.ts'
import type { Scene } from './scene.ts'
import { LEGEND, summaryOf, tableOf } from './table.ts'

const SCENES = [...MEMBER_SCENES, ...CLIENT_SCENES]
const KINDS: readonly ServerKind[] = ['ours', 'apache']

/** See the help in ../faults/main.ts. */
interface Options {
  readonly seed: number
  readonly only: string
  readonly peer: string
  readonly tries: number
  readonly jobs: number
  readonly sessions: boolean
  readonly code: string
}

/** Prints the results. Returns whether all scenes have passed. */
export async function checkLeases(options: Options): Promise<boolean> {
  const obstacle = checkNamespaceSupport()
  if (obstacle !== undefined) throw new Error(obstacle)
  const scenes = select('--only', options.only, SCENES, scene => scene.name)
  const kinds = select('--peer', options.peer, KINDS, kind => kind)
  await install()
  console.log(LEGEND)
  const failed: string[] = []
  const waiting = scenes.values()
  const work = async (): Promise<void> => {
    for (const scene of waiting) if (!(await passes(scene, kinds, options))) failed.push(scene.name)
  }
  await Promise.all(Array.from({ length: Math.max(1, options.jobs) }, work))
  if (failed.length > 0) console.log(`\nFailed: --seed ${options.seed} --only ${failed.join()}`)
  console.log(`${scenes.length - failed.length} passed, ${failed.length} failed`)
  return failed.length === 0
}

/** Before the first scene, so that no compiler runs during a measurement. */
async function install(): Promise<void> {
  await needProgram('ip', ['iproute2'])
  await needProgram('nft', ['nftables'])
  await checkHistories([])
  // Node.js fills this cache only at an orderly exit, and the scenes kill their processes.
  process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '../../../build/compiled')
  for (const library of LIBRARIES) {
    const [program = '', ...args] = await commandOf(library)
    await run(program, args)
  }
  await run(process.execPath, [join(import.meta.dirname, '../harness/namespace-proxy.ts')])
  const server = await startServer('ours')
  await server.terminate()
  await server.stop()
}

function select<T>(
  flag: string,
  list: string,
  all: readonly T[],
  nameOf: (each: T) => string,
): T[] {
  const known = all.map(nameOf)
  const names = list === '' ? known : list.split(',')
  const unknown = names.find(name => !known.includes(name))
  if (unknown !== undefined)
    throw new Error(`${flag} names ${unknown}; expected ${known.join(', ')}`)
  return all.filter(each => names.includes(nameOf(each)))
}

/**
 * A broken promise fails at once. A comparison depends on the clients' random waits, so it fails
 * only if the same measure is worse than Apache's in each play.
 */
async function passes(
  scene: Scene,
  kinds: readonly ServerKind[],
  options: Options,
): Promise<boolean> {
  /** Undefined until a play could be compared. */
  let alwaysWorse: readonly string[] | undefined
  for (let round = 1; ; round++) {
    const { outcomes, errors } = await playAll(scene, kinds, options)
    const [ours, apache] = KINDS.map(kind => outcomes.get(kind))
    const broken = [...(ours?.violations ?? []), ...lateOnApache(scene, apache)]
    const worse = ours && apache ? compare(scene.expects, ours, apache) : new Map<string, string>()
    if (errors.size === 0)
      alwaysWorse = (alwaysWorse ?? [...worse.keys()]).filter(what => worse.has(what))
    const isWell = broken.length === 0 && alwaysWorse?.length === 0
    const isStuck = errors.has('ours') && !(errors.get('ours') instanceof SetUpError)
    const hasFailed = broken.length > 0 || isStuck || (!isWell && round >= options.tries)
    const verdict = isWell ? 'ok' : hasFailed ? 'FAILED' : 'is played again'
    const lines = [
      `\n${scene.name}, seed ${options.seed}, play ${round}: ${verdict}`,
      ...[...outcomes].map(([kind, outcome]) => summaryOf(kind, outcome)),
      ...[...errors.values()].map(String),
      ...broken.map(line => `BROKEN ${line}`),
      ...[...worse].map(([what, figures]) => `WORSE ${what}: ${figures}`),
      ...(hasFailed || options.sessions ? tableOf(outcomes) : []),
    ]
    console.log(lines.join('\n  '))
    if (isWell || hasFailed) return isWell
  }
}

async function playAll(
  scene: Scene,
  kinds: readonly ServerKind[],
  { seed, code }: Options,
): Promise<{ outcomes: Map<ServerKind, Outcome>; errors: Map<ServerKind, unknown> }> {
  const results = await Promise.allSettled(kinds.map(kind => play(scene, kind, seed, code)))
  const outcomes = new Map<ServerKind, Outcome>()
  const errors = new Map<ServerKind, unknown>()
  for (const [i, result] of results.entries()) {
    if (result.status === 'fulfilled') outcomes.set(kinds[i]!, result.value)
    else errors.set(kinds[i]!, result.reason)
  }
  return { outcomes, errors }
}

/** While the members are in contact, our client keeps the promise with Apache too. */
function lateOnApache(scene: Scene, apache: Outcome | undefined): readonly string[] {
  if (apache === undefined || !CLIENT_SCENES.includes(scene)) return []
  return apache.rows
    .filter(({ library, lateMs }) => ['own', 'hold'].includes(library) && lateMs !== undefined)
    .map(({ name }) => `${name} was told late on Apache`)
}
