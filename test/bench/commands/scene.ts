/** An ensemble with one tree, and the files that commands read about that tree. */
import { createHash } from 'node:crypto'
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { deleteSubtree } from '../../../client/subtree/delete.ts'
import { mapConcurrently } from '../../../client/subtree/requests.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { MeteredLink } from '../../../tools/test-helpers/metered-link.ts'
import { ArchiverProcess } from '../../interop/backups/commands.ts'
import { run } from '../../interop/peers/command.ts'
import { BenchEnsemble } from '../ensemble.ts'
import type { BenchServer } from '../servers.ts'

export const TOP = '/tree'
export const SUPER = 'super:secret'
/** The folder with the built programs: zk.js and the toolkits. */
export const PROGRAMS: string = join(import.meta.dirname, '..', '..', '..', 'dist', 'cli')

interface Shape {
  /** The paths below the top, parents first, for a job of the given size. */
  readonly paths: (size: number) => readonly string[]
  readonly valueBytes: number
  /** Whether each znode has lost a child, so that a copy must raise its sequence counter. */
  readonly hasLostChildren?: boolean
}

const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `/znode-${i}`)
const CHAINS = 10

export type ShapeName = 'wide' | 'deep' | 'large values' | 'lost children'

export const SHAPES: Readonly<Record<ShapeName, Shape>> = {
  wide: { paths: numbered, valueBytes: 100 },
  deep: {
    paths: size =>
      Array.from({ length: Math.ceil(size / 100) }, (_, level) =>
        numbered(CHAINS).map(path => path + '/d'.repeat(level)),
      ).flat(),
    valueBytes: 100,
  },
  'large values': { paths: size => numbered(Math.ceil(size / 100)), valueBytes: 100_000 },
  'lost children': { paths: size => numbered(size / 2), valueBytes: 100, hasLostChildren: true },
}

export class Scene {
  readonly size: number
  readonly folder: string
  readonly ensemble: BenchEnsemble
  readonly zk: ZkClient
  /** Links to the client port and to the AdminServer of `member`. */
  readonly link: MeteredLink
  readonly adminLink: MeteredLink
  /** The zxid at which the tree was complete. The files end there. */
  zxid = ''

  private constructor(
    size: number,
    folder: string,
    ensemble: BenchEnsemble,
    zk: ZkClient,
    links: readonly [MeteredLink, MeteredLink],
  ) {
    this.size = size
    this.folder = folder
    this.ensemble = ensemble
    this.zk = zk
    this.link = links[0]
    this.adminLink = links[1]
  }

  static async start(shape: ShapeName, size: number, folder: string): Promise<Scene> {
    const ensemble = await BenchEnsemble.make('ours', folder, 3)
    const digest = createHash('sha1').update(SUPER).digest('base64')
    for (const member of ensemble.members) {
      member.configure({
        reconfigEnabled: 'true',
        'dashboard.enabled': 'true',
        'dashboard.writable': 'true',
        'DigestAuthenticationProvider.superDigest': `super:${digest}`,
        // Keep all transactions in one log.
        snapCount: 100 * size,
      })
    }
    await ensemble.start()
    const member = ensemble.members[0]!
    const zk = await connect(`127.0.0.1:${member.port}`, { sessionTimeoutMs: 40_000, renew: true })
    const links = [
      await MeteredLink.to(member.port),
      await MeteredLink.to(adminPortOf(member)),
    ] as const
    const scene = new Scene(size, folder, ensemble, zk, links)
    await scene.#plant(SHAPES[shape])
    return scene
  }

  get member(): BenchServer {
    return this.ensemble.members[0]!
  }

  get address(): string {
    return `127.0.0.1:${this.member.port}`
  }

  get config(): string {
    return join(this.member.folder, 'zoo.cfg')
  }

  get adminPorts(): readonly number[] {
    return this.ensemble.members.map(adminPortOf)
  }

  get log(): string {
    return this.#largest('logs', 'log.')
  }

  get snapshot(): string {
    return this.#largest(join('state', 'version-2'), 'snapshot.')
  }

  /** Starts an archiver that writes to the new folder `name`, and waits until it has everything. */
  async archiver(name: string, programs: string = PROGRAMS): Promise<ArchiverProcess> {
    const archive = join(this.folder, name)
    mkdirSync(archive)
    const [port = 0] = await freePorts(1)
    const args = ['--interval', '0.1s', archive, this.config]
    const archiver = new ArchiverProcess(args, {}, port, this.folder, join(programs, 'zk.js'))
    archiver.start()
    await archiver.reaches(this.zk.lastZxid)
    return archiver
  }

  /** Runs `zk` without measuring it. */
  async prepare(line: string): Promise<void> {
    const args = [join(PROGRAMS, 'zk.js'), '-server', this.address, ...line.split(' ')]
    await run(process.execPath, args, { cwd: this.folder })
  }

  /** Deletes the subtree if it exists. */
  async remove(path: string): Promise<void> {
    if ((await this.zk.exists(path)) !== undefined) await deleteSubtree({ zk: this.zk }, path)
  }

  removeFile(name: string): void {
    rmSync(join(this.folder, name), { recursive: true, force: true })
  }

  async stop(): Promise<void> {
    this.link.close()
    this.adminLink.close()
    await this.zk.close()
    await this.ensemble.remove()
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Creates each znode in a transaction of its own, so that the log grows with the tree. */
  async #plant({ paths, valueBytes, hasLostChildren }: Shape): Promise<void> {
    const { zk } = this
    const archiver = await this.archiver('archive')
    const all = [TOP, ...paths(this.size).map(path => TOP + path)]
    const value = 'v'.repeat(valueBytes)
    await mapConcurrently(all, path => zk.create(path, value))
    if (hasLostChildren === true) {
      await mapConcurrently(all, path =>
        Promise.all([zk.create(`${path}/x`), zk.delete(`${path}/x`)]),
      )
    }
    this.zxid = hex(zk.lastZxid)
    await archiver.reaches(zk.lastZxid)
    await archiver.end('SIGTERM')
    cpSync(join(this.member.dataDir, 'version-2'), join(this.folder, 'logs'), { recursive: true })
    await this.prepare('restore archive state')
    await this.prepare(`export ${TOP} tree.json`)
  }

  #largest(folder: string, prefix: string): string {
    const names = readdirSync(join(this.folder, folder)).filter(name => name.startsWith(prefix))
    const sizeOf = (name: string): number => statSync(join(this.folder, folder, name)).size
    return join(folder, names.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0]!)
  }
}

function adminPortOf({ folder }: BenchServer): number {
  return Number(
    /^admin\.serverPort=(\d+)/m.exec(readFileSync(join(folder, 'zoo.cfg'), 'utf8'))?.[1],
  )
}
