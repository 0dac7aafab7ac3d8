/** Brings the session passwords of a standalone server in line with `session.passwords`. */

import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import { epochOf } from '../../../lib/wire/ids.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { PasswordSwitch } from './password-switch.ts'
import type { SessionPasswords } from './session-passwords.ts'

const REVIEW_MS = 250

/** Call this before the server serves. Returns the timer that continues a switch. */
export async function switchStandalonePasswords(
  pipeline: Pipeline,
  passwords: SessionPasswords,
  timers: Timers,
): Promise<Alarm> {
  const { config, database, ports } = pipeline
  const setting = config.sessions.passwords
  const wanted = setting === 'unchanged' ? undefined : setting === 'public' ? 'public' : 'secret'
  const change = new PasswordSwitch({
    passwords,
    random: ports.random,
    epoch: epochOf(database.lastZxid),
    sessions: () => [...pipeline.sessions.global.all()],
    stageMs: 0,
  })
  if (wanted !== undefined && database.sessions.size === 0) change.jumpTo(wanted)
  await passwords.settle()
  const isFinished = (): boolean =>
    change.isFinished && (wanted ?? passwords.rule.goal) === passwords.rule.goal
  if (isFinished()) return { cancel: () => undefined }
  const alarm = timers.every(REVIEW_MS, () => {
    void passwords.settle()
    change.review({ wanted, isSettled: passwords.isSettled }, ports.clock.monotonicMs())
    if (isFinished()) alarm.cancel()
  })
  return alarm
}
