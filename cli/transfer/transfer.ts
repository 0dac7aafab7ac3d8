/**
 * Writes copied znodes to their destination. It writes their data first. Then it sets the quotas
 * and the counters that number sequential children, and finally the ACLs.
 */
import { op, withoutResult } from '../../client/multi.ts'
import type { QuotaLimits } from '../../client/quota.ts'
import { hasErrorCode, ignoreErrorCode, type Signal } from '../../client/retry.ts'
import type { ExportedZnode } from '../../client/subtree/export-file.ts'
import { atLeastAfter, type SubtreeJob } from '../../client/subtree/job.ts'
import {
  BATCH_COUNT,
  type Batch,
  batchesOf,
  ignoreDeletedZnode,
  mapAll,
  mapConcurrently,
} from '../../client/subtree/requests.ts'
import { raiseSequenceCounters } from '../../client/subtree/sequence.ts'
import { OrderedWrites } from '../../client/subtree/window.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { CommandError, commandError, EXIT_STOPPED, errorWithOutcome } from '../errors.ts'
import { refuseNestedQuota } from '../quotas.ts'
import type { WritingJob } from '../request-size.ts'
import { checkAclIds, checkAcls, isLoggedIn, permsAtRisk, temporaryAcl } from './transfer-acls.ts'
import {
  parentOrRoot,
  planTransfer,
  type TransferPlan,
  type ZnodeCopyState,
  type ZnodeSource,
  znodeExists,
} from './transfer-plan.ts'

export interface WrittenZnodes {
  readonly created: readonly string[]
  readonly changed: readonly string[]
  /** Number of znodes that already had the wanted state. */
  readonly same: number
}

export interface WriteOptions {
  /**
   * Whether to overwrite existing znodes whose data or ACL differs. If this is false and there are
   * such znodes, nothing is written at all.
   */
  readonly overwrites: boolean
  /** If true, nothing is written, and the result says what would be done. */
  readonly isDry: boolean
  /**
   * Each znode has a counter that numbers its sequential children. The copy raises the
   * destination's counter to match the source's, but by at most this amount. A counter that is
   * further behind is left unchanged.
   */
  readonly stepsMax: number
  /** Gets the plan before the first write, and may throw to refuse it. */
  readonly checkPlan?: (plan: TransferPlan) => void
}

/**
 * Writes the znodes of `source`, and leaves all other znodes of the subtree as they are. If a call
 * is interrupted, calling the function again continues the work.
 */
export async function writeZnodes(
  job: WritingJob,
  source: ZnodeSource,
  options: WriteOptions,
): Promise<WrittenZnodes> {
  const plan = await planTransfer(job, source)
  const having = (...states: readonly ZnodeCopyState[]): string[] => plan.states.having(...states)
  const [ephemeral] = having('ephemeral')
  if (ephemeral !== undefined) {
    throw new CommandError(
      `${escapeName(ephemeral)} is there as an ephemeral znode, which belongs to a live session`,
      'nothing was changed; stop its client, or choose another path',
    )
  }
  const different = having('otherData', 'otherAcl', 'otherBoth')
  const [otherData, otherAcl] = [having('otherData', 'otherBoth'), having('otherAcl', 'otherBoth')]
  const [first] = different
  if (first !== undefined && !options.overwrites && !options.isDry) {
    const others = different.length === 1 ? '' : `, and ${different.length - 1} more`
    const replaced = [
      ...(otherData.length === 0 ? [] : [`the data of ${someOf(otherData)}`]),
      ...(otherAcl.length === 0 ? [] : [`the ACL of ${someOf(otherAcl)}`]),
    ]
    throw new CommandError(
      `${escapeName(first)} is there with other data or another ACL${others}`,
      `nothing was changed; --overwrite replaces ${replaced.join(', and ')}; --dry-run lists the changes`,
    )
  }
  options.checkPlan?.(plan)
  await checkWritable(job, plan, source, options)
  if (otherAcl.length > 0) {
    const verb = options.isDry ? 'would be' : 'is'
    job.note(
      `The ACL of ${someOf(otherAcl)} ${verb} replaced by the source's, which may admit other clients`,
    )
  }
  const missing = having('missing')
  const changed = different.concat(having('unfinished'))
  const total = missing.length + changed.length
  if (!options.isDry) await new Transfer(job, plan, options, total).run(source)
  return { created: plan.parents.concat(missing), changed, same: plan.states.size - total }
}

/**
 * Rejects with CommandError if a znode is too large, or if an ACL is invalid or locks the user out.
 * Call this before the first write, so that a copy doesn't stop halfway. A dry run only warns.
 */
