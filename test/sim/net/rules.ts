/** What firewalls, proxies and broken links do to the packets between two hosts. */
import type { PeerId } from '../../../lib/wire/ids.ts'

export type Port = 'election' | 'quorum' | 'observerMaster'

/** The addresses that a host's name can have. A member normally listens only at the `main` one. */
export type AddressKind = 'main' | 'spare' | 'ipv6'

/**
 * - `drop`: packets vanish. TCP retransmits after ever longer pauses, so data may arrive long after
 *   the rule has ended. The opposite direction soon stalls too, for lack of acknowledgements.
 * - `cut`: packets wait, and arrive as soon as the rule ends. The opposite direction keeps working.
 *   Scenes use this to control exactly who hears what.
 * - `reject`: a firewall near the sender refuses new connections, and resets the sender's end of an
 *   existing one.
 * - `acceptAndClose`: a proxy accepts new connections and closes them. Existing ones stay.
 */
export type Block = 'drop' | 'cut' | 'reject' | 'acceptAndClose'

export interface Impairment {
  readonly lossPercent?: number
  /** The time that each packet waits, as on a line that other traffic has congested. */
  readonly delayMs?: number
}

/** An absent field matches everything. */
export interface NetRule {
  readonly from?: PeerId
  readonly to?: PeerId
  /**
   * Only packets to this port, as with `iptables --dport`. Connections that `to` opens to the same
   * port of `from` still work.
   */
  readonly port?: Port
  readonly address?: AddressKind
  readonly effect: Block | Impairment
  /** `heal` doesn't remove it. */
  readonly isLasting?: boolean
}

/** One direction of a connection. */
export interface Flow {
  readonly from: PeerId
  readonly to: PeerId
  /** Undefined for the direction from the listener to the caller. */
  readonly port: Port | undefined
  readonly address: AddressKind
}

/** If several rules match, the first of these applies. */
const PRECEDENCE: readonly Block[] = ['reject', 'drop', 'cut', 'acceptAndClose']

export function blockOf(rules: readonly NetRule[], flow: Flow): Block | undefined {
  let rank = PRECEDENCE.length
  for (const rule of rules) {
    if (typeof rule.effect !== 'string' || !matches(rule, flow)) continue
    rank = Math.min(rank, PRECEDENCE.indexOf(rule.effect))
  }
  return PRECEDENCE[rank]
}

/** Returns the worst loss or delay among the rules that match. */
export function impairmentOf(
  rules: readonly NetRule[],
  flow: Flow,
  kind: keyof Impairment,
): number {
  let worst = 0
  for (const rule of rules) {
    if (typeof rule.effect === 'string' || !matches(rule, flow)) continue
    worst = Math.max(worst, rule.effect[kind] ?? 0)
  }
  return worst
}

function matches(rule: NetRule, flow: Flow): boolean {
  return (
    (rule.from ?? flow.from) === flow.from &&
    (rule.to ?? flow.to) === flow.to &&
    (rule.port ?? flow.port) === flow.port &&
    (rule.address ?? flow.address) === flow.address
  )
}
