/**
 * The objects that the class `Ensemble` shares with its helper classes. Those classes produce the
 * inputs for consensus, and execute the effects that consensus returns.
 */
import type { PeerId } from '../../lib/wire/ids.ts'
import type { DelayMeasurements } from '../delays/measurements.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { LinkId, PeerInput } from '../zab/inputs.ts'
import { Peer } from '../zab/peer.ts'
import { ClientService } from './clients/client-service.ts'
import { Leases } from './clients/leases.ts'
import { SharedResources } from './clients/shared-resources.ts'
import type { DiskTasks } from './consensus/disk-tasks.ts'
import { QuorumMetrics } from './consensus/quorum-metrics.ts'
import type { JoinMonitor } from './health/join-monitor.ts'
import type { PasswordExchange } from './passwords/password-exchange.ts'
import type { CheckExchange } from './self-check/exchange.ts'

export interface EnsembleParts {
  /** The consensus state, for queries only. Every change goes through `input`. */
  readonly peer: Omit<Peer, 'step'>
  readonly pipeline: Pipeline
  readonly disk: DiskTasks
  readonly clients: ClientService
  readonly leases: Leases
  readonly passwords: PasswordExchange
  readonly join: JoinMonitor
  readonly measurements: DelayMeasurements
  readonly checks: CheckExchange
  readonly shared: SharedResources
  readonly metrics: QuorumMetrics
  /**
   * Passes an input to consensus. Normally consensus handles it at once. If the effects of an
   * earlier input are still being executed, the new input waits until they are done.
   */
  readonly input: (input: PeerInput) => void
  /** Called when the role, the configuration or a connection to another member changes. */
  readonly onChange: () => void
  readonly isStopped: () => boolean
}

/** Returns the member at the other end of a link, for log messages. */
export function memberOnLink(peer: Pick<Peer, 'describe'>, link: LinkId): PeerId | string {
  const { learners, observerMaster, leader, role } = peer.describe()
  const learner = learners.find(each => each.link === link)
  return memberName(learner?.id ?? (role === 'leading' ? undefined : (observerMaster ?? leader)))
}

/**
 * Returns a member's id for log messages. Returns 'unknown' for an observer without an id, and for
 * a connection whose other end never identified itself.
 */
export function memberName(member: PeerId | undefined): PeerId | string {
  return member === undefined || member < 0 ? 'unknown' : member
}
