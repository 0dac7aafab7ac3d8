/** Judges memory limits before a member restarts with them. */
import { memoryLimitForTree } from '../../node/config/memory.ts'
import { MEMBER_CONTAINER_NAME } from '../api/limits.ts'
import type { Manifest, ManifestPart } from '../api/manifest.ts'
import { parseQuantity } from '../api/quantity.ts'
import { listAt, textAt } from '../api/read.ts'
import type { ZkClusterSpec } from '../api/types.ts'

/** Container runtimes can't start a container with less memory than this. */
const LEAST_BYTES = 4 * 2 ** 20

interface Container {
  readonly name?: string
  readonly resources?: { readonly limits?: { readonly memory?: string | number } }
}

interface SetSpec {
  readonly template: {
    readonly spec: {
      readonly initContainers?: readonly Container[]
      readonly containers?: readonly Container[]
    }
  }
}

/**
 * Returns a message if a memory limit in this StatefulSet is too small for its container to start.
 * The operator has to check this, because Kubernetes accepts any limit. The first member that
 * restarted with such a limit would stay down. A typical cause is `512m`, which means half a byte.
 */
export function lowMemoryLimitWarning(set: Manifest): string | undefined {
  const { initContainers = [], containers = [] } = (set['spec'] as SetSpec).template.spec
  for (const { name, resources } of [...initContainers, ...containers]) {
    const limit = resources?.limits?.memory
    const bytes = parseQuantity(limit === undefined ? undefined : String(limit))
    // For Kubernetes, 0 means no limit.
    if (bytes === undefined || bytes === 0 || bytes >= LEAST_BYTES) continue
    return (
      `container ${name} cannot start with a memory limit of ${limit}; ` +
      'expected limits from 4Mi, such as 512Mi'
    )
  }
  return undefined
}

/** The memory that a member of this template may use. It is infinite if nothing limits it. */
export function memberMemoryLimit(
  template: ManifestPart | undefined,
  { config }: ZkClusterSpec,
): number {
  const containers = listAt(template, 'spec', 'containers')
  const member = containers.find(each => textAt(each, 'name') === MEMBER_CONTAINER_NAME)
  const limits = [
    parseQuantity(textAt(member, 'resources', 'limits', 'memory')),
    Number(config['memoryLimitInMb']) * 2 ** 20,
  ]
  return Math.min(...limits.map(bytes => bytes || Number.POSITIVE_INFINITY))
}

/** Below this memory limit, a member with such a tree refuses writes that add data. */
export function memoryNeededFor(treeBytes: number): number {
  return memoryLimitForTree(treeBytes)
}
