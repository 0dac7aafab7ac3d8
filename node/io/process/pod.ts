/** Runs a member in a pod. node/config/pod.ts decides how its disk is prepared. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ADOPT_VARIABLE, dataDirOn } from '../../config/adopted-disk.ts'
import { type ForeignDisk, RESTORED_FROM_FILE } from '../../config/foreign-disk.ts'
import { type PodStart, planPodStart } from '../../config/pod.ts'
import { ownDomain } from '../../config/pod-domain.ts'
import { hasLogVolume, type PodDisk, type PodEnvironment } from '../../config/pod-facts.ts'
import { RESTORED_EPOCH_FILE } from '../../member/recovery/restored-sessions.ts'
import { EPOCH_FILES } from '../../storage/metadata/epoch-files.ts'
import { RECORD_FILES } from '../../storage/metadata/side-files.ts'
import { makeDirs } from '../disk/make-dirs.ts'
import { LOG_MARK } from '../disk/start-files.ts'
import { writeWholeFile } from '../disk/whole-file.ts'
import { writeAccessProblem } from '../disk/write-access.ts'
import { EXIT_DATA_DIR, EXIT_INVALID } from './exit-codes.ts'

export interface PodPaths {
  readonly data: string
  readonly log: string
  /** The mount path of the immutable ConfigMap, which contains zoo.cfg. */
  readonly config: string
  /** The mount path of the ConfigMap that the operator updates as the cluster's state changes. */
  readonly ensemble: string
  /** The hosts file, into which the kubelet writes the pod's full DNS name. */
  readonly hosts: string
}

export const POD_PATHS: PodPaths = {
  data: '/data',
  log: '/datalog',
  config: '/etc/zkcluster/config',
  ensemble: '/etc/zkcluster/ensemble',
  hosts: '/etc/hosts',
}

export interface PreparedPod {
  readonly id: number
  /** The zoo.cfg to start with. */
  readonly configPath: string
  /**
   * The file with the settings that can change while the member runs. The member reads it
   * periodically.
   */
  readonly settingsPath: string
  /**
   * The DNS domain of the new ensemble's pods. It is set only if this member started during a
   * migration.
   */
  readonly migrating?: string
}

const ASK_AGAIN_MS = 2000

/** Waits until the operator lets the member start. Ends the process if that can never happen. */
export async function preparePod(
  environment: ReadonlyMap<string, string>,
  mounts: PodPaths = POD_PATHS,
): Promise<PreparedPod> {
  const paths = { ...mounts, data: dataDirOn(mounts.data, environment.get(ADOPT_VARIABLE)) }
  let lastPrinted = ''
  for (;;) {
    const world = readWorld(environment, paths)
    const hasLog = hasLogVolume(world)
    const denied = writeAccessProblem(foldersOf(mounts.data, paths, hasLog))
    if (denied !== undefined) refuse(denied, EXIT_DATA_DIR)
    const start = planPodStart(world, readDisk(mounts.data, paths, hasLog))
    if (start.do === 'start') {
      const { migrating } = world
      return { ...begin(start, paths, hasLog), ...(migrating === undefined ? {} : { migrating }) }
    }
    if (start.do === 'refuse') refuse(start.reason, EXIT_INVALID)
    if (start.reason !== lastPrinted) process.stdout.write(`${start.reason}\n`)
    lastPrinted = start.reason
    await new Promise(resolve => setTimeout(resolve, ASK_AGAIN_MS))
  }
}

/**
 * Prints the reason and exits. Kubernetes keeps a container's last output, and the cluster's status
 * quotes it.
 */
function refuse(reason: string, code: number): never {
  process.stderr.write(`${reason}\n`)
  process.exit(code)
}

/** The folders that a member writes to. `volume` is the mount point of the data volume. */
function foldersOf(volume: string, { data, log }: PodPaths, hasLog: boolean): readonly string[] {
  const roots = [existsSync(data) ? data : volume, ...(hasLog ? [log] : [])]
  return [...roots.flatMap(root => [root, join(root, 'version-2')]), join(data, 'conf')]
}

