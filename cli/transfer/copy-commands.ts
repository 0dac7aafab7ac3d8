/** Commands that copy subtrees: to and from files, and within and between ensembles. */
import type { ZkClient } from '../../client/client.ts'
import { checkDeletable, deleteUnchanged } from '../../client/subtree/delete.ts'
import {
  type ExportedZnode,
  printExport,
  toFullPath,
  toRelativePath,
  withPath,
} from '../../client/subtree/export-file.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { type ReadZnode, readZnodes } from '../../client/subtree/read.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { invalidPathReason, isWithin } from '../../lib/wire/paths.ts'
import { parseIntegerArgument } from '../argument-values.ts'
import type { Command, CommandArgs, CommandContext, CommandResult } from '../command.ts'
import { CommandError, errorWithOutcome } from '../errors.ts'
import { flagOption, valueOption } from '../options.ts'
import { atRate, RATE_OPTION, RATE_USAGE } from '../rate-option.ts'
import type { WritingJob } from '../request-size.ts'
import { resolvePath } from '../working-path.ts'
import { readExport, type ValueCheck } from './import-file.ts'
import { writeZnodes } from './transfer.ts'
import { type TransferPlan, type ZnodeSource, znodeExists } from './transfer-plan.ts'
import {
  breaksSequenceOrder,
  type CounterChange,
  counterChanges,
  DRY_RUN_REFUSAL,
  refuseBrokenOrder,
  verifySequenceOrder,
} from './undo-counters.ts'

/**
 * The default for the option `--counters`. After copying a znode, the command advances the znode's
 * counter for sequential children until it matches the source. It does so only if that takes at
 * most this many steps. Each step is one create and one delete, so this many steps take minutes.
 */
export const DEFAULT_COUNTER_STEPS_MAX = '10000000'

async function write(
  job: WritingJob,
  source: ZnodeSource,
  { flags, values }: CommandArgs,
): Promise<CommandResult> {
  const isDry = flags.has('dry-run')
  const stepsMax = parseIntegerArgument(
    '--counters',
    values.get('counters') ?? DEFAULT_COUNTER_STEPS_MAX,
    0,
  )
  let counters: readonly CounterChange[] = []
  const checkPlan = (plan: TransferPlan): void => {
    if (flags.has('restart-counters')) return
    counters = counterChanges(plan, job.zk.chroot, stepsMax)
    if (!isDry) refuseBrokenOrder(counters)
    else if (counters.some(breaksSequenceOrder)) job.note(DRY_RUN_REFUSAL)
  }
  const options = { overwrites: flags.has('overwrite'), isDry, stepsMax, checkPlan }
  const { created, changed, same } = await writeZnodes(job, source, options)
  if (!isDry) await verifySequenceOrder(job, counters, '(or accept that with --restart-counters)')
  const would = isDry ? 'would be ' : ''
  const lines = isDry
    ? [...created.map(path => `create ${path}`), ...changed.map(path => `change ${path}`)]
    : []
  const sum = `${created.length} ${would}created, ${changed.length} ${would}changed, ${same} as they are`
  return { text: [...lines.map(escapeName), sum].join('\n'), json: { created, changed, same } }
}

async function* readNoting(job: SubtreeJob, top: string): AsyncGenerator<readonly ExportedZnode[]> {
  let count = 0
  yield* readZnodes(job, top, () => count++)
  if (count > 0) job.note(`${count} ephemeral znodes are left out: they belong to sessions`)
}

async function exportSubtree(
  { words: [path = '', file] }: CommandArgs,
  world: CommandContext,
): Promise<CommandResult> {
  let count = 0
  async function* counted(): AsyncGenerator<readonly ExportedZnode[]> {
    for await (const batch of readNoting(world, path)) {
      count += batch.length
      yield batch
    }
  }
  await world.write(file, printExport(path, counted()))
  if (file === undefined) return { isPrinted: true }
  return { text: `${count} znodes are in ${escapeName(file)}`, json: { file, znodes: count } }
}

interface Place {
  /** The servers of another ensemble, or undefined for this one. */
  readonly servers: string | undefined
  readonly path: string
  /** True if the user gave only `host:port` addresses, without a path. */
  readonly isBare: boolean
}

