/** A control group with a memory limit for each member. The kernel kills one that exceeds it. */

import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import { loopback, type Place, type Route } from '../ensemble/ensemble.ts'
import { ALLOCATOR_SETTING } from '../harness/allocator.ts'
import { checkWritable, skipBecause } from '../harness/capabilities.ts'

const ROOT = '/sys/fs/cgroup'
const IS_VERSION_1 = existsSync(join(ROOT, 'memory'))

/** Options of a test that needs groups. */
export const WITH_GROUPS: { skip: string | false } = { skip: skipReason() ?? false }

function skipReason(): string | undefined {
  if (process.getuid?.() !== 0 || !existsSync(ROOT))
    return skipBecause('control groups need Linux and root')
  const readOnly = checkWritable(parentGroup())
  if (IS_VERSION_1 || readOnly !== undefined) return readOnly
  const controllers = readFileSync(join(ROOT, 'cgroup.subtree_control'), 'utf8')
  return controllers.includes('memory')
    ? undefined
    : skipBecause('control groups have no memory controller')
}

/** In version 2, a group with processes cannot have limited groups below it. */
function parentGroup(): string {
  if (!IS_VERSION_1) return ROOT
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? ''
  const group = join(ROOT, 'memory', own)
  return existsSync(group) ? group : join(ROOT, 'memory')
}

/** It is a route only because a route may start the processes. */
export class MemoryGroups implements Route {
  readonly isSameForAll = true
  readonly #limitsMb: readonly number[]
  readonly #leaf: string

  /** `parent`: the member is in a group without a limit below the limited one, as in a slice. */
  constructor(limitsMb: readonly number[], limited: 'own' | 'parent' = 'own') {
    this.#limitsMb = limitsMb
    this.#leaf = limited === 'own' ? '' : 'leaf'
  }

  async prepare(): Promise<void> {
    for (const [i, limitMb] of this.#limitsMb.entries()) {
      const group = groupOf(i + 1)
      mkdirSync(join(group, this.#leaf), { recursive: true })
      if (!IS_VERSION_1 && this.#leaf !== '')
        writeFileSync(join(group, 'cgroup.subtree_control'), '+memory')
      // With swap, a member above its limit would survive.
      const swap = join(group, IS_VERSION_1 ? 'memory.swappiness' : 'memory.swap.max')
      if (existsSync(swap)) writeFileSync(swap, '0')
      this.setLimit(i + 1, limitMb)
    }
  }

  setLimit(id: number, limitMb: number): void {
    const file = IS_VERSION_1 ? 'memory.limit_in_bytes' : 'memory.max'
    writeFileSync(join(groupOf(id), file), String(limitMb * 2 ** 20))
  }

  addressesOf(_from: number, to: Place): readonly QuorumAddress[] {
    return loopback(to.ports)
  }

  prefixOf(id: number): readonly string[] {
    const enter = [
      'sh',
      '-c',
      'echo $$ > "$0" && exec "$@"',
      join(groupOf(id), this.#leaf, 'cgroup.procs'),
    ]
    return ['env', ALLOCATOR_SETTING, ...enter]
  }

  stop(): void {
    for (const i of this.#limitsMb.keys()) {
      for (const leaf of new Set([this.#leaf, ''])) rmdirSync(join(groupOf(i + 1), leaf))
    }
  }
}

function groupOf(id: number): string {
  return join(parentGroup(), `zkcluster-${process.pid}-${id}`)
}

/** The memory of a process that is not backed by files, in MiB. */
export function anonymousMib(pid: number): number {
  const status = readSystemFile(`/proc/${pid}/status`)
  return Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1] ?? 0) / 1024
}