function readWorld(environment: ReadonlyMap<string, string>, paths: PodPaths): PodEnvironment {
  const text = (name: string): string => environment.get(name) ?? ''
  return {
    podName: text('POD_NAME'),
    firstId: Number(text('ZK_POD_FIRST_ID') || '1'),
    isVoter: text('ZK_POD_ROLE') !== 'observer',
    isPinned: text('ZK_POD_PINNED') === 'true',
    isEphemeral: text('ZK_POD_EPHEMERAL') === 'true',
    domain: ownDomain(text('ZK_POD_DOMAIN'), text('POD_NAME'), read(paths.hosts) ?? ''),
    zooCfg: read(join(paths.config, 'zoo.cfg')) ?? '',
    members: read(join(paths.ensemble, 'members')) ?? '',
    firstStartUntil: readNumber(join(paths.ensemble, 'first-start-until')),
    firstStartOf: read(join(paths.ensemble, 'first-start-of'))?.trim(),
    wipe: read(join(paths.ensemble, 'wipe')) ?? '',
    restored: read(join(paths.ensemble, 'restored')) ?? '',
    inherited: read(join(paths.ensemble, 'inherited')) ?? '',
    createdAt: readNumber(join(paths.ensemble, 'created-at')),
    migrating: read(join(paths.ensemble, 'migrating'))?.trim(),
    nowSeconds: Math.floor(Date.now() / 1000),
  }
}

function readDisk(volume: string, paths: PodPaths, hasLog: boolean): PodDisk {
  const zooCfg = read(join(paths.data, 'conf', 'zoo.cfg'))
  const isMarked = existsSync(join(paths.log, LOG_MARK))
  const myid = read(join(paths.data, 'myid'))
  return {
    myid,
    zooCfg,
    dynamicCfg: readDynamic(paths.data, zooCfg),
    hasData: hasFiles(join(paths.data, 'version-2')),
    epoch: readNumber(join(paths.data, 'version-2', EPOCH_FILES.current)),
    // When the volumes are prepared, the data volume gets `myid` and zoo.cfg, and the log volume
    // gets a marker file. So the transaction log is lost if those two files exist but the marker
    // file doesn't.
    isLogLost: hasLog && myid !== undefined && zooCfg !== undefined && !isMarked,
    wipedAt: read(join(paths.data, 'conf', 'wiped-at'))?.trim(),
    restored: read(join(paths.data, 'conf', 'restored'))?.trim(),
    firstStartOf: read(join(paths.data, 'conf', 'first-start-of'))?.trim(),
    ...(zooCfg === undefined && !isMarked ? { foreign: readForeign(volume, paths, hasLog) } : {}),
  }
}

function readForeign(volume: string, { data, log }: PodPaths, hasLog: boolean): ForeignDisk {
  const has = (root: string, kind: string): boolean =>
    list(join(root, 'version-2')).some(name => name.startsWith(kind))
  // Look for ZooKeeper data outside our data directory. Other ZooKeeper images use different
  // layouts, so their data may be at the top of the volume or in one of its subfolders.
  const [plain, bitnami] = [volume, dataDirOn(volume, 'Bitnami')].map(at => join(at, 'version-2'))
  const elsewhere = [
    volume,
    ...(hasLog ? [volume, log] : [volume]).flatMap(root =>
      list(root).map(name => join(root, name)),
    ),
  ]
    .filter(folder => folder !== data)
    .map(folder => join(folder, 'version-2'))
    // Skip folders that can't be read, such as lost+found.
    .find(path => existsSync(path) && hasFiles(path))
  return {
    data: { hasSnapshots: has(data, 'snapshot.'), hasLogs: has(data, 'log.') },
    hasLogsApart: hasLog ? has(log, 'log.') : undefined,
    elsewhere,
    fitsWith: elsewhere === bitnami ? 'Bitnami' : elsewhere === plain ? '' : undefined,
    isFromBackup: existsSync(join(data, RESTORED_FROM_FILE)),
  }
}

