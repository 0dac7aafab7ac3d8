/** Collects the figures from which `zk doctor` predicts problems. */
import { largestItems } from '../../lib/base/largest.ts'
import { hex } from '../../lib/wire/ids.ts'
import { watchCount } from '../pipeline/limits/session-limits.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import { writeReserve } from '../storage/space.ts'
import { findLostAcls } from '../tree/lost-acls.ts'
import { GrowthTrend } from './trend.ts'
import type { AdminView, RiskView } from './view.ts'

type Figures = Pick<AdminView, 'memory' | 'volume' | 'directorySizes' | 'configuration'>

export class RiskMonitor {
  readonly #pipeline: Pipeline
  readonly #view: Figures
  readonly #memory = new GrowthTrend()
  readonly #watches = new GrowthTrend()
  readonly #disk = new GrowthTrend()

  constructor(pipeline: Pipeline, view: Figures) {
    this.#pipeline = pipeline
    this.#view = view
  }

  /** Samples the memory and disk use. Call this every `TREND_SAMPLE_MS`. */
  sample(): void {
    // Take no sample while the member loads or receives its tree, because loading would look like
    // growth.
    if (!this.#pipeline.isServing) return
    const { config, ports } = this.#pipeline
    const nowMs = ports.clock.monotonicMs()
    const { treeBytes, watchesBytes } = this.#view.memory()
    this.#memory.add(nowMs, treeBytes)
    this.#watches.add(nowMs, watchesBytes)
    const volume = this.#view.volume()
    if (volume === undefined) return
    const { intervalMs, retainCount } = config.storage.purge
    const usedBytes = volume.sizeBytes - volume.freeBytes
    // With autopurge, old snapshots and logs are deleted, so their current size says little about
    // long-term growth. Replace it with an estimate of what autopurge keeps: `retainCount`
    // snapshots, each as large as the tree.
    const retainedBytes =
      intervalMs > 0 ? usedBytes - this.#fileBytes() + retainCount * treeBytes : usedBytes
    this.#disk.add(nowMs, retainedBytes)
  }

  view(): RiskView {
    const { config, connections, database, watches } = this.#pipeline
    const volume = this.#view.volume()
    const [watcher] = largestItems(connections, 1, each => watchCount(watches, each))
    const [owner] = largestItems(database.tree.ephemerals.byOwner, 1, ([, nodes]) => nodes.size)
    return {
      isPurging: config.storage.purge.intervalMs > 0,
      memoryGrowth: this.#memory.growths(),
      watchesGrowth: this.#watches.growths(),
      diskGrowth: this.#disk.growths(),
      diskReserveBytes: Math.round(writeReserve(volume?.sizeBytes ?? 0)),
      mostWatches: watcher && {
        session: hex(watcher.sessionId),
        count: watchCount(watches, watcher),
      },
      mostEphemerals: owner && { session: hex(owner[0]), count: owner[1].size },
      lostAcls: this.#pipeline.isServing ? findLostAcls(database.tree) : undefined,
    }
  }

  #fileBytes(): number {
    const { dataDir, dataLogDir } = this.#view.configuration()
    const { dataDirBytes, logDirBytes } = this.#view.directorySizes()
    return dataDir === dataLogDir ? dataDirBytes : dataDirBytes + logDirBytes
  }
}
