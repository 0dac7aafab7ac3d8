/** Brings an earlier state of a subtree back into the live ensemble. */

import { deleteUnchanged } from '../client/subtree/delete.ts'
import type { Job } from '../client/subtree/job.ts'
import { pathsOf, readSubtree } from '../client/subtree/paths.ts'
import { isCopied } from '../client/subtree/read.ts'
import { mapMany, unlessGone } from '../client/subtree/requests.ts'
import { shownName } from '../lib/base/shown.ts'
import { parentOf } from '../lib/wire/paths.ts'
import type { Result, World } from './command.ts'
import { writeZnodes } from './transfer.ts'
import { planOf, type Source, type State } from './transfer-plan.ts'

export interface UndoOptions {
  /** Znodes that have other data or another ACL now get the earlier ones. */
  readonly overwrites: boolean
  /** Znodes that did not exist then are deleted. */
  readonly prunes: boolean
  readonly isDry: boolean
  readonly stepsMax: number
  /** Shows the plan before the question. */
  readonly show: (text: string) => void
}

/** Of each kind, unless it is a dry run. */
const LISTED_MAX = 20

/** `past`: the subtree then. `moment` describes it to the user. */
export async function undo(
  world: Job & Pick<World, 'confirm'>,
  top: string,
  past: Source,
  moment: string,
  { overwrites, prunes, isDry, stepsMax, show }: UndoOptions,
): Promise<Result> {
  const { states, parents } = await planOf(world, past)
  const having = (...wanted: readonly State[]): string[] =>
    [...states].flatMap(([path, state]) => (wanted.includes(state) ? [path] : []))
  const different = having('otherData', 'otherAcl', 'otherBoth')
  const newer = states.get(top) === 'missing' ? [] : await newerZnodes(world, top, states)
  const plan = {
    created: [...parents, ...having('missing', 'unfinished')],
    changed: overwrites ? different : [],
    deleted: prunes ? newer.map(({ path }) => path) : [],
    keptChanged: overwrites ? [] : different,
    keptNewer: prunes ? [] : newer.map(({ path }) => path),
  }
  const list = (verb: string, paths: readonly string[], why: string = ''): string[] => {
    const shown = isDry ? paths : paths.slice(0, LISTED_MAX)
    const more = paths.length > shown.length ? [`${verb} ${paths.length - shown.length} more`] : []
    return [...shown.map(path => `${verb} ${shownName(path)}`), ...more].map(line => line + why)
  }
  show(
    [
      `${shownName(top)} as it was at ${moment}`,
      ...list('create', plan.created),
      ...list('change', plan.changed),
      ...list('delete', plan.deleted),
      ...list('keep', plan.keptChanged, '  (changed since: --overwrite changes it back)'),
      ...list('keep', plan.keptNewer, '  (created since: --prune deletes it)'),
    ].join('\n'),
  )
  const [created, changed, deleted] = [
    plan.created.length,
    plan.changed.length,
    plan.deleted.length,
  ]
  const kept = plan.keptChanged.length + plan.keptNewer.length
  const would = isDry ? 'would be ' : ''
  const text = `${created} ${would}created, ${changed} ${would}changed, ${deleted} ${would}deleted, ${kept} later changes kept`
  if (isDry) return { text, json: plan }
  if (created + changed + deleted > 0) {
    await world.confirm(`Create ${created}, change ${changed} and delete ${deleted} znodes?`)
  }
  // The user has not agreed to overwrite znodes that have changed since the plan was shown.
  const left = new Set([...plan.keptChanged, ...(overwrites ? having('same') : [])])
  const source: Source = async function* () {
    for await (const batch of past()) yield batch.filter(({ path }) => !left.has(path))
  }
  await writeZnodes(world, source, { overwrites, isDry: false, stepsMax })
  if (prunes) await prune(world, newer)
  return { text, json: plan }
}

interface Newer {
  readonly path: string
  readonly version: number
}

/** Parents first. Ephemeral znodes belong to live sessions, so they and their parents stay. */
async function newerZnodes(
  job: Job,
  top: string,
  past: ReadonlyMap<string, State>,
): Promise<readonly Newer[]> {
  const live = pathsOf(await readSubtree(job, top))
  const paths = live.filter(path => !past.has(path) && isCopied(path, top))
  const stats = await mapMany(paths, path => unlessGone(job.zk.exists(path)))
  const inUse = new Set<string>()
  for (const [i, path] of paths.entries()) {
    if ((stats[i]?.ephemeralOwner ?? 0n) === 0n) continue
    for (let each = path; each !== ''; each = parentOf(each)) inUse.add(each)
  }
  return paths.flatMap((path, i) => {
    const version = stats[i]?.version
    return version === undefined || inUse.has(path) ? [] : [{ path, version }]
  })
}

/** The versions protect what other clients have written since the plan was shown. */
async function prune(job: Job, znodes: readonly Newer[]): Promise<void> {
  await deleteUnchanged(
    job,
    znodes,
    deleted =>
      `the earlier znodes are back, and ${deleted} of ${znodes.length} newer ones are deleted`,
    'repeat the command to continue',
  )
}
