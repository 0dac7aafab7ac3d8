/** The check of `zk doctor` for session passwords that any client can compute. */
import type { Diagnosis } from '../../lib/verdicts/findings/finding.ts'
import type { ExaminedMember } from './members.ts'

const GUIDE = 'docs/reference/security.md#session-passwords'

/** Says nothing while a member runs Apache or 0.8.0, because that ensemble can't switch. */
export function checkSessionPasswords(members: readonly ExaminedMember[]): Diagnosis {
  const serving = members.filter(({ status }) => status.isServing)
  const stages = new Set(serving.map(({ outlook }) => outlook?.['session_passwords']))
  const isAllAt = (stage: string): boolean => stages.size === 1 && stages.has(stage)
  if (stages.size === 0 || stages.has(undefined) || isAllAt('secret')) {
    return { findings: [], unchecked: [] }
  }
  const [text, remedy] = isAllAt('public')
    ? [
        "Session passwords are public, so any client can end another's session and take its locks.",
        `Set session.passwords=secret on all members, unless you are about to go back to Apache or 0.8.0. See ${GUIDE}.`,
      ]
    : [
        'The ensemble is changing between public and secret session passwords.',
        'Wait until the longest session timeout has passed.',
      ]
  return {
    findings: [{ level: 'warning', check: 'session-passwords', text, remedy }],
    unchecked: [],
  }
}
