/** Resource requests and limits of containers. */
import type { Field, ForeignSchema } from './schema.ts'

/**
 * The schema of a container's resources. The CRD validates these values itself. Otherwise
 * Kubernetes would refuse a bad value much later, when a StatefulSet is applied, and its error
 * wouldn't name the field or the value.
 */
export const RESOURCES_SCHEMA: ForeignSchema = {
  kind: 'foreign',
  type: 'core/v1 ResourceRequirements',
  description: 'Resource requests and limits of the container.',
  isWhole: true,
  fields: {
    requests: {
      kind: 'quantities',
      description: 'The resources that Kubernetes reserves for the container.',
    },
    limits: {
      kind: 'quantities',
      description: 'The maximum resources that the container may use.',
    },
    claims: {
      kind: 'list',
      items: {
        kind: 'foreign',
        type: 'core/v1 ResourceClaim',
        description: 'A reference to a resource claim of the pod.',
      },
      maxItems: 64,
      listType: 'atomic',
      description: 'Resource claims that the container uses, as in a Kubernetes container.',
    },
  },
}

/**
 * Returns the schema for a map of resources whose `memory` must be at least `leastMi` MiB. A value
 * of 0 is allowed too, because Kubernetes treats it as no limit. A value that isn't a valid
 * quantity passes this check, because a separate validation rule rejects it.
 */
function memoryFrom(leastMi: number, description: string): Field {
  const holds = (of: string): string => {
    const memory = `${of}.memory`
    const amount = `quantity(${memory})`
    return (
      `!has(${memory}) || (type(${memory}) == int ? ${memory} == 0 || ${memory} >= ${leastMi * 2 ** 20} : ` +
      `!isQuantity(${memory}) || ${memory} == '0' || !${amount}.isLessThan(quantity('${leastMi}Mi')))`
    )
  }
  const message = `memory: expected ${leastMi}Mi or more, such as 512Mi; 512m means half a byte`
  return {
    kind: 'quantities',
    hasMemoryField: true,
    description,
    newValueRules: [{ holds, message }],
  }
}

export const MEMBER_RESOURCES_SCHEMA: Field = {
  ...RESOURCES_SCHEMA,
  fields: {
    ...RESOURCES_SCHEMA.fields,
    requests: memoryFrom(1, 'The resources that Kubernetes reserves for the container.'),
    // Container runtimes can't start a container with less than 4 MiB of memory.
    limits: memoryFrom(4, 'The maximum resources that the container may use.'),
  },
  description: 'Resource requests and limits for each member.',
  default: { requests: { cpu: '100m', memory: '256Mi' }, limits: { memory: '1Gi' } },
}
