/** Field definitions that are used more than once in the schemas of the custom resources. */

import { AUTOSCALING_SCHEMA } from './autoscaling-fields.ts'
import { MEMBER_RESOURCES_SCHEMA } from './resource-fields.ts'
import { type Field, integerSchema, type ListSchema, type ObjectSchema } from './schema.ts'
import { MEMBER_SERVICES_SCHEMA, SERVICE_SCHEMA } from './service-fields.ts'

export const STORAGE_CLASS_SCHEMA: Field = {
  kind: 'string',
  description:
    'StorageClass of the PVCs. If it is unset, new PVCs use the default class. If you change ' +
    'it, the operator moves one voter at a time to new PVCs, and deletes the old ones.',
  maxLength: 253,
}

export const PLACEMENT_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'Placement',
  description: 'Controls which nodes the pods are scheduled on.',
  default: {},
  fields: {
    separateNodes: {
      kind: 'string',
      enum: ['Preferred', 'Required', 'Off'],
      default: 'Preferred',
      description:
        'Whether the voters must run on different nodes. In an observer pool, this field ' +
        'keeps the pool\'s observers apart instead. In YAML, write `"Off"` in quotes, ' +
        'because it would otherwise be read as false.',
    },
    separateZones: {
      kind: 'boolean',
      default: true,
      description: 'Spreads the pods across zones, if the nodes have zone labels.',
    },
    nodeSelector: {
      kind: 'map',
      maxProperties: 32,
      maxLength: 63,
      description: 'Schedules the pods only on nodes that have these labels.',
    },
    tolerations: {
      kind: 'list',
      items: {
        kind: 'foreign',
        type: 'core/v1 Toleration',
        description: 'A Kubernetes toleration.',
      },
      maxItems: 32,
      listType: 'atomic',
      description: 'Tolerations for the pods.',
    },
    affinity: {
      kind: 'foreign',
      type: 'core/v1 Affinity',
      description:
        'Affinity rules for the pods. They apply in addition to `separateNodes`, except that ' +
        'your own `podAntiAffinity` replaces `separateNodes: Preferred`.',
    },
    topologySpreadConstraints: {
      kind: 'list',
      items: {
        kind: 'foreign',
        type: 'core/v1 TopologySpreadConstraint',
        description: 'A Kubernetes topology spread constraint.',
      },
      maxItems: 16,
      listType: 'atomic',
      description:
        'Topology spread constraints for the pods. They replace the constraint that ' +
        '`separateZones` would create.',
    },
    priorityClassName: {
      kind: 'string',
      maxLength: 253,
      description: 'PriorityClass of the pods.',
    },
  },
}

export const EXTERNAL_ENDPOINT_SCHEMA: Field = {
  kind: 'string',
  maxLength: 8192,
  description:
    'Connect string for clients outside Kubernetes. It lists the addresses of the Services ' +
    'that `memberServices` creates.',
}

/** Fields of a pool of observers, whether it is a ZkObservers or part of a ZkCluster. */
export const POOL_FIELDS: Readonly<Record<string, Field>> = {
  membership: {
    kind: 'string',
    enum: ['Dynamic', 'Pinned'],
    default: 'Pinned',
    description:
      "Whether the observers are listed in the ensemble's dynamic configuration. With " +
      "`Pinned`, they aren't listed, so scaling needs no reconfiguration, and clients find " +
      'them through a Service. With `Dynamic`, they are listed in /zookeeper/config, for ' +
      'clients that read their server list from that znode.',
  },
  dedicated: {
    kind: 'boolean',
    default: false,
    description:
      "Reserves these observers for clients of the pool's own Service. By default, the " +
      "cluster's client Service also sends clients to them. A dedicated pool can't autoscale " +
      'down to 0.',
  },
  resources: MEMBER_RESOURCES_SCHEMA,
  placement: PLACEMENT_SCHEMA,
  service: SERVICE_SCHEMA,
  memberServices: MEMBER_SERVICES_SCHEMA,
  maxUnavailable: {
    kind: 'string',
    pattern: '^([1-9][0-9]*|[1-9][0-9]?%|100%)$',
    default: '34%',
    description:
      'Number or percentage of observers that may be down at the same time during node drains ' +
      'and rolling restarts.',
  },
  autoscaling: AUTOSCALING_SCHEMA,
}

export const CONDITIONS_SCHEMA: ListSchema = {
  kind: 'list',
  listType: 'map',
  keys: ['type'],
  maxItems: 32,
  description:
    'The current conditions of this object. See docs/reference/conditions.md for their meanings.',
  items: {
    kind: 'object',
    name: 'Condition',
    description: "One aspect of the object's current state.",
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
        description: 'Whether the condition is True, False or Unknown.',
      },
      reason: {
        kind: 'string',
        required: true,
        maxLength: 128,
        description: "A machine-readable reason for the condition's status.",
      },
      message: {
        kind: 'string',
        required: true,
        maxLength: 4096,
        description: "A human-readable explanation of the condition's status.",
      },
      lastTransitionTime: {
        kind: 'string',
        format: 'date-time',
        required: true,
        description: "When the condition's status last changed.",
      },
      observedGeneration: {
        ...integerSchema(0),
        required: true,
        description: 'The `metadata.generation` that this condition is based on.',
      },
    },
  },
}

export const OBSERVED_GENERATION_SCHEMA: Field = {
  ...integerSchema(0),
  description: 'The `metadata.generation` that this status is based on.',
}
