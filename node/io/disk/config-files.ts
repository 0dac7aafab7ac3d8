/**
 * Where a reconfiguration is stored: beside the data, and beside zoo.cfg (disk.md
 * "Configuration files").
 */
import { existsSync, rmSync } from 'node:fs'
import { copyFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Log } from '../../../lib/base/ports.ts'
import {
  type Member,
  type Membership,
  printMembership,
  printMembershipLines,
  votersOf,
} from '../../../lib/wire/config-string.ts'
import { counterOf, zxid } from '../../../lib/wire/ids.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import {
  backupConfigPath,
  dynamicConfigPath,
  nextConfigPath,
  rewriteZooCfg,
} from '../../config/dynamic-files.ts'
import { type KeptMembersPaths, keptMembersPaths } from '../../config/kept-members.ts'
import type { ConfigFiles } from '../../member/ports.ts'
import { syncDir } from './sync-dir.ts'
import { readText } from './text-file.ts'

/**
 * A `ConfigFiles` that writes nothing. It is used with reconfigEnabled=false, where the static
 * configuration stays in force.
 */
const NO_CONFIG_FILES: ConfigFiles = {
  writeNext: () => Promise.resolve(),
  activate: () => Promise.resolve(),
}

/** The configuration files of a member that is about to start. */
export function configFilesOf(config: Config, log: Log): ConfigFiles {
  const { quorum, configPath, dataDir, features } = config
  if (configPath === undefined) return NO_CONFIG_FILES
  const kept = keptMembersPaths(configPath, dataDir)
  if (!features.reconfigEnabled) {
    if (kept !== undefined) forget(kept, log)
    return NO_CONFIG_FILES
  }
  if (quorum === undefined) return NO_CONFIG_FILES
  return new DynamicConfigFiles(configPath, quorum, kept, log)
}

/**
 * Deletes the membership that is stored in the data directory. This is done when reconfig is turned
 * off, because the `server.N` lines in zoo.cfg then apply. An administrator may edit those lines.
 * If we kept the stored membership, it could be outdated by the time reconfig is enabled again.
 */
function forget({ committed, next }: KeptMembersPaths, log: Log): void {
  for (const path of [committed, next]) {
    if (!existsSync(path)) continue
    rmSync(path)
    log.warn('the membership of an earlier reconfig is ignored: reconfigEnabled is false', { path })
  }
}

export class DynamicConfigFiles implements ConfigFiles {
  readonly #configPath: string
  readonly #quorum: QuorumConfig
  readonly #kept: KeptMembersPaths | undefined
  readonly #log: Log
  /**
   * The most recent write. Each write waits for the previous one, because they all use the same
   * files.
   */
  #written: Promise<void> = Promise.resolve()

  /**
   * `kept` holds the paths of a second copy of the configuration, in the data directory. If `kept`
   * is undefined, the only copy is in the folder of zoo.cfg, so that folder must be as durable as
   * the data.
   */
  constructor(
    configPath: string,
    quorum: QuorumConfig,
    kept: KeptMembersPaths | undefined,
    log: Log,
  ) {
    this.#configPath = configPath
    this.#quorum = quorum
    this.#kept = kept
    this.#log = log
  }