/** Parses `/path` or `./path` for this ensemble, and `host:port,host:port/path` for another one. */
function placeOf(text: string, here: string | undefined): Place {
  const isHere = /^(\/|\.\.?(\/|$))/.test(text)
  const [, servers, rest] = /^([^/]*:\d+[^/]*)(\/.*)?$/s.exec(isHere ? '' : text) ?? []
  if (!isHere && servers === undefined) {
    throw new CommandError(
      `${escapeName(text)} is neither a full path nor host:port/path`,
      `expected /${escapeName(text)} or ./${escapeName(text)} for a znode of this ensemble`,
    )
  }
  const path = checked(isHere ? resolvePath(here ?? '/', text) : (rest ?? '/'))
  return { servers, path, isBare: !isHere && rest === undefined }
}

function checked(path: string): string {
  const fault = invalidPathReason(path)
  if (fault !== undefined) throw new CommandError(`${escapeName(path)}: ${fault}`)
  return path
}

/**
 * Refuses a copy that would put the source's children directly into `/`, because that is probably a
 * mistake. Users may expect `cp /app /` to put `app` inside `/`, as it does on Unix. But in `zk
 * cp`, the second path names the copy itself, so `/app/x` would be copied to `/x`.
 */
function refuseSpill(from: Place, to: Place, { flags }: CommandArgs, { zk }: CommandContext): void {
  if (to.path !== '/' || from.path === '/') return
  const isChroot = to.servers === undefined && zk.chroot !== ''
  if (!to.isBare && (isChroot || flags.has('overwrite') || flags.has('dry-run'))) return
  const servers = escapeName(to.servers ?? '')
  throw new CommandError(
    `The children of ${escapeName(from.path)} would be copied into /`,
    `name the copy itself: ${servers}${escapeName(from.path)}; to fill the root, use ${servers}/ with --overwrite`,
  )
}

function moved(
  batches: readonly (readonly ExportedZnode[])[],
  from: string,
  to: string,
): ZnodeSource {
  return function* () {
    for (const batch of batches) {
      yield batch.map(znode => withPath(znode, toFullPath(to, toRelativePath(znode.path, from))))
    }
  }
}

async function copy(given: CommandArgs, world: CommandContext): Promise<CommandResult> {
  const [first = '', second = ''] = given.words
  const from = placeOf(first, world.here)
  const to = placeOf(second, world.here)
  refuseSpill(from, to, given, world)
  const clientOf = async ({ servers }: Place): Promise<ZkClient> => {
    return servers === undefined ? world.zk : await world.open(servers)
  }
  const source = await clientOf(from)
  const target = await clientOf(to)
  const inside = toFullPath(to.path, from.path.slice(from.path.lastIndexOf('/')))
  const isRenamed = from.path !== '/' && to.path.split('/').at(-1) !== from.path.split('/').at(-1)
  if (isRenamed && to.path !== '/' && (await znodeExists(target, to.path))) {
    const [name, within] = [to.path, inside].map(escapeName)
    world.note(
      `${name} exists, and becomes the copy itself, with the data, ACL and children of ${escapeName(from.path)}. To copy into it, name ${escapeName(to.servers ?? '')}${within}`,
    )
  }
  const batches: (readonly ExportedZnode[])[] = []
  for await (const batch of readNoting({ ...world, zk: source }, from.path)) batches.push(batch)
  return await write({ ...world, zk: target }, moved(batches, from.path, to.path), given)
}

/**
 * Moves a subtree within one ensemble. A destination on other servers isn't allowed, because those
 * servers could belong to the same ensemble. Source and destination could then be the same znodes,
 * and deleting the source would delete the only copy.
 */
async function move(given: CommandArgs, world: CommandContext): Promise<CommandResult> {
  const { zk } = world
  const [from = '', to = ''] = given.words.map(word => {
    if (!/^[^/]*:\d+(\/|,|$)/.test(word)) return checked(resolvePath(world.here, word))
    throw new CommandError('mv works within one ensemble', 'use cp, and then rm')
  })
  const refuse = (reason: string, advice: string): never => {
    throw new CommandError(`${escapeName(reason)}; nothing was moved`, advice)
  }
  if (isWithin(to, from) || isWithin(from, to)) {
    refuse(`One of ${from} and ${to} contains the other`, 'name the new path of the znode itself')
  }
  if (!given.flags.has('overwrite') && (await znodeExists(zk, to))) {
    refuse(`${to} exists`, 'name the new path of the znode itself; --overwrite merges the subtrees')
  }
  const skip = (path: string): never => refuse(`You may not read all of ${path}`, 'log in first')
  const onEphemeral = (path: string): never => {
    return refuse(`${path} is ephemeral, and belongs to a live session`, 'stop its client first')
  }
  const batches: (readonly ReadZnode[])[] = []
  for await (const batch of readZnodes({ ...world, skip }, from, onEphemeral)) batches.push(batch)
  const znodes = batches.flat()
  await checkDeletable(zk, znodes)
  const result = await write({ ...world, skip }, moved(batches, from, to), given).catch(
    (error: unknown) => {
      throw errorWithOutcome(
        error,
        `${escapeName(from)} is unchanged`,
        'add --overwrite if a part is written',
      )
    },
  )
  const json = { from, to, moved: znodes.length }
  if (given.flags.has('dry-run')) {
    return { text: `${result.text}\n${znodes.length} would be moved`, json }
  }
  await checkQuotasMoved(zk, znodes, from, to)
  await deleteOriginals(world, znodes, to)
  return { text: `${znodes.length} moved`, json }
}