export async function checkWritable(
  job: WritingJob,
  plan: TransferPlan,
  source: ZnodeSource,
  { overwrites, isDry }: Pick<WriteOptions, 'overwrites' | 'isDry'>,
): Promise<void> {
  const { create, setData } = plan.largest
  const write = overwrites && (setData?.bytes ?? 0) > (create?.bytes ?? 0) ? setData : create
  try {
    if (write !== undefined) await job.checkSize(job.zk, write)
    const { missing, differing } = plan.aclIds
    await checkAclIds(job.zk, overwrites ? missing.concat(differing) : missing)
    await checkAcls(job, plan, source, overwrites)
  } catch (error) {
    const { message, exitCode } = commandError(error)
    const isRefusal =
      error instanceof CommandError || hasErrorCode(error, 'invalidAcl', 'notReadOnly')
    if (!isDry || !isRefusal || exitCode === EXIT_STOPPED) throw error
    job.note(`A real run would change nothing: ${message}.`)
  }
}

function someOf([first = '', ...others]: readonly string[]): string {
  return `${escapeName(first)}${others.length === 0 ? '' : ` and ${others.length} more`}`
}

/**
 * Writes the znodes in `plan` while other clients may be writing too. If another client creates a
 * znode before we do, its znode is left as it is. Returns the paths of those znodes.
 */
export async function writeBesideClients(
  job: SubtreeJob,
  plan: TransferPlan,
  source: ZnodeSource,
  options: WriteOptions,
): Promise<ReadonlySet<string>> {
  const changes = options.overwrites ? (['otherData', 'otherAcl', 'otherBoth'] as const) : []
  const total = plan.states.having('missing', 'unfinished', ...changes).length
  const taken = new Set<string>()
  await new Transfer(job, plan, options, total, taken).run(source)
  return taken
}

/** Whether the name may be that of a sequential znode. */
export function hasSequenceSuffix(path: string): boolean {
  for (let i = path.length - 10; i < path.length; i++) {
    const code = path.charCodeAt(i)
    if (!(code >= 0x30 && code <= 0x39)) return false
  }
  return true
}

const CREATES_AT_ONCE = 500

class Transfer {
  readonly #job: SubtreeJob
  readonly #plan: TransferPlan
  readonly #options: WriteOptions
  readonly #total: number
  /**
   * The paths of znodes that we meant to create, but that another client created first. If this
   * field is undefined, such a conflict is an error.
   */
  readonly #taken: Set<string> | undefined
  readonly #writes = new OrderedWrites()
  /** The znodes whose sequence counters have been dealt with. */
  readonly #raised = new Set<string>()
  #done = 0
  /** The ACLs that are still to be set, parents first. */
  readonly #finalAcls = new Map<string, readonly AclEntry[]>()
  readonly #quotas = new Map<string, QuotaLimits>()
  #usesTemporaryAcls = false

  constructor(
    job: SubtreeJob,
    plan: TransferPlan,
    options: WriteOptions,
    total: number,
    taken?: Set<string>,
  ) {
    this.#job = job
    this.#plan = plan
    this.#options = options
    this.#total = total
    this.#taken = taken
  }

