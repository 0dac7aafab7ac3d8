/**
 * What members tell each other about session passwords. Like the notes of leases, these travel in
 * the `authinfo` field, which Apache and 0.8.0 ignore.
 */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { type PasswordRule, parseRule, printRule } from '../../sessions/password-rule.ts'

const RULE = 'zkcluster-password-rule'
const REPORT = 'zkcluster-password-report'

/** A learner's report. That of an observer master also covers its observers. */
export interface PasswordReport {
  /**
   * The version of the rule that the learner has stored, and by which all its clients have got
   * their passwords. It is -1 while the learner is still working on that.
   */
  readonly settled: number
  /** Whether the ensemble should go back to Apache's passwords. */
  readonly wantsPublic: boolean
  /** The members whose setting asks for the secret. */
  readonly forSecret: readonly PeerId[]
}

export function printReport({ settled, wantsPublic, forSecret }: PasswordReport): string {
  return [settled, Number(wantsPublic), ...forSecret].join(' ')
}

export function withRule(packet: QuorumPacket, rule: PasswordRule): QuorumPacket {
  return withNote(packet, RULE, printRule(rule))
}

export function withReport(packet: QuorumPacket, report: PasswordReport): QuorumPacket {
  return withNote(packet, REPORT, printReport(report))
}

export function ruleIn(packet: QuorumPacket): PasswordRule | undefined {
  const text = noteIn(packet, RULE)
  return text === undefined ? undefined : parseRule(text)
}

export function reportIn(packet: QuorumPacket): PasswordReport | undefined {
  const text = noteIn(packet, REPORT)
  if (text === undefined) return undefined
  const [settled = -1, wantsPublic, ...forSecret] = text.split(' ').map(Number)
  return { settled, wantsPublic: wantsPublic === 1, forSecret }
}

function withNote(packet: QuorumPacket, scheme: string, id: string): QuorumPacket {
  return { ...packet, authinfo: [...(packet.authinfo ?? []), { scheme, id }] }
}

function noteIn({ authinfo }: QuorumPacket, wanted: string): string | undefined {
  return authinfo?.find(({ scheme }) => scheme === wanted)?.id ?? undefined
}
