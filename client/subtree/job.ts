/** What long work on a subtree reports to its user: progress, skipped znodes and failures. */

import { messageOf } from '../../lib/base/error-message.ts'
import type { ZkClient } from '../client.ts'
import { hasCode } from '../persist.ts'
import { unlessGone } from './requests.ts'

/**
 * `what` happens to `done` of `total` znodes. It throws after the user has stopped the command, so
 * long work calls it between its requests.
 */
export type Progress = (what: string, done: number, total: number | undefined) => void

/** The environment of work on many znodes. */
export interface Job {
  readonly zk: ZkClient
  /** Prints a message for the user, separate from the result. */
  readonly note: (line: string) => void
  /** Shows how far the command is, on a terminal. */
  readonly progress: Progress
  /** Warns that a znode is left out for lack of a permission. That changes the exit code. */
  readonly skip: (path: string, reason?: string) => void
}

/** Without `skip`, a walk fails at a znode that the user may not read. */
export type Walk = Pick<Job, 'zk'> & Partial<Pick<Job, 'progress' | 'skip'>>

/** Undefined if the znode was deleted, or if it is skipped because the user lacks a permission. */
export async function unlessSkipped<T>(
  { skip }: Walk,
  path: string,
  request: Promise<T>,
  reason?: string,
): Promise<T | undefined> {
  try {
    return await unlessGone(request)
  } catch (error) {
    if (skip === undefined || !hasCode(error, 'noAuth')) throw error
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

/** `cause` has ended the work. `outcome` says what was done until then. */
export class UnfinishedError extends SubtreeError {
  readonly outcome: string

  constructor(cause: unknown, outcome: string, advice?: string) {
    super(`${messageOf(cause)}; ${outcome}`, advice)
    this.cause = cause
    this.outcome = outcome
  }
}