  async run(source: ZnodeSource): Promise<void> {
    const { zk } = this.#job
    let lacksCounters = false
    try {
      this.#usesTemporaryAcls = this.#plan.writesProtectedZnodes && (await isLoggedIn(zk))
      for (const path of this.#plan.parents) {
        await again(() => ignoreErrorCode('nodeExists', zk.create(path)))
      }
      this.#showProgress()
      for await (const batch of source()) await this.#write(batch)
      await this.#writes.finish()
      this.#showProgress()
      const behind = [...this.#plan.counters].filter(([, each]) => each.wanted > each.reached)
      lacksCounters = true
      await this.#raiseCounters(behind.map(([path]) => path))
      lacksCounters = false
      for (const [path, limits] of this.#quotas) await this.#setQuota(path, limits)
      await this.#setFinalAcls()
    } catch (error) {
      await this.#writes.settled()
      const open = this.#finalAcls.size
      const acls = open === 0 ? '' : `, up to ${open} with a temporary ACL`
      const counters = lacksCounters ? ', but their sequence counters are unfinished' : ''
      const count = `${atLeastAfter(error)}${this.#done} of ${this.#total}`
      const outcome = `${count} znodes are written${acls}${counters}`
      const repeat = 'repeat the command to continue: it skips existing znodes'
      throw errorWithOutcome(error, outcome, repeat)
    }
  }

  async #write(znodes: readonly ExportedZnode[]): Promise<void> {
    const [missing, existing]: [ExportedZnode[], ExportedZnode[]] = [[], []]
    for (const znode of znodes) {
      const { path, quota } = znode
      const state = this.#plan.states.get(path)
      if (state === undefined) throw new CommandError('The file has changed during the import')
      if (state === 'ephemeral') continue
      if (quota !== undefined) this.#quotas.set(path, quota)
      if (state === 'unfinished') this.#finalAcls.set(path, znode.acl)
      if (state === 'missing') missing.push(this.#writable(znode))
      else if (state === 'unfinished') this.#done++
      else if (state !== 'same' && state !== 'unreadable' && this.#options.overwrites)
        existing.push(znode)
    }
    const pace = this.#job.pace ?? this.#job.usualPace
    // Update existing znodes first, because a parent's old ACL may forbid the creates.
    for (const batch of batchesOf(existing, pace?.batchSize(BATCH_COUNT) ?? BATCH_COUNT, sizeOf)) {
      await pace?.wait(batch.count)
      await this.#change(batch)
      this.#showProgress()
    }
    const batchSize = pace?.batchSize(CREATES_AT_ONCE) ?? CREATES_AT_ONCE
    for (const batch of batchesOf(missing, batchSize, sizeOf)) {
      await pace?.wait(batch.count)
      await this.#create(batch)
      this.#showProgress()
    }
    if (existing.length + missing.length === 0) this.#showProgress()
  }

  #showProgress(): void {
    this.#job.progress('writing', this.#done, this.#total)
  }

  /**
   * Returns the znode with the ACL that it should get first. That is a temporary ACL if the final
   * ACL could forbid the remaining work, such as writing the znode's data or creating its children.
   */
  #writable(znode: ExportedZnode): ExportedZnode {
    if (!this.#usesTemporaryAcls || permsAtRisk(this.#plan, znode) === 0) return znode
    this.#finalAcls.set(znode.path, znode.acl)
    return { ...znode, acl: temporaryAcl(znode.acl) }
  }

  async #change({ items, count, bytes }: Batch<ExportedZnode>): Promise<void> {
    const { zk } = this.#job
    const { states } = this.#plan
    const rest = new Set(items)
    const lackingAcl = new Set(items.filter(({ path }) => states.get(path) !== 'otherData'))
    const send = (signal?: Signal): Promise<unknown> =>
      mapAll([...rest], async znode => {
        const { path, data } = znode
        // The data waits for the ACL, so that it never appears in a znode that is still open.
        if (lackingAcl.has(znode)) await zk.setAcl(path, this.#writable(znode).acl, { signal })
        lackingAcl.delete(znode)
        if (states.get(path) !== 'otherAcl') await zk.setData(path, data, { signal })
        rest.delete(znode)
        this.#done++
      })
    const recover = (error: unknown): Promise<void> => again(() => send(), error)
    await this.#writes.add({ count, bytes, send, recover })
  }

  async #create({ items, count, bytes }: Batch<ExportedZnode>): Promise<void> {
    const taken = this.#taken
    const queues = taken === undefined ? [] : parentsOfSequentialZnodes(items)
    if (queues.length > 0) {
      // Raise the sequence counters of the parents first. Otherwise another client that creates
      // sequential znodes could get the same names as the znodes that we are about to create. The
      // earlier writes must have ended, because they show which parents that client has created.
      await this.#writes.finish()
      const { states } = this.#plan
      await this.#raiseCounters(
        queues.filter(path => states.get(path) !== 'missing' || taken?.has(path)),
      )
    }
    const send = async (signal: Signal): Promise<void> => {
      await this.#createAll(items, signal)
      this.#done += count
    }
    const recover = async (error: unknown): Promise<void> => {
      // Beside other clients, a batch also fails if they have disturbed the batch with its parents.
      const isDisturbed = taken !== undefined && hasErrorCode(error, 'nodeExists', 'noNode')
      await again(
        isRepeated => this.#createRest(items, isRepeated),
        isDisturbed ? undefined : error,
      )
      this.#done += count
    }
    await this.#writes.add({ count, bytes, send, recover })
  }

