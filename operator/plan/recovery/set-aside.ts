/** Builds `status.setAside`. */
import { SET_ASIDE_MAX } from '../../api/limits.ts'
import type { SetAsideStatus } from '../../api/types.ts'
import { podName } from '../../desired/names.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { voterSetOf } from '../context.ts'

/**
 * Lists the folders with set-aside data. That is data which a member has moved away because the
 * ensemble doesn't serve it. If a voter doesn't answer, the folders that it last reported stay in
 * the list, because they are still on its disk.
 */
export function setAsideData(observed: ObservedState): readonly SetAsideStatus[] {
  const set = voterSetOf(observed)
  const withDisk = observed.claims.flatMap(({ volume, ordinal, initialized }) =>
    set && volume === 'data' && initialized !== undefined ? [podName(set.name, ordinal)] : [],
  )
  const reports = observed.pods.flatMap(({ name, answer }) =>
    answer === undefined ? [] : [{ pod: name, folders: answer.setAside.slice(0, SET_ASIDE_MAX) }],
  )
  const absent = (observed.cluster.status.setAside ?? []).filter(
    ({ pod }) => withDisk.includes(pod) && !reports.some(each => each.pod === pod),
  )
  return [...reports, ...absent]
    .filter(({ folders }) => folders.length > 0)
    .sort((a, b) => (a.pod < b.pod ? -1 : 1))
}