/** Rejects if the copy lacks a quota, which would be lost together with the original. */
async function checkQuotasMoved(
  zk: ZkClient,
  znodes: readonly ReadZnode[],
  from: string,
  to: string,
): Promise<void> {
  for (const { path, quota } of znodes) {
    if (quota === undefined) continue
    const copied = await zk.getQuota(toFullPath(to, toRelativePath(path, from)))
    if (JSON.stringify(copied?.limits) === JSON.stringify(quota)) continue
    throw new CommandError(
      `The copy in ${escapeName(to)} lacks the quota of ${escapeName(path)}, so ${escapeName(from)} was kept`,
      'to move it without that quota, remove the quota with delquota, and repeat the command with --overwrite',
    )
  }
}

async function deleteOriginals(
  job: SubtreeJob,
  znodes: readonly ReadZnode[],
  to: string,
): Promise<void> {
  await deleteUnchanged(
    job,
    znodes,
    deleted =>
      `the copy is in ${escapeName(to)}, and ${deleted} of ${znodes.length} originals are deleted`,
    'repeat the command with --overwrite to move the rest',
  )
  for (const { path, quota } of znodes) if (quota !== undefined) await job.zk.deleteQuota(path)
}

/** Each size is checked only once, although an import reads its file several times. */
function valueChecker({ zk, checkSize, checkMemory }: WritingJob): ValueCheck {
  let acceptedBytes = 0
  return async (path, bytes) => {
    checkMemory?.()
    if (bytes <= acceptedBytes) return
    await checkSize(zk, { path, bytes, isLowerBound: true })
    acceptedBytes = bytes
  }
}

const USAGE = `[--dry-run] [--overwrite] [--counters steps] [--restart-counters] ${RATE_USAGE}`
const OPTIONS = {
  'dry-run': flagOption('lists what would change, without changing anything'),
  overwrite: flagOption('overwrites existing znodes that have different data or a different ACL'),
  counters: valueOption(
    'steps',
    'the most that a sequence counter may be advanced; default: 10 million',
  ),
  'restart-counters': flagOption(
    'continues if a counter exceeds --counters, even though that can reorder a queue',
  ),
  ...RATE_OPTION,
} as const

export const COPY_COMMANDS: Readonly<Record<string, Command>> = {
  export: {
    usage: 'path [file]',
    does: 'exports a subtree as JSON, with data, ACLs, sequence counters and quotas',
    words: [1, 2],
    pathAt: 0,
    run: exportSubtree,
  },
  import: {
    usage: `${USAGE} file [path]`,
    does: 'imports a file from `export`, zk-shell or ZooNavigator, to its original path or a new one',
    options: OPTIONS,
    words: [1, 2],
    pathAt: 1,
    run: async (given, world) => {
      const [file = '', path] = given.words
      const to = path === undefined ? undefined : checked(path)
      const job = atRate(world, given)
      const text = await world.openText(file)
      const checkValue = valueChecker(world)
      return await write(job, () => readExport(text, to, checkValue), given)
    },
  },
  cp: {
    usage: `${USAGE} from to`,
    does: 'copies a subtree; for a path in another ensemble, write host:port/path',
    options: OPTIONS,
    words: [2, 2],
    run: (given, world) => copy(given, atRate(world, given)),
  },
  mv: {
    usage: `${USAGE} from to`,
    does: 'copies a subtree within this ensemble, and then deletes the original',
    options: OPTIONS,
    words: [2, 2],
    run: (given, world) => move(given, atRate(world, given)),
  },
}
