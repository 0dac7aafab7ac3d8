/**
 * Which passwords an ensemble's sessions have (docs/internals/session-passwords.md). Apache
 * computes a password from the session's id alone, so any client can take over another's session.
 * An ensemble can use a secret instead, and changes between the two kinds in stages that keep all
 * sessions.
 */
import type { Hash, Random } from '../../lib/base/ports.ts'
import type { SessionId } from '../../lib/wire/ids.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { isSamePassword, PASSWORD_BYTES, sessionPassword } from './ids.ts'

/**
 * Each stage accepts the passwords that its neighbours give out, so members may be one stage apart.
 * - `public`: gives out Apache's passwords, and any member may join.
 * - `prepared`: the same, but every member has the secret.
 * - `changing`: gives out secret passwords, and still accepts Apache's.
 * - `secret`: accepts only secret passwords.
 */
const STAGES = ['public', 'prepared', 'changing', 'secret'] as const
export type PasswordStage = (typeof STAGES)[number]
export type PasswordKind = 'public' | 'secret'

export interface PasswordRule {
  /** Orders the rules of an ensemble. The rules of a later leader have higher versions. */
  readonly version: number
  readonly stage: PasswordStage
  /** The stage towards which the ensemble moves. */
  readonly goal: PasswordKind
  /** Empty if the ensemble has never had a secret. */
  readonly secret: Uint8Array
}

export const PUBLIC_RULE: PasswordRule = {
  version: 0,
  stage: 'public',
  goal: 'public',
  secret: new Uint8Array(0),
}

const SECRET_BYTES = 32
const VERSIONS_PER_EPOCH: number = 2 ** 16

export function newSecret(random: Random): Uint8Array {
  return Uint8Array.from({ length: SECRET_BYTES }, () => random.int(256))
}

export function versionAfter({ version }: PasswordRule, epoch: number): number {
  return Math.max(version + 1, epoch * VERSIONS_PER_EPOCH)
}

/** The stage that is one step closer to `goal`. */
export function stageTowards(stage: PasswordStage, goal: PasswordKind): PasswordStage {
  return STAGES[STAGES.indexOf(stage) + (goal === 'secret' ? 1 : -1)] ?? goal
}

export function issuedKind({ stage }: PasswordRule): PasswordKind {
  return stage === 'changing' || stage === 'secret' ? 'secret' : 'public'
}

/** The password that a client gets, both for a new session and each time it reconnects. */
export function issuedPassword(rule: PasswordRule, hash: Hash, id: SessionId): Uint8Array {
  return issuedKind(rule) === 'secret' ? secretPassword(rule, hash, id) : sessionPassword(id)
}

export function acceptsPassword(
  rule: PasswordRule,
  hash: Hash,
  id: SessionId,
  given: Uint8Array,
): boolean {
  if (rule.stage !== 'secret' && isSamePassword(sessionPassword(id), given)) return true
  return rule.secret.length > 0 && isSamePassword(secretPassword(rule, hash, id), given)
}

/**
 * A plain hash suffices, because its input has a fixed length and half of its output is dropped.
 */
function secretPassword({ secret }: PasswordRule, hash: Hash, id: SessionId): Uint8Array {
  const input = new Writer(SECRET_BYTES + 8).raw(secret).long(id).written()
  return hash.digest('SHA256', input).subarray(0, PASSWORD_BYTES)
}

/** The form in which members store the rule and send it to each other. */
export function printRule({ version, stage, goal, secret }: PasswordRule): string {
  const digits = Array.from(secret, byte => byte.toString(16).padStart(2, '0')).join('')
  return `${version} ${stage} ${goal} ${digits || '-'}`
}

export function parseRule(text: string): PasswordRule | undefined {
  const [, version, name, goal, digits = ''] =
    /^(\d{1,16}) (\w+) (public|secret) (?:([0-9a-f]{64})|-)$/.exec(text.trim()) ?? []
  const stage = STAGES.find(each => each === name)
  if (stage === undefined || (stage !== 'public' && digits === '')) return undefined
  const secret = Uint8Array.from(digits.match(/../g) ?? [], pair => Number.parseInt(pair, 16))
  return { version: Number(version), stage, goal: goal === 'secret' ? 'secret' : 'public', secret }
}
