/** Parts of the schema that several places share. */

import { AUTOSCALING } from './autoscaling-fields.ts'
import { MEMBER_RESOURCES } from './resource-fields.ts'
import { type Field, integer, type ListSchema, type ObjectSchema } from './schema.ts'
import { MEMBER_SERVICES, SERVICE } from './service-fields.ts'

export const STORAGE_CLASS: Field = {
  kind: 'string',
  description:
    'StorageClass of the claims. If unset, new claims get the default class. After a ' +
    'change, one voter after the other gets new claims, and its old ones are deleted.',
  maxLength: 253,
}

export const PLACEMENT: ObjectSchema = {
  kind: 'object',
  name: 'Placement',
  description: 'Rules for the nodes of the pods.',
  default: {},
  fields: {
    separateNodes: {
      kind: 'string',
      enum: ['Preferred', 'Required', 'Off'],
      default: 'Preferred',
      description: 'Run the voters, or the observers of a pool, on different nodes.',
    },
    separateZones: {
      kind: 'boolean',
      default: true,
      description: 'Spread members over zones, if nodes have zone labels.',
    },
    nodeSelector: {
      kind: 'map',
      maxProperties: 32,
      maxLength: 63,
      description: 'Labels that nodes must have.',
    },
    tolerations: {
      kind: 'list',
      items: { kind: 'foreign', type: 'core/v1 Toleration', description: 'A toleration.' },
      maxItems: 32,
      listType: 'atomic',
      description: 'Tolerated taints.',
    },
    affinity: {
      kind: 'foreign',
      type: 'core/v1 Affinity',
      description: 'Your own affinity, instead of the one from `separateNodes`.',
    },
    topologySpreadConstraints: {
      kind: 'list',
      items: {
        kind: 'foreign',
        type: 'core/v1 TopologySpreadConstraint',
        description: 'A constraint.',
      },
      maxItems: 16,
      listType: 'atomic',
      description: 'Your own constraints, instead of those from `separateZones`.',
    },
    priorityClassName: {
      kind: 'string',
      maxLength: 253,
      description: 'PriorityClass of the pods.',
    },
  },
}

export const EXTERNAL_ENDPOINT: Field = {
  kind: 'string',
  maxLength: 8192,
  description:
    'Connect string for clients outside Kubernetes, with the addresses of `memberServices`.',
}

/** Fields of a pool of observers, whether it is a ZkObservers or part of a ZkCluster. */
export const POOL_FIELDS: Readonly<Record<string, Field>> = {
  membership: {
    kind: 'string',
    enum: ['Dynamic', 'Pinned'],
    default: 'Pinned',
    description:
      '`Pinned`: observers are added and removed without a reconfiguration, and ' +
      'clients find them through their Service. `Dynamic`: /zookeeper/config names ' +
      'them, for clients that follow it.',
  },
  dedicated: {
    kind: 'boolean',
    default: false,
    description:
      'Only the Service of the pool leads to these observers. Otherwise the Service ' +
      'of the cluster does, too.',
  },
  resources: MEMBER_RESOURCES,
  placement: PLACEMENT,
  service: SERVICE,
  memberServices: MEMBER_SERVICES,
  maxUnavailable: {
    kind: 'string',
    pattern: '^([1-9][0-9]*|[1-9][0-9]?%|100%)$',
    default: '34%',
    description:
      'Number or percentage of observers that may be down at the same time in drains ' +
      'and restarts.',
  },
  autoscaling: AUTOSCALING,
}

export const CONDITIONS: ListSchema = {
  kind: 'list',
  listType: 'map',
  keys: ['type'],
  maxItems: 32,
  description: 'Conditions; docs/reference/conditions.md explains them.',
  items: {
    kind: 'object',
    name: 'Condition',
    description: 'A condition.',
    fields: {
      type: {
        kind: 'string',
        required: true,
        maxLength: 64,
        description: 'Name of the condition.',
      },
      status: {
        kind: 'string',
        required: true,
        enum: ['True', 'False', 'Unknown'],
        description: 'Whether it is true.',
      },
      reason: {
        kind: 'string',
        required: true,
        maxLength: 128,
        description: 'The reason in one word, for programs.',
      },
      message: {
        kind: 'string',
        required: true,
        maxLength: 4096,
        description: 'The reason in a sentence, for people.',
      },
      lastTransitionTime: {
        kind: 'string',
        format: 'date-time',
        required: true,
        description: 'Last change of `status`.',
      },
      observedGeneration: {
        ...integer(0),
        required: true,
        description: 'The generation of the spec that was observed.',
      },
    },
  },
}

export const OBSERVED_GENERATION: Field = {
  ...integer(0),
  description: 'The generation of the spec that this status describes.',
}
