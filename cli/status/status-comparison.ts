/** What `zk` couldn't compare between the servers. */
import { joinNames } from '../../lib/verdicts/findings/finding.ts'
import { membersText } from '../../lib/verdicts/lists.ts'
import type { EnsembleStatus } from './status.ts'

export function comparisonGaps({
  strays = [],
  uncompared = [],
  unknownLists = [],
}: EnsembleStatus): readonly string[] {
  const [belong, count] = [
    uncompared.length > 1 ? 'belong' : 'belongs',
    unknownLists.length > 1 ? 'count' : 'counts',
  ]
  return [
    ...strays.map(
      server =>
        `${server}, which does not answer and is in no server list. If it is no longer a member, remove it from the connect strings.`,
    ),
    ...(uncompared.length === 0
      ? []
      : [
          `whether ${joinNames(uncompared)} ${belong} to the same ensemble, which needs a server that serves and lets zk open a session.`,
        ]),
    ...(unknownLists.length === 0
      ? []
      : [
          `which voters ${membersText(unknownLists)} ${count}, which needs a session with that member.`,
        ]),
  ]
}
