/** Lists watches as their clients have set them, and not as the two watch tables store them. */
import type { WatchKind } from '../../lib/wire/status/live.ts'
import { type Watcher, WatchMode, type WatchTable } from '../tree/watches/watch-table.ts'
import type { Watches } from '../tree/watches/watches.ts'
import { upToInitialSize } from './lazy-collections.ts'
import type { KindOfWatch } from './view.ts'

type KindsByMode = readonly (readonly [number, WatchKind])[]

const OF_DATA: KindsByMode = [
  [WatchMode.standard, 'data'],
  [WatchMode.persistent, 'persistent'],
  [WatchMode.recursive, 'recursive'],
]
/** A persistent watch is in both tables, and is listed with the data watches. */
const OF_CHILDREN: KindsByMode = [[WatchMode.standard, 'children']]

/** A watcher appears twice if it has watches in both tables. */
export function* watchesWithKinds({
  data,
  child,
}: Watches): Generator<readonly [Watcher, Iterable<KindOfWatch>]> {
  for (const [table, kinds] of [
    [data, OF_DATA],
    [child, OF_CHILDREN],
  ] as const) {
    for (const [watcher, paths] of upToInitialSize(table.byWatcher)) {
      yield [watcher, kindsAt(upToInitialSize(paths), table, watcher, kinds)]
    }
  }
}

function* kindsAt(
  paths: Iterable<string>,
  table: WatchTable,
  watcher: Watcher,
  kinds: KindsByMode,
): Generator<KindOfWatch> {
  for (const path of paths) {
    const modes = table.modes(path, watcher)
    for (const [mode, kind] of kinds) if (modes & mode) yield [path, kind]
  }
}
