/**
 * Moves an ensemble between public and secret session passwords, one stage at a time. It runs on
 * the leader or a standalone server, for as long as that role lasts.
 */
import type { Random } from '../../../lib/base/ports.ts'
import {
  newSecret,
  type PasswordKind,
  type PasswordRule,
  stageTowards,
  versionAfter,
} from '../../sessions/password-rule.ts'
import type { Session } from '../../sessions/tracker.ts'
import type { SessionPasswords } from './session-passwords.ts'

interface SwitchOptions {
  readonly passwords: SessionPasswords
  readonly random: Random
  readonly epoch: number
  readonly sessions: () => readonly Session[]
  /**
   * The least time between two stages. A member that is cut off at an earlier stage must have
   * stopped telling clients that their sessions have expired.
   */
  readonly stageMs: number
}

/** What the members want, and how far they have come. */
export interface PasswordSurvey {
  /** Undefined if the members' settings leave the ensemble as it is. */
  readonly wanted: PasswordKind | undefined
  /** Whether a quorum, and every member that is connected, has settled with the present rule. */
  readonly isSettled: boolean
}

export class PasswordSwitch {
  readonly #options: SwitchOptions
  /**
   * Whether the present rule is this leader's own. A rule of an earlier leader may have a rival
   * with a higher version on an absent member, so it is renewed before the next stage builds on it.
   */
  #isOwnRule = false
  /** When all members had settled with the present rule, and the sessions of that moment. */
  #settled: { readonly atMs: number; readonly sessions: readonly Session[] } | undefined = undefined

  constructor(options: SwitchOptions) {
    this.#options = options
  }

  get isFinished(): boolean {
    const { isSettled, rule } = this.#options.passwords
    return isSettled && rule.stage === rule.goal
  }

  /** Skips the stages. That is right only while no client has a password. */
  jumpTo(goal: PasswordKind): void {
    const { passwords, random } = this.#options
    if (passwords.rule.stage === goal) return
    this.#change({ stage: goal, goal, ...(goal === 'secret' && { secret: newSecret(random) }) })
  }

  review({ wanted, isSettled }: PasswordSurvey, nowMs: number): void {
    const { passwords, random, sessions, stageMs } = this.#options
    const { stage, goal } = passwords.rule
    if (wanted !== undefined && wanted !== goal) {
      this.#change({ goal: wanted })
      return
    }
    if (stage === goal) return
    if (!this.#isOwnRule) {
      this.#change({})
      return
    }
    if (!isSettled) return
    const settled = (this.#settled ??= { atMs: nowMs, sessions: sessions() })
    if (nowMs < settled.atMs + stageMs) return
    const next = stageTowards(stage, goal)
    // The last stage ends a kind of password. A client that was disconnected may still have one,
    // but not if it has been heard a whole session timeout later.
    const mayBeOutdated = ({ heardAtMs, isGone, timeoutMs }: Session): boolean =>
      !isGone && heardAtMs < settled.atMs + timeoutMs
    if (next === goal && settled.sessions.some(mayBeOutdated)) return
    this.#change({ stage: next, ...(stage === 'public' && { secret: newSecret(random) }) })
  }

  #change(change: Partial<PasswordRule>): void {
    const { epoch, passwords } = this.#options
    const { rule } = passwords
    this.#isOwnRule = true
    this.#settled = undefined
    passwords.adopt({ ...rule, ...change, version: versionAfter(rule, epoch) })
  }
}
