/**
 * Reads the memory and CPU limits of Linux's control groups, version 1 and 2. Node.js reads only
 * the group of the process itself, but systemd and Kubernetes also set limits on its ancestors.
 */
import { readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path/posix'

/** Returns '' for a file that cannot be read. */
export type ReadFile = (path: string) => string

export const readSystemFile: ReadFile = path => {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

/**
 * For each cgroup version, `files` are the files that hold the limits. `used` matches the lines of
 * memory.stat that count memory which the kernel can't reclaim.
 */
const VERSIONS = {
  1: { files: ['memory.limit_in_bytes'], used: /^total_(?:rss|shmem) (\d+)$/gm },
  2: { files: ['memory.max', 'memory.high'], used: /^(?:anon|shmem|sock) (\d+)$/gm },
} as const

export interface MemoryLimit {
  readonly bytes: number
  /**
   * Returns how much more memory can be used before this limit is reached. Unlike
   * `process.availableMemory`, it counts the page cache as free memory.
   */
  readonly freeBytes: () => number
}

interface Group {
  readonly version: 1 | 2
  /**
   * The group's folder, followed by the folders of those ancestor groups that are visible in the
   * mounted file system.
   */
  readonly folders: readonly string[]
}

export class ControlGroup {
  readonly #read: ReadFile
  readonly #currentGroup: () => Group | undefined
  #group: Group | undefined = undefined

  constructor(read: ReadFile = readSystemFile) {
    this.#read = read
    this.#currentGroup = followGroup('memory', read)
  }

  /** The smallest limit that applies now, or Infinity if there is none. */
  limitBytes(): number {
    const limits = this.limits().map(({ bytes }) => bytes)
    // With cgroup version 1, also check `hierarchical_memory_limit`. It includes the limits of
    // ancestor groups whose folders aren't visible inside a container.
    const hidden = this.#group?.version === 1 ? this.#statistic('hierarchical_memory_limit') : 0
    return Math.min(hidden || Number.POSITIVE_INFINITY, ...limits)
  }

  /** The limits of the group and of its ancestors. */
  limits(): readonly MemoryLimit[] {
    this.#group = this.#currentGroup()
    const { version = 2, folders = [] } = this.#group ?? {}
    const { files, used } = VERSIONS[version]
    return folders.flatMap(folder => {
      const values = files.map(file => Number(this.#read(join(folder, file))))
      const bytes = Math.min(...values.filter(value => value > 0))
      const freeBytes = (): number => {
        const uses = [...this.#read(join(folder, 'memory.stat')).matchAll(used)]
        return uses.reduce((free, [, each]) => free - Number(each), bytes)
      }
      return Number.isSafeInteger(bytes) ? { bytes, freeBytes } : []
    })
  }

  /** The buffers of the group's sockets. Only version 2 counts them towards the limit. */
  socketBytes(): number {
    return this.#group?.version === 2 ? this.#statistic('sock') : 0
  }

  /**
   * Reads a value from the group's memory.stat. A group doesn't have that file if the memory
   * controller isn't enabled for it. The value is then read from the nearest ancestor that has the
   * file.
   */
  #statistic(key: string): number {
    for (const folder of this.#group?.folders ?? []) {
      const text = this.#read(join(folder, 'memory.stat'))
      if (text !== '') return Number(new RegExp(`^${key} (\\d+)$`, 'm').exec(text)?.[1] ?? 0)
    }
    return 0
  }
}

export class CpuLimit {
  readonly #read: ReadFile
  readonly #currentGroup: () => Group | undefined

  constructor(read: ReadFile = readSystemFile) {
    this.#read = read
    this.#currentGroup = followGroup('cpu', read)
  }

  /** The smallest quota of the group and its ancestors. Infinite if there is none. */
  cores(): number {
    const { version, folders = [] } = this.#currentGroup() ?? {}
    const files = version === 1 ? ['cpu.cfs_quota_us', 'cpu.cfs_period_us'] : ['cpu.max']
    const quotas = folders.map(folder => {
      const [quota, period] = files.flatMap(file => this.#read(join(folder, file)).split(' '))
      return Number(quota) / Number(period)
    })
    return Math.min(...quotas.filter(cores => cores > 0))
  }
}

/**
 * Returns a function that gives the current control group of the process. It looks the group up
 * again whenever an administrator has moved the running process to another group.
 */
function followGroup(controller: 'memory' | 'cpu', read: ReadFile): () => Group | undefined {
  let known = ''
  let group: Group | undefined
  return () => {
    const membership = read('/proc/self/cgroup')
    if (membership !== known && membership !== '') {
      group = findGroup(controller, membership, read('/proc/self/mountinfo'))
      known = membership
    }
    return group
  }
}

/** See cgroups(7) and proc_pid_mountinfo(5). */
function findGroup(
  controller: 'memory' | 'cpu',
  membership: string,
  mounts: string,
): Group | undefined {
  const entry = new RegExp(`^\\d+:(?:[^:\\n]*,)?${controller}(?:,[^:\\n]*)?:(.*)$`, 'm')
  const ofVersion1 = entry.exec(membership)?.[1]
  const path = ofVersion1 ?? /^0::(.*)$/m.exec(membership)?.[1]
  const version = ofVersion1 === undefined ? 2 : 1
  const type = version === 1 ? new RegExp(` - cgroup \\S+ \\S*\\b${controller}\\b`) : / - cgroup2 /
  const lines = mounts.split('\n').filter(line => type.test(line))
  const mount = lines.findLast(line => line.includes(' /sys/fs/cgroup')) ?? lines[0]
  const [, , , root, top] = mount?.split(' ') ?? []
  if (path === undefined || root === undefined || top === undefined) return undefined
  const below = relative(root, path)
  const folders = [below.startsWith('..') ? top : join(top, below)]
  for (let folder = folders[0]!; folder.length > top.length; )
    folders.push((folder = dirname(folder)))
  return { version, folders }
}
