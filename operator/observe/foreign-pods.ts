/** Reads the pods and templates of other ZooKeeper installations. */
import type { Json } from '../api/crd.ts'
import { listAt, textAt } from '../api/read.ts'

export function serverContainer(pod: unknown): Json | undefined {
  const containers = listAt(pod, 'spec', 'containers')
  return containers.find(each => textAt(each, 'name') === 'zookeeper') ?? containers[0]
}

/**
 * Reads the server container's variables. A value that comes from a reference is returned as empty.
 */
export function serverVariables(pod: unknown): ReadonlyMap<string, string> {
  const variables = listAt(serverContainer(pod), 'env')
  return new Map(variables.map(each => [textAt(each, 'name') ?? '', textAt(each, 'value') ?? '']))
}
