/**
 * zoo.cfg of a member, and the files that reconfigs write beside it (disk.md "Configuration
 * files"). They have a volume of their own, so they outlive a fault of the data's disk.
 */
import { fileError } from '../../../lib/base/file-errors.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { decodeUtf8, utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { Config } from '../../../node/config/config.ts'
import { ConfigError } from '../../../node/config/problems.ts'
import { parseZooCfg } from '../../../node/config/zoo-cfg.ts'
import type { ConfigDisk } from '../../../node/member/consensus/config-files.ts'
import { type Disk, readText } from '../../../node/storage/disk.ts'
import { type File, Volume } from './volume.ts'

/**
 * Where zoo.cfg is. In the data directory, as in a pod, a reconfig is stored only beside it.
 * Otherwise the member keeps a copy with its data, which is the only one if the folder of zoo.cfg
 * is read-only.
 */
export type ConfigPlace = 'with the data' | 'apart' | 'read-only'

export const CONFIG_PLACES: readonly ConfigPlace[] = ['with the data', 'apart', 'read-only']

const KEPT = ['/data/membership', '/data/membership.next']
const TEXT_MAX_BYTES: number = 1 << 16

export class SimulatedConfig {
  /** The next process reads these. */
  readonly systemProperties: Map<string, string> = new Map()
  readonly volume: Volume = new Volume()
  /** How often an administrator has had to give the member its own server line back. */
  restoredLines = 0
  readonly #id: PeerId
  readonly #data: Volume
  readonly #setup: ConfigSetup
  readonly #folder: string

  constructor(id: PeerId, data: Volume, setup: ConfigSetup) {
    this.#id = id
    this.#data = data
    this.#setup = setup
    this.#folder = (setup.place ?? 'with the data') === 'with the data' ? '/data/conf' : '/conf'
    this.replace([setup.zooCfg])
  }

  /** An administrator adds a line to zoo.cfg. The next process reads it. */
  add(line: string): void {
    this.#save(`${this.#zooCfg}\n${line}`)
  }

  /** An administrator writes a new zoo.cfg, and removes the files of reconfigs. */
  replace(lines: readonly string[]): void {
    this.restoredLines = 0
    this.volume.become(new Volume())
    this.#save([...lines, 'dataDir=/data'].join('\n'))
    if (!KEPT.some(path => this.#data.files.has(path))) return
    for (const path of KEPT) this.#data.remove(path)
    this.#data.syncDir('/data')
  }

  /** The files are as they were before the member stored any reconfig. */
  forgetReconfigs(): void {
    this.replace([this.#setup.zooCfg])
  }

  /** The first zoo.cfg, but without the line of this member. */
  unlist(id: PeerId): void {
    this.replace(this.#setup.zooCfg.split('\n').filter(line => !line.startsWith(`server.${id}=`)))
  }

  /**
   * The configuration that a starting process reads. If a reconfig has removed the member, an
   * administrator first prepares it to join again.
   */
  read(): Config {
    let config: Config
    try {
      config = this.#parse()
    } catch (error) {
      const isRemoved = error instanceof ConfigError && /id of a server line/.test(error.message)
      if (!isRemoved) throw error
      this.restoredLines++
      this.#listAsObserver()
      config = this.#parse()
    }
    const commitLogCount = this.#setup.historyCount ?? config.storage.commitLogCount
    return { ...config, storage: { ...config.storage, commitLogCount } }
  }

  /** The files as one process sees them, which has a disk for each of the two volumes. */
  diskOf(beside: Disk, data: Disk): ConfigDisk {
    const holding = (path: string): Disk => (this.#isBeside(path) ? beside : data)
    const writing = (path: string): Disk => {
      if (this.#isBeside(path) && this.#setup.place === 'read-only') throw fileError('EROFS', path)
      return holding(path)
    }
    return {
      readText: path => readText(holding(path), path, TEXT_MAX_BYTES),
      writeText: async (path, text) =>
        writing(path).writeFile(path, utf8Bytes(text), { sync: true }),
      copy: async (from, to) => writing(to).duplicate(from, to),
      remove: async path => writing(path).remove(path),
      rename: async (from, to) => writing(to).rename(from, to),
      syncDir: dir => holding(dir).syncDir(dir),
    }
  }

  get #path(): string {
    return `${this.#folder}/zoo.cfg`
  }

  get #zooCfg(): string {
    return this.#text(this.#path) ?? ''
  }

  #isBeside(path: string): boolean {
    return path.startsWith(this.#folder)
  }

  #text(path: string): string | undefined {
    const file = (this.#isBeside(path) ? this.volume : this.#data).files.get(path)
    return file && textOf(file)
  }

  #save(text: string): void {
    this.volume.create(this.#path).writeAndSync(utf8Bytes(text), 0)
    this.volume.syncDir(this.#folder)
  }

  #parse(): Config {
    return parseZooCfg({
      text: this.#zooCfg,
      path: this.#path,
      systemProperties: this.systemProperties,
      readFile: path => (path.endsWith('myid') ? String(this.#id) : this.#text(path)),
    })
  }

  /**
   * As the manual says, zoo.cfg of a joining member lists the others, and itself as an observer.
   */
  #listAsObserver(): void {
    const [line = '', dynamicPath = ''] = /^dynamicConfigFile=(.*)$/m.exec(this.#zooCfg) ?? []
    const own = `server.${this.#id}=host${this.#id}:2888:3888:observer;2181`
    this.#save(`${this.#zooCfg.replace(line, this.#text(dynamicPath) ?? '')}\n${own}`)
  }
}

export interface ConfigSetup {
  /** The first zoo.cfg, without `dataDir`. */
  readonly zooCfg: string
  readonly place?: ConfigPlace | undefined
  /**
   * Transactions that a started member has in memory. Undefined: `commitLogCount` of zoo.cfg, of
   * which the least is more than a short run writes.
   */
  readonly historyCount?: number | undefined
}

function textOf({ content }: File): string {
  return decodeUtf8(content, 0, content.length)
}
