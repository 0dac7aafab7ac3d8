/** `npm run faults -- --leases`: plays scenes on zkcluster and on Apache, and judges them. */

import { join } from 'node:path'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { inJobs } from '../harness/run-cases.ts'
import type { ServerKind } from '../harness/server.ts'
import { fillStartUpCaches } from '../harness/start-up-caches.ts'
import { needProgram, run } from '../peers/command.ts'
import { CLIENT_SCENES } from './client-scenes.ts'
import { compare } from './compare.ts'
import { DEPARTURE_SCENES } from './departure-scenes.ts'
import { commandOf, LIBRARIES } from './libraries.ts'
import { judge, type Verdict } from './majority.ts'
import { MEMBER_SCENES } from './member-scenes.ts'
import type { Outcome } from './outcome.ts'
import { play, SetUpError } from './play.ts'
import { checkHistories } from './porcupine.ts'
import type { Scene } from './scene-definition.ts'
import { LEGEND, summaryOf, tableOf } from './table.ts'

const SCENES = [...MEMBER_SCENES, ...CLIENT_SCENES, ...DEPARTURE_SCENES]
const KINDS: readonly ServerKind[] = ['ours', 'apache']

/** See the help in ../faults/main.ts. */
interface Options {
  readonly seed: number
  readonly only: string
  readonly peer: string
  readonly plays: number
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
  const divided: string[] = []
  let voidPlays = 0
  await inJobs(scenes, options.jobs, async scene => {
    const own: readonly ServerKind[] = scene.previous === undefined ? kinds : ['ours']
    const { hasPassed, verdicts } = await playUntilSettled(scene, own, options)
    if (!hasPassed) failed.push(scene.name)
    else if (verdicts.includes('worse')) divided.push(scene.name)
    voidPlays += verdicts.filter(verdict => verdict === 'void').length
  })
  if (failed.length > 0) console.log(`\nFailed: --seed ${options.seed} --only ${failed.join()}`)
  if (divided.length > 0) console.log(`Worse in a minority of plays: ${divided.join()}`)
  const passed = `${scenes.length - failed.length} passed (${divided.length} not in every play)`
  console.log(`${passed}, ${failed.length} failed, ${voidPlays} void plays`)
  return failed.length === 0
}

/** Before the first scene, so that no compiler runs during a measurement. */
async function install(): Promise<void> {
  await needProgram('ip', ['iproute2'])
  await needProgram('nft', ['nftables'])
  await checkHistories([])
  await fillStartUpCaches(['ours'])
  // The scenes kill the clients too, so these need an orderly exit to fill the cache.
  for (const library of LIBRARIES) {
    const [program = '', ...args] = await commandOf(library)
    await run(program, args)
  }
  await run(process.execPath, [join(import.meta.dirname, '../harness/namespace-proxy.ts')])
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

async function playUntilSettled(
  scene: Scene,
  kinds: readonly ServerKind[],
  options: Options,
): Promise<{ hasPassed: boolean; verdicts: readonly Verdict[] }> {
  const isCompared = kinds.length > 1 && scene.expects !== 'told'
  const verdicts: Verdict[] = []
  for (;;) {
    const verdict = await playOnce(scene, kinds, options, verdicts.length + 1)
    verdicts.push(verdict)
    const hasPassed = !isCompared && verdict === 'ok' ? true : judge(verdicts, options.plays)
    if (hasPassed !== undefined) return { hasPassed, verdicts }
  }
}

async function playOnce(
  scene: Scene,
  kinds: readonly ServerKind[],
  options: Options,
  round: number,
): Promise<Verdict> {
  const { outcomes, errors } = await playAll(scene, kinds, options)
  const [ours, apache] = KINDS.map(kind => outcomes.get(kind))
  const broken = [...(ours?.violations ?? []), ...lateOnApache(scene, apache)]
  const worse = ours && apache ? [...compare(scene.expects, ours, apache, scene)] : []
  const isStuck = errors.has('ours') && !(errors.get('ours') instanceof SetUpError)
  let verdict: Verdict = worse.length > 0 ? 'worse' : 'ok'
  if (errors.size > 0) verdict = 'void'
  if (broken.length > 0 || isStuck) verdict = 'broken'
  const showsTable = options.sessions || verdict === 'broken' || (verdict === 'worse' && round > 1)
  const lines = [
    `\n${scene.name}, seed ${options.seed}, play ${round}: ${verdict}`,
    ...[...outcomes].map(([kind, outcome]) => summaryOf(kind, outcome)),
    ...[...errors.values()].map(String),
    ...broken.map(line => `BROKEN ${line}`),
    ...worse.map(([what, figures]) => `WORSE ${what}: ${figures}`),
    ...(showsTable ? tableOf(outcomes) : []),
  ]
  console.log(lines.join('\n  '))
  return verdict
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
