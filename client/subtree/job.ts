/** How a long operation on a subtree reports progress, skipped znodes and failures to its user. */

import { errorMessageOf } from '../../lib/base/error-message.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import { hasErrorCode } from '../retry.ts'
import { ignoreDeletedZnode } from './requests.ts'
import type { WritePace } from './write-pace.ts'

/**
 * Reports that `done` of `total` znodes have been processed, with `what` naming the action. It
 * throws if the user has stopped the command, so call it between requests.
 */
export type ProgressCallback = (what: string, done: number, total: number | undefined) => void

/** The client and the callbacks of an operation on many znodes. */
export interface SubtreeJob {
  readonly zk: ZkClient
  /** Prints a message for the user, separate from the result. */
  readonly note: (line: string) => void
  /** Shows the command's progress on a terminal. */
  readonly progress: ProgressCallback
  /**
   * Warns that a znode is skipped because the user lacks a permission. A skipped znode changes the
   * command's exit code.
   */
  readonly skip: (path: string, reason?: string) => void
  /** Limits the rate of the job's writes. */
  readonly pace?: WritePace
  /** Limits the rate at which a subtree is copied or deleted, if there is no `pace`. */
  readonly usualPace?: WritePace
  /**
   * Throws if memory is running out, or would with `moreBytes`. An operation calls it while it
   * collects something for every znode.
   */
  readonly checkMemory?: (moreBytes?: number) => void
}

/**
 * The fields of a Job that are needed to walk a subtree. If `skip` is absent, the walk fails when
 * it reaches a znode that the user may not read.
 */
export type SubtreeWalkOptions = Pick<SubtreeJob, 'zk'> &
  Partial<Pick<SubtreeJob, 'checkMemory' | 'pace' | 'progress' | 'skip' | 'usualPace'>>

/**
 * Waits for a request. Returns undefined if the znode was deleted, or is skipped because the user
 * lacks a permission.
 */
export async function ignoreSkippedZnode<T>(
  { skip }: SubtreeWalkOptions,
  path: string,
  request: Promise<T>,
  reason?: string,
): Promise<T | undefined> {
  try {
    return await ignoreDeletedZnode(request)
  } catch (error) {
    if (skip === undefined || !hasErrorCode(error, 'noAuth')) throw error
    skip(path, reason)
    return undefined
  }
}

/** A failure with advice on what to do next. */
export class SubtreeError extends Error {
  readonly advice: string | undefined

  constructor(message: string, advice?: string) {
    super(message)
    this.name = 'SubtreeError'
    this.advice = advice
  }
}

/**
 * The error of an operation that stopped halfway. `cause` is the failure, and `outcome` says what
 * was done until then.
 */
export class UnfinishedError extends SubtreeError {
  readonly outcome: string

  constructor(cause: unknown, outcome: string, advice?: string) {
    super(`${errorMessageOf(cause)}; ${outcome}`, advice)
    this.cause = cause
    this.outcome = outcome
  }
}

/** What to put before a count of finished writes, if the failed write may have been applied. */
export function atLeastAfter(error: unknown): string {
  return error instanceof ZkError && error.mayHaveHappened ? 'at least ' : ''
}
