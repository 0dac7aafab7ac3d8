/**
 * Writes the files in which a reconfig is stored: beside the data, and beside zoo.cfg (disk.md
 * "Configuration files").
 */
import { fileError, fileErrorKind } from '../../../lib/base/file-errors.ts'
import type { Log } from '../../../lib/base/ports.ts'
import {
  findMember,
  hasSameMembers,
  type Membership,
  printMembership,
  printMembershipLines,
  votersOf,
} from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { Config, QuorumConfig } from '../../config/config.ts'
import {
  backupConfigPath,
  dynamicConfigPath,
  nextConfigPath,
  rewriteZooCfg,
} from '../../config/dynamic-files.ts'
import {
  type KeptMembersPaths,
  keptMembersPaths,
  withUnlistedMember,
} from '../../config/kept-members.ts'
import type { Disk } from '../../storage/disk.ts'
import { isOfReconfig } from '../../zab/membership/membership-tracker.ts'
import type { ConfigFiles } from '../ports.ts'

/** The operations on configuration files, which people edit and which may contain passwords. */
export interface ConfigDisk extends Pick<Disk, 'remove' | 'rename' | 'syncDir'> {
  /** Returns the text in whichever encoding it was saved, or undefined if the file is missing. */
  readText(path: string): Promise<string | undefined>
  /**
   * Creates or replaces a file, and syncs its content. A new file gets the permissions of the file
   * `like`, if that is given.
   */
  writeText(path: string, text: string, like?: string): Promise<void>
  /** Copies a file with its permissions. */
  copy(from: string, to: string): Promise<void>
}

/**
 * A `ConfigFiles` that writes nothing. It is used with reconfigEnabled=false, where the static
 * configuration stays in force.
 */
const NO_CONFIG_FILES: ConfigFiles = {
  writeNext: () => Promise.resolve(),
  activate: () => Promise.resolve(),
}

/** The configuration files of a member that is about to start. */
export async function openConfigFiles(
  config: Config,
  disk: ConfigDisk,
  log: Log,
): Promise<ConfigFiles> {
  const { quorum, configPath, dataDir, features } = config
  if (configPath === undefined) return NO_CONFIG_FILES
  const kept = keptMembersPaths(configPath, dataDir)
  if (!features.reconfigEnabled) {
    if (kept !== undefined) await forget(disk, kept, log)
    return NO_CONFIG_FILES
  }
  if (quorum === undefined) return NO_CONFIG_FILES
  const files = new DynamicConfigFiles(disk, configPath, quorum, kept, log)
  await files.syncFound()
  return files
}

/**
 * Deletes the membership that is stored in the data directory. This is done when reconfig is turned
 * off, because the `server.N` lines in zoo.cfg then apply. An administrator may edit those lines.
 * If we kept the stored membership, it could be outdated by the time reconfig is enabled again.
 */
async function forget(
  disk: ConfigDisk,
  { committed, next }: KeptMembersPaths,
  log: Log,
): Promise<void> {
  for (const path of [committed, next]) {
    if ((await disk.readText(path)) === undefined) continue
    await disk.remove(path)
    log.warn('the membership of an earlier reconfig is ignored: reconfigEnabled is false', { path })
  }
}

export class DynamicConfigFiles implements ConfigFiles {
  readonly #disk: ConfigDisk
  readonly #configPath: string
  readonly #quorum: QuorumConfig
  readonly #kept: KeptMembersPaths | undefined
  readonly #log: Log
  /** True until a committed configuration has listed this member. */
  #isJoining: boolean
  #committed: Membership

  /**
   * `kept` holds the paths of a second copy of the configuration, in the data directory. If `kept`
   * is undefined, the only copy is in the folder of zoo.cfg, so that folder must be as durable as
   * the data.
   */
  constructor(
    disk: ConfigDisk,
    configPath: string,
    quorum: QuorumConfig,
    kept: KeptMembersPaths | undefined,
    log: Log,
  ) {
    this.#disk = disk
    this.#configPath = configPath
    this.#quorum = quorum
    this.#kept = kept
    this.#log = log
    this.#committed = quorum.membership
    this.#isJoining = quorum.membership.version === 0n || quorum.membershipIsKept
  }