  /** Stores a proposed configuration. Rejects if the next start might not find it. */
  writeNext(membership: Membership): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#kept !== undefined) await keepNext(this.#kept, membership)
      const path = nextConfigPath(this.#configPath)
      await this.#beside('the proposed configuration cannot be written', () =>
        writeDurably(path, printMembership(membership)),
      )
    })
  }

  /**
   * Stores a committed configuration. It writes the members to a dynamic configuration file, points
   * zoo.cfg to that file, and then removes the file with the proposed configuration.
   */
  activate(membership: Membership): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#kept !== undefined) await keep(this.#kept, membership, this.#quorum.membership)
      await this.#beside('the configuration in force cannot be written', () =>
        this.#activate(membership),
      )
    })
  }

  /**
   * Calls `write`, which writes a file in the folder of zoo.cfg. If the data directory also holds
   * the configuration, a failure is harmless and is only logged.
   */
  async #beside(complaint: string, write: () => Promise<void>): Promise<void> {
    try {
      await write()
    } catch (error) {
      if (this.#kept === undefined) throw error
      this.#log.warn(`${complaint} beside zoo.cfg`, {
        error: String(error),
        consequence: `a reconfig stays in ${this.#kept.committed}, which Apache's servers do not read`,
      })
    }
  }

  #inTurn(write: () => Promise<void>): Promise<void> {
    const done = this.#written.then(write)
    this.#written = done.catch(() => {})
    return done
  }

  async #activate(membership: Membership): Promise<void> {
    const { serverId, role, observer } = this.#quorum
    const own = membership.members.find(member => member.id === serverId)
    // A pinned observer (`observer.isPinned`) stays in the ensemble even if a reconfig doesn't list
    // it. Don't replace its configuration files in that case, because the new configuration has no
    // `server.N` line for this observer. Without that line, the observer couldn't start again, and
    // the commands that read its zoo.cfg would fail.
    const keepsFiles = own === undefined && role === 'observer' && observer.isPinned
    if (!keepsFiles) await this.#replaceMembers(membership, own)
    await dropNext(nextConfigPath(this.#configPath), membership)
  }

  async #replaceMembers(membership: Membership, own: Member | undefined): Promise<void> {
    const path = dynamicConfigPath(this.#configPath, membership.version)
    const lines = printMembershipLines(membership).sort()
    await writeDurably(path, lines.join('\n'))
    const backup = backupConfigPath(this.#configPath)
    const isFirst = this.#quorum.membershipIsStatic && !existsSync(backup)
    if (isFirst) await copyFile(this.#configPath, backup)
    const text = readText(this.#configPath)
    const rewritten = rewriteZooCfg(
      text,
      path,
      own?.clientAddress !== undefined,
      own?.secureClientAddress !== undefined,
    )
    // zoo.cfg may contain passwords, so keep its permissions.
    const { mode } = await stat(this.#configPath)
    await writeDurably(this.#configPath, rewritten, mode & 0o777)
  }
}

/**
 * Checks whether a configuration comes from a reconfig, rather than being the initial one. The
 * initial configuration isn't worth storing, because it only repeats the members in zoo.cfg. A
 * stored copy would also become outdated if zoo.cfg were edited while the member is down.
 */
function isOfReconfig({ version }: Membership): boolean {
  return counterOf(zxid(version)) !== 0
}

async function keepNext({ next }: KeptMembersPaths, membership: Membership): Promise<void> {
  if (isOfReconfig(membership)) await writeDurably(next, printMembership(membership))
  else await rm(next, { force: true })
}

/**
 * Stores the configuration in the data directory if a reconfig or a recovery has changed it. The
 * parameter `filed` is the configuration that the member started with.
 */
async function keep(
  { committed, next }: KeptMembersPaths,
  membership: Membership,
  filed: Membership,
): Promise<void> {
  if (versionIn(next) === membership.version) {
    // Rename the file instead of writing a new one, because a rename also works on a full disk.
    await renameDurably(next, committed)
    return
  }
  const isChanged = existsSync(committed) || voterIds(membership) !== voterIds(filed)
  if (isOfReconfig(membership) || isChanged)
    await writeDurably(committed, printMembership(membership))
  await dropNext(next, membership)
}

function voterIds(membership: Membership): string {
  return votersOf(membership)
    .map(({ id }) => id)
    .join()
}

/** Deletes the proposed configuration, unless it is newer than the committed one. */
async function dropNext(path: string, committed: Membership): Promise<void> {
  if ((versionIn(path) ?? 0n) <= committed.version) await rm(path, { force: true })
}

/** Returns the version in a file, or undefined if the file is missing or has none. */
function versionIn(path: string): bigint | undefined {
  if (!existsSync(path)) return undefined
  const version = /^version=([0-9a-f]+)$/m.exec(readText(path))?.[1]
  return version === undefined ? undefined : BigInt(`0x${version}`)
}

async function writeDurably(path: string, text: string, mode: number = 0o644): Promise<void> {
  const temporary = `${path}.tmp`
  await writeFile(temporary, text, { mode, flush: true })
  await renameDurably(temporary, path)
}

async function renameDurably(from: string, path: string): Promise<void> {
  await rename(from, path)
  await syncDir(dirname(path))
}
