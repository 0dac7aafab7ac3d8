/** Detects typos in memory limits, such as `512m`, which means half a byte, instead of `512M`. */
import type { Manifest } from '../api/manifest.ts'
import { parseQuantity } from '../api/quantity.ts'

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
 * restarted with such a limit would stay down.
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
