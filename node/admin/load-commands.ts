/**
 * The AdminServer commands that `zk top` and `zk doctor` use. Apache doesn't have these commands.
 */

import { type AdminCommand, adminCommand, withOnlyDetails } from './command.ts'
import { DETAILS_HIDDEN, type Visibility } from './details.ts'
import type { JsonObject } from './json.ts'
import type { GrowthRate } from './trend.ts'
import type { AdminView } from './view.ts'

export const LOAD_COMMANDS: readonly AdminCommand[] = [
  withOnlyDetails(adminCommand('top', [], topFields)),
  adminCommand('outlook', [], (view, _query, visibility) => outlookFields(view, visibility)),
]

function topFields(view: AdminView): JsonObject {
  const { seconds, clients, users, paths } = view.top()
  return {
    server_id: view.configuration().serverId,
    seconds,
    clients: clients.map(row => ({ ...row })),
    users: users.map(row => ({ ...row })),
    paths: paths.map(row => ({ ...row })),
  }
}

export function outlookFields(view: AdminView, visibility: Visibility): JsonObject {
  const outlook = view.outlook()
  const { lostAcls, mostWatches, mostEphemerals } = outlook
  const { watchesBytes, watchesMaxBytes } = view.memory()
  const [volume, certificate] = [view.volume(), view.certificate()]
  const { value, childList } = view.largestZnodes()
  const showsDetails = visibility.showsDetails()
  const named = (field: string, name: string): JsonObject => (showsDetails ? { [field]: name } : {})
  return {
    purging: outlook.isPurging,
    session_passwords: view.sessionPasswords,
    memory_growth: outlook.memoryGrowth.map(growthFields),
    watches_bytes: watchesBytes,
    watches_max_bytes: watchesMaxBytes,
    watches_growth: outlook.watchesGrowth.map(growthFields),
    disk_growth: outlook.diskGrowth.map(growthFields),
    disk_size_bytes: volume?.sizeBytes ?? null,
    disk_free_bytes: volume?.freeBytes ?? null,
    disk_reserve_bytes: outlook.diskReserveBytes,
    certificate_not_before: certificate?.fromMs ?? null,
    certificate_not_after: certificate?.untilMs ?? null,
    most_watches: mostWatches
      ? { ...named('session', mostWatches.session), count: mostWatches.count }
      : null,
    most_ephemerals: mostEphemerals
      ? { ...named('session', mostEphemerals.session), count: mostEphemerals.count }
      : null,
    largest_value: value ? { ...named('path', value.path), bytes: value.bytes } : null,
    largest_child_list: childList
      ? { ...named('path', childList.path), bytes: childList.bytes }
      : null,
    lost_acls: lostAcls
      ? { count: lostAcls.count, paths: showsDetails ? lostAcls.paths : [] }
      : null,
    ...(!showsDetails && DETAILS_HIDDEN),
  }
}

function growthFields({ seconds, perSecond }: GrowthRate): JsonObject {
  return { seconds, bytes_per_second: Math.round(perSecond * 100) / 100 }
}
