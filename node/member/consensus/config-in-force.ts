/**
 * Updates `/zookeeper/config` and the limit on outstanding requests to match the ensemble's current
 * configuration.
 */
import type { Clock } from '../../../lib/base/ports.ts'
import { type Membership, printMembership, votersOf } from '../../../lib/wire/config-string.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import type { Database } from '../../tree/database.ts'

/**
 * Writes the configuration into the znode `/zookeeper/config`. No transaction is created for this
 * change (client.md "Configuration node").
 */
export function writeConfigZnode({ tree }: Database, membership: Membership, clock: Clock): void {
  tree.setConfig(utf8Bytes(printMembership(membership)), membership.version, clock.wallMs())
}

/**
 * Applies a configuration: it becomes visible in `/zookeeper/config`, and `globalOutstandingLimit`
 * is divided according to its number of voters.
 */
export function applyEnsembleConfig(
  pipeline: Pipeline,
  membership: Membership,
  isObserver: boolean,
): void {
  const { config, database, ports } = pipeline
  writeConfigZnode(database, membership, ports.clock)
  const voters = isObserver ? 0 : votersOf(membership).length
  pipeline.limits.outstandingLimit = shareOf(config.limits.globalOutstandingLimit, voters)
}

/**
 * Returns one voter's share of `globalOutstandingLimit`. The limit is divided by the number of
 * followers, because they all forward their clients' requests to the same leader.
 */
function shareOf(limit: number, voters: number): number {
  return voters > 2 ? Math.max(1, Math.floor(limit / (voters - 1))) : limit
}
