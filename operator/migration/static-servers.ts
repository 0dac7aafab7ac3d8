import { migrationObstacle } from '../../client/migration/obstacles.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import type { ObstacleStatus } from '../api/types.ts'
import { memberDomain, voterName } from '../desired/names.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { quorumSize } from '../plan/gate.ts'
import type { ObservedMigration, ObservedState } from '../ports/observed.ts'
import { ownMembers } from './desired.ts'

/**
 * Checks whether the old members could elect a leader of their own after a restart. If so, returns
 * that risk as an obstacle to the migration.
 */
export function staticServers(
  { cluster }: ObservedState,
  { workload, members, record }: ObservedMigration,
): ObstacleStatus | undefined {
  if (workload === 'machines') return undefined
  const harm = 'After Switch they could then form a second ensemble.'
  if (workload === 'unknown' || workload.layout === 'other') {
    const message = `It is unknown whether old pods forget a reconfiguration when they restart. ${harm}`
    const remedy =
      'Keep their dynamic configuration on a volume, or list the new members as voters in their static one, so that the old ones are no majority.'
    return migrationObstacle('StaticServers', 'Switch', message, remedy)
  }
  if (workload.layout !== 'bitnami') return undefined
  const voters = listedVoters(workload.variables.get('ZOO_SERVERS') ?? '')
  const old = voters.filter(id => members.some(member => member.id === id))
  // The old StatefulSet must use the OnDelete strategy, so that every restarted pod gets the
  // current ZOO_SERVERS. During a rolling update, a restarted pod could still get the previous
  // template.
  const isSafe = workload.isOnDelete && voters.length > 1 && old.length < quorumSize(voters.length)
  if (isSafe) return undefined
  const { length } = record.oldVoters
  const more = cluster.spec.voters < length ? `Set voters to at least ${length} until Finish. ` : ''
  const remedy = `${more}Give the old release updateStrategy.type=OnDelete, and zooServers with the old and the new members. status.migration.next has the values when it is time.`
  const message = `Old pods forget every reconfiguration when they restart. ${harm}`
  return migrationObstacle('StaticServers', 'Switch', message, remedy)
}

/**
 * Returns the voters in a list of `host:port:port[:role][::id]` entries. Entries without ids are
 * numbered from 1.
 */
function listedVoters(servers: string): readonly number[] {
  const entries = servers.split(/[;,\s]+/).filter(entry => entry !== '')
  const ids = entries.flatMap((entry, i) =>
    entry.includes(':observer') ? [] : Number(entry.split('::')[1] ?? i + 1),
  )
  return [...new Set(ids)]
}

/**
 * Returns the value for `zooServers` in Bitnami's Helm chart. It lists the old members in their
 * original roles, and the new voters.
 */
export function zooServers({ old, record }: ObservedMigration, input: DesiredInput): string {
  const theirs = old.servers.flatMap(({ member }) => {
    const address = member?.addresses[0]
    if (member === undefined || address === undefined) return []
    const role = record.oldVoters.includes(member.id) ? '' : ':observer'
    return `${address.host}:${address.quorumPort}:${address.electionPort}${role}::${member.id}`
  })
  const ours = ownMembers(input).map(id => {
    const host = `${voterName(input.cluster, id)}.${memberDomain(input)}`
    return `${host}:${PORTS.quorum}:${PORTS.election}::${id}`
  })
  return [...theirs, ...ours].join(' ')
}