  /**
   * Makes the files durable that the start has read. The previous process may have been killed
   * between a rename and its sync, and this one won't write the same configuration again.
   */
  async syncFound(): Promise<void> {
    const paths = [this.#configPath, ...(this.#kept === undefined ? [] : [this.#kept.committed])]
    for (const path of paths) {
      await this.#disk.syncDir(folderOf(path)).catch((error: unknown) => {
        // If the folder is missing or closed to this member, the member has never written there.
        if (!['missing', 'denied', 'readOnly', 'unsupported'].includes(fileErrorKind(error)))
          throw error
      })
    }
  }

  /** Stores a proposed configuration. Rejects if the next start might find another one. */
  async writeNext(membership: Membership): Promise<void> {
    const disk = this.#disk
    if (this.#kept !== undefined) await keepNext(disk, this.#kept, membership, this.#committed)
    const path = nextConfigPath(this.#configPath)
    const write = (): Promise<void> => writeDurably(disk, path, printMembership(membership))
    // A start takes the newer of the two files, so a newer one must not stay beside zoo.cfg.
    if (((await versionIn(disk, path)) ?? 0n) <= membership.version) {
      await this.#beside('the proposed configuration cannot be written', membership, write)
      return
    }
    try {
      await write()
    } catch (error) {
      this.#log.error('a reconfig that is not in the history cannot be erased', {
        remedy: `delete ${path}, or let the member write to its folder`,
      })
      throw error
    }
  }

  /**
   * Stores a committed configuration. It writes the members to a dynamic configuration file, points
   * zoo.cfg to that file, and then removes the file with the proposed configuration.
   */
  async activate(membership: Membership, next: Membership = membership): Promise<void> {
    if (this.#kept !== undefined) {
      await keep(this.#disk, this.#kept, membership, this.#quorum)
    }
    await this.#beside('the configuration in force cannot be written', membership, () =>
      this.#activate(membership, next),
    )
    this.#committed = membership
  }

  /**
   * Calls `write`, which writes a file in the folder of zoo.cfg. If the data directory also holds
   * the configuration, a failure is harmless and is only logged. The same goes for an ensemble's
   * first configuration, which only repeats the members in zoo.cfg.
   */
  async #beside(
    complaint: string,
    membership: Membership,
    write: () => Promise<void>,
  ): Promise<void> {
    try {
      await write()
    } catch (error) {
      const kept = this.#kept?.committed
      const isNew = isOfReconfig(membership) || !hasSameMembers(membership, this.#quorum.membership)
      if (kept === undefined && isNew) throw error
      this.#log.warn(`${complaint} beside zoo.cfg`, {
        error: String(error),
        consequence:
          kept === undefined
            ? 'this member will stop at the next reconfig'
            : `a reconfig stays in ${kept}, which Apache's servers do not read`,
      })
    }
  }

  async #activate(membership: Membership, next: Membership): Promise<void> {
    const { serverId, role, observer } = this.#quorum
    const own = findMember(membership, serverId)
    if (own !== undefined) this.#isJoining = false
    // A pinned observer (`observer.isPinned`) belongs to the ensemble even if no configuration
    // lists it, and so does an observer that waits for the reconfig which adds it. Don't replace
    // their configuration files, because the new configuration has no `server.N` line for them.
    // Without that line, they couldn't start again, and the commands that read zoo.cfg would fail.
    const keepsFiles =
      own === undefined && role === 'observer' && (observer.isPinned || this.#isJoining)
    if (!keepsFiles) await this.#replaceMembers(withReturning(membership, next, serverId))
    await dropNext(this.#disk, nextConfigPath(this.#configPath), membership)
  }

  async #replaceMembers(membership: Membership): Promise<void> {
    const own = findMember(membership, this.#quorum.serverId)
    const path = dynamicConfigPath(this.#configPath, membership.version)
    const lines = printMembershipLines(membership).sort()
    await writeDurably(this.#disk, path, lines.join('\n'))
    const backup = backupConfigPath(this.#configPath)
    const isFirst =
      this.#quorum.membershipIsStatic && (await this.#disk.readText(backup)) === undefined
    if (isFirst) await this.#disk.copy(this.#configPath, backup)
    const text = await this.#disk.readText(this.#configPath)
    if (text === undefined) throw fileError('ENOENT', `open '${this.#configPath}'`)
    const rewritten = rewriteZooCfg(
      text,
      path,
      own?.clientAddress !== undefined,
      own?.secureClientAddress !== undefined,
    )
    // zoo.cfg may contain passwords, so keep its permissions.
    await writeDurably(this.#disk, this.#configPath, rewritten, this.#configPath)
  }
}

/**
 * A member that catches up may store a configuration without itself, although the `next` one adds
 * it again. It can't start without a `server.N` line, so it takes its line from `next`.
 */
function withReturning(membership: Membership, next: Membership, me: PeerId): Membership {
  const line = findMember(next, me)
  if (line === undefined || findMember(membership, me) !== undefined) return membership
  return withUnlistedMember(membership, line)
}

/**
 * The initial configuration isn't worth storing, because it only repeats the members in zoo.cfg. A
 * stored copy would also become outdated if zoo.cfg were edited while the member is down.
 */
async function keepNext(
  disk: ConfigDisk,
  { next }: KeptMembersPaths,
  membership: Membership,
  committed: Membership,
): Promise<void> {
  const isOpen = isOfReconfig(membership) && membership.version > committed.version
  if (isOpen) return writeDurably(disk, next, printMembership(membership))
  await disk.remove(next)
  await disk.syncDir(folderOf(next))
}

/**
 * Stores the configuration in the data directory if a reconfig or a recovery has changed it. The
 * parameter `started` has the configuration that the member started with.
 */
async function keep(
  disk: ConfigDisk,
  { committed, next }: KeptMembersPaths,
  membership: Membership,
  started: QuorumConfig,
): Promise<void> {
  if ((await versionIn(disk, next)) === membership.version) {
    // Rename the file instead of writing a new one, because a rename also works on a full disk.
    await renameDurably(disk, next, committed)
    return
  }
  const isChanged =
    started.membershipIsKept ||
    (await disk.readText(committed)) !== undefined ||
    voterIds(membership) !== voterIds(started.membership)
  if (isOfReconfig(membership) || isChanged)
    await writeDurably(disk, committed, printMembership(membership))
  await dropNext(disk, next, membership)
}

function voterIds(membership: Membership): string {
  return votersOf(membership)
    .map(({ id }) => id)
    .join()
}

/** Deletes the proposed configuration, unless it is newer than the committed one. */
async function dropNext(disk: ConfigDisk, path: string, committed: Membership): Promise<void> {
  if (((await versionIn(disk, path)) ?? 0n) <= committed.version) await disk.remove(path)
}

/** Returns the version in a file, or undefined if the file is missing or has none. */
async function versionIn(disk: ConfigDisk, path: string): Promise<bigint | undefined> {
  const version = /^version=([0-9a-f]+)$/m.exec((await disk.readText(path)) ?? '')?.[1]
  return version === undefined ? undefined : BigInt(`0x${version}`)
}

async function writeDurably(
  disk: ConfigDisk,
  path: string,
  text: string,
  like?: string,
): Promise<void> {
  const temporary = `${path}.tmp`
  await disk.writeText(temporary, text, like)
  await renameDurably(disk, temporary, path)
}

async function renameDurably(disk: ConfigDisk, from: string, path: string): Promise<void> {
  await disk.rename(from, path)
  await disk.syncDir(folderOf(path))
}

function folderOf(path: string): string {
  const end = Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\'))
  return end < 0 ? '.' : path.slice(0, Math.max(end, 1))
}
