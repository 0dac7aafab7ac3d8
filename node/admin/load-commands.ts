/**
 * The AdminServer commands that `zk top` and `zk doctor` use. Apache doesn't have these commands.
 */

import { type AdminCommand, adminCommand } from './command.ts'
import { DETAILS_HIDDEN, showsDetails } from './details.ts'
import type { JsonObject } from './json.ts'
import type { GrowthRate } from './trend.ts'
import type { AdminView } from './view.ts'

export const LOAD_COMMANDS: readonly AdminCommand[] = [
  adminCommand('top', [], (view, query) => {
    const { seconds, clients, users, paths } = view.top()
    return {
      server_id: view.configuration().serverId,
      seconds,
      ...(showsDetails(query)
        ? { clients: clients.map(row => ({ ...row })), users: users.map(row => ({ ...row })) }
        : { clients: clients.map(({ user: _user, ...row }) => row), ...DETAILS_HIDDEN }),
      paths: paths.map(row => ({ ...row })),
    }
  }),
  adminCommand('outlook', [], outlookFields),
]

export function outlookFields(view: AdminView): JsonObject {
  const outlook = view.outlook()
  const { lostAcls, mostWatches, mostEphemerals } = outlook
  const { watchesBytes, watchesMaxBytes } = view.memory()
  const [volume, certificate] = [view.volume(), view.certificate()]
  const { value, childList } = view.largestZnodes()
  return {
    purging: outlook.isPurging,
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
    most_watches: mostWatches === undefined ? null : { ...mostWatches },
    most_ephemerals: mostEphemerals === undefined ? null : { ...mostEphemerals },
    largest_value: value === undefined ? null : { ...value },
    largest_child_list: childList === undefined ? null : { ...childList },
    lost_acls: lostAcls === undefined ? null : { ...lostAcls },
  }
}

function growthFields({ seconds, perSecond }: GrowthRate): JsonObject {
  return { seconds, bytes_per_second: Math.round(perSecond * 100) / 100 }
}