  async #createAll(znodes: readonly ExportedZnode[], signal?: Signal): Promise<unknown> {
    const creates = znodes.map(({ path, data, acl, mode, ttlMs }) =>
      withoutResult(op.create(path, data, { acl, mode, ttlMs })),
    )
    return await this.#job.zk.multi(creates, { signal })
  }

  async #createRest(batch: readonly ExportedZnode[], isRepeated: boolean): Promise<void> {
    const { zk } = this.#job
    const taken = this.#taken
    // On a retry, skip the znodes that the earlier attempt has created. `znodeExists` finds a znode
    // even if its ACL doesn't let the user read it. Without the sync, a server that lags could
    // miss them.
    if (isRepeated) await zk.sync()
    const areThere = isRepeated
      ? await mapConcurrently(batch, ({ path }) => znodeExists(zk, path))
      : []
    const rest = batch.filter((_, i) => areThere[i] !== true)
    try {
      if (rest.length > 0) await this.#createAll(rest)
    } catch (error) {
      if (taken === undefined || !hasErrorCode(error, 'nodeExists')) throw error
      const queues = parentsOfSequentialZnodes(batch)
      const exist = await mapConcurrently(queues, path => znodeExists(zk, path))
      await this.#raiseCounters(queues.filter((_, i) => exist[i]))
      await mapConcurrently(rest, async znode => {
        if ((await ignoreErrorCode('nodeExists', this.#createAll([znode]))) !== undefined) return
        taken.add(znode.path)
        this.#finalAcls.delete(znode.path)
      })
    }
  }

  async #raiseCounters(paths: readonly string[]): Promise<void> {
    const { counters } = this.#plan
    const noteLeftOut = (path: string, reason: string): void => {
      const { wanted, reached } = counters.get(path)!
      if (wanted <= reached) return
      this.#job.note(
        `The sequence counter of ${escapeName(path)} is left out: it is ${reached}, not ${wanted}; ${reason}`,
      )
    }
    const wanted = new Map<string, number>()
    for (const path of paths) {
      const counter = counters.get(path)
      if (counter === undefined || this.#raised.has(path)) continue
      this.#raised.add(path)
      const steps = counter.wanted - counter.reached
      if (steps > this.#options.stepsMax) noteLeftOut(path, `--counters ${steps} raises it`)
      else wanted.set(path, counter.wanted)
    }
    if (wanted.size === 0) return
    for (const [path, { reason }] of await raiseSequenceCounters(this.#job, wanted))
      noteLeftOut(path, reason)
  }

  async #setQuota(path: string, limits: QuotaLimits): Promise<void> {
    const { zk, note } = this.#job
    try {
      const present = (await zk.getQuota(path))?.limits
      if (JSON.stringify(present) === JSON.stringify(limits)) return
      if (present !== undefined && !this.#options.overwrites) {
        throw new CommandError('it has another one, which --overwrite changes')
      }
      await refuseNestedQuota(zk, path)
      await zk.setQuota(path, limits)
    } catch (error) {
      const { message, exitCode } = commandError(error)
      const isRefused =
        error instanceof CommandError || hasErrorCode(error, 'noAuth', 'badArguments')
      if (!isRefused || exitCode === EXIT_STOPPED) throw error
      note(`The quota of ${escapeName(path)} is left out: ${message}`)
    }
  }

  async #setFinalAcls(): Promise<void> {
    const { zk, pace, progress } = this.#job
    const acls = [...this.#finalAcls].toReversed()
    const set = async ([path, acl]: (typeof acls)[number]): Promise<void> => {
      await again(async isRepeated => {
        // Ignore noNode, because the servers may have deleted an empty container znode. On a retry,
        // also ignore noAuth. The first attempt may already have set the new ACL, and that ACL may
        // forbid another setAcl.
        const request = ignoreDeletedZnode(zk.setAcl(path, acl))
        await (isRepeated ? ignoreErrorCode('noAuth', request) : request)
      })
      this.#finalAcls.delete(path)
    }
    await mapConcurrently(acls, set, done => progress('protecting', done, acls.length), pace)
  }
}

/** An upper bound for the size of a znode in a request. */
function sizeOf({ path, data, acl }: ExportedZnode): number {
  let characters = path.length
  for (const { scheme, id } of acl) characters += 4 + scheme.length + id.length
  return 40 + 3 * characters + (data?.length ?? 0)
}

function parentsOfSequentialZnodes(znodes: readonly ExportedZnode[]): readonly string[] {
  const sequential = znodes.filter(({ path }) => hasSequenceSuffix(path))
  return [...new Set(sequential.map(({ path }) => parentOrRoot(path)))]
}

const ATTEMPTS = 5

/**
 * Repeats a write after a lost connection, because it is unknown whether it was applied. The client
 * already repeats reads by itself. `failure` is the error of an attempt that was already made.
 */
async function again(
  write: (isRepeated: boolean) => Promise<unknown>,
  failure?: unknown,
): Promise<void> {
  for (let attempt = failure === undefined ? 1 : 2, error = failure; ; attempt++) {
    if (attempt > 1 && (!hasErrorCode(error, 'connectionLoss') || attempt > ATTEMPTS)) throw error
    try {
      await write(attempt > 1)
      return
    } catch (thrown) {
      error = thrown
    }
  }
}