function begin(
  start: Extract<PodStart, { do: 'start' }>,
  paths: PodPaths,
  hasLog: boolean,
): PreparedPod {
  const conf = join(paths.data, 'conf')
  if (start.wipe !== undefined) {
    process.stdout.write(`the disk is wiped: ${start.wipe.version}\n`)
    empty(paths.data)
    if (hasLog) empty(paths.log)
  }
  if (start.isCopy) {
    process.stdout.write('the disk is that of another ensemble: only its data is kept\n')
    if (start.epoch !== undefined) forgetEnsemble(join(paths.data, 'version-2'), start.epoch)
    // Keep the old zoo.cfg and its dynamic files until the new zoo.cfg is written. They list the
    // old members, which is how we recognise a disk from another ensemble. If the member crashes
    // before the new zoo.cfg exists, the next start needs that list again.
    const others = list(conf).filter(name => !/^zoo\.cfg(\.dynamic\.[0-9a-f]+)?$/.test(name))
    for (const name of others) rmSync(join(conf, name), { recursive: true })
  }
  makeDirs(conf)
  if (start.wipe !== undefined) write(join(conf, 'wiped-at'), `${start.wipe.version}\n`)
  // Write the log volume's marker file before zoo.cfg. In the other order, a crash in between would
  // leave a zoo.cfg without a marker file, and the next start would conclude that the transaction
  // log is lost.
  if (hasLog) write(join(paths.log, LOG_MARK), `${start.id}\n`)
  const configPath = join(conf, 'zoo.cfg')
  write(configPath, start.zooCfg)
  if (start.isCopy) {
    for (const name of list(conf)) if (name !== 'zoo.cfg') rmSync(join(conf, name))
  }
  if (start.initialize) {
    write(join(hasLog ? paths.log : paths.data, 'initialize'), '')
  }
  // Write `myid` after all the files above, because its presence means that the disk is completely
  // prepared.
  write(join(paths.data, 'myid'), `${start.id}\n`)
  // The file `restored` records that a disk from a restore has been prepared, so write it only
  // after `myid`. If the member crashes before that, the next start prepares the disk again.
  if (start.restored !== undefined) {
    write(join(conf, 'restored'), `${start.restored}\n`)
  }
  if (start.firstStartOf !== undefined) {
    write(join(conf, 'first-start-of'), `${start.firstStartOf}\n`)
  }
  return { id: start.id, configPath, settingsPath: join(paths.ensemble, 'settings') }
}

/** Writes a file, unless it already has this content. */
function write(path: string, text: string): void {
  if (read(path) !== text) writeWholeFile(path, text)
}

/** Prepares the data in `directory` for use by a new ensemble, whose epochs begin after `epoch`. */
function forgetEnsemble(directory: string, epoch: number): void {
  // Delete the files that identify the old ensemble. Otherwise the old and the new ensemble
  // couldn't be told apart.
  for (const name of Object.values(RECORD_FILES)) rmSync(join(directory, name), { force: true })
  writeWholeFile(join(directory, RESTORED_EPOCH_FILE), String(epoch))
  const accepted = join(directory, EPOCH_FILES.accepted)
  write(accepted, String(Math.max(epoch, readNumber(accepted) ?? 0)))
}

/** Deletes everything in a directory except `lost+found`. */
function empty(directory: string): void {
  for (const name of list(directory)) {
    if (name !== 'lost+found') rmSync(join(directory, name), { recursive: true })
  }
}

function hasFiles(directory: string): boolean {
  return list(directory).length > 0
}

/** Names in a directory; empty if it does not exist. */
function list(directory: string): readonly string[] {
  try {
    return readdirSync(directory)
  } catch (error) {
    if (isAbsent(error)) return []
    throw error
  }
}

function read(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    if (isAbsent(error)) return undefined
    throw error
  }
}

function readNumber(path: string): number | undefined {
  const text = read(path)?.trim() ?? ''
  return /^\d+$/.test(text) ? Number(text) : undefined
}

function isAbsent(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOENT' || code === 'ENOTDIR'
}

/**
 * Reads the dynamic configuration file that zoo.cfg names. The path may be outdated if the disk has
 * been moved, so we look for a file with that name next to zoo.cfg. We also look next to `myid`,
 * because Pravega's operator puts the file there on its first server.
 */
function readDynamic(data: string, zooCfg: string | undefined): string | undefined {
  const name = /^dynamicConfigFile=.*?([^/\n]+)$/m.exec(zooCfg ?? '')?.[1]
  return name === undefined ? undefined : (read(join(data, 'conf', name)) ?? read(join(data, name)))
}
