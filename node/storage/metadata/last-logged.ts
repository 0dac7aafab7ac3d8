/**
 * The file `lastLogged` records the newest zxid in a standalone server's log. The file is stored
 * next to the snapshots, so that it survives if the log's volume is lost (`lost-log.ts`). Ensemble
 * members keep a similar record in the file `lastCommitted`. A standalone server must not write
 * that file, because an election would then assume that the data comes from an ensemble.
 */
import type { Alarm } from '../../../lib/base/ports.ts'
import { NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { type Disk, readText } from '../disk.ts'
import type { RecoveryOptions } from '../recovery/recovery.ts'
import { printZxidNote, readZxidNote } from './disk-records.ts'
import { LOCAL_FILES } from './side-files.ts'

const NAME = LOCAL_FILES.lastLogged
const FILE_MAX_BYTES = 64
const INTERVAL_MS = 1000

type Options = Pick<RecoveryOptions, 'disk' | 'dirs' | 'timers' | 'log'>

/** Returns the recorded zxid, or 0 if the file is missing or was only partly written. */
export async function readLastLogged({
  disk,
  dirs,
}: {
  readonly disk: Disk
  readonly dirs: Pick<Options['dirs'], 'snapshots'>
}): Promise<Zxid> {
  const text = await readText(disk, `${dirs.snapshots}/${NAME}`, FILE_MAX_BYTES)
  return readZxidNote(text ?? '') ?? NO_ZXID
}

export class LastLogged {
  readonly #options: Options
  #last: Zxid
  #pause: Alarm | undefined = undefined
  #isClosed = false
  #hasWarned = false
  #writing: Promise<void> = Promise.resolve()

  private constructor(options: Options, last: Zxid) {
    this.#options = options
    this.#last = last
  }

  /**
   * Creates the tracker, and writes `last` to the file immediately. The old value may be too high,
   * because a restore may have shortened the history.
   */
  static async open(options: Options, last: Zxid): Promise<LastLogged> {
    const record = new LastLogged(options, last)
    await record.#write(true)
    return record
  }

  /**
   * Records that the log is durable up to `last`. The file is updated within a second. Replies to
   * clients don't wait for the update.
   */
  advance(last: Zxid): void {
    this.#last = last
    if (this.#pause !== undefined || this.#isClosed) return
    void this.#write(false)
    this.#pause = this.#options.timers.after(INTERVAL_MS, () => {
      this.#pause = undefined
      if (this.#last !== last) this.advance(this.#last)
    })
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#pause?.cancel()
    return this.#write(true)
  }

  /**
   * Writes the file. A failed write doesn't stop the server, because the file is allowed to lag
   * behind the log. The only harm is that the server wouldn't notice if the log lost transactions
   * that are newer than the zxid in the file.
   */
  #write(sync: boolean): Promise<void> {
    const { disk, dirs, log } = this.#options
    const file = `${dirs.snapshots}/${NAME}`
    this.#writing = this.#writing
      .then(() => disk.overwrite(file, printZxidNote(this.#last), { sync }))
      .catch((error: unknown) => {
        if (this.#hasWarned) return
        this.#hasWarned = true
        log.warn('the last commit cannot be recorded', { file, error: String(error) })
      })
    return this.#writing
  }
}
