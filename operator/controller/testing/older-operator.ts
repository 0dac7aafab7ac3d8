/** Turns the operator into an older one, for tests of rollbacks. */
import type { Schema } from '../../api/schema.ts'
import { ZK_CLUSTER } from '../../api/zk-cluster.ts'

/** Removes a field from the schema of a ZkCluster's spec. Returns a function that puts it back. */
export function forgetField(...path: readonly string[]): () => void {
  const fieldsOf = (schema: Schema | undefined): Record<string, Schema> => {
    if (schema?.kind !== 'object') throw new Error(`the spec has no field ${path.join('.')}`)
    return schema.fields
  }
  const parent = path
    .slice(0, -1)
    .reduce((fields, name) => fieldsOf(fields[name]), fieldsOf(ZK_CLUSTER.spec))
  const name = path.at(-1) ?? ''
  const field = parent[name]
  Reflect.deleteProperty(parent, name)
  return () => void Object.assign(parent, { [name]: field })
}
