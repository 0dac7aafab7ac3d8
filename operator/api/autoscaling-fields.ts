/** The settings and the status of the operator's autoscaler for observers. */
import { POOLS_MAX } from './limits.ts'
import { type Field, integerSchema, type ObjectSchema, type ValidationRule } from './schema.ts'

export const CONNECTIONS_PER_OBSERVER = 500
export const SCALE_UP_AFTER_SECONDS = 30

export const AUTOSCALING_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'Autoscaling',
  description:
    'Lets the operator adjust the number of observers to the load. If you set several ' +
    "targets, the operator follows the one that needs the most observers. Don't use a " +
    'HorizontalPodAutoscaler for the same pool.',
  fields: {
    minReplicas: {
      ...integerSchema(0, 20),
      default: 1,
      description:
        'Minimum number of observers. To scale down to 0, you must also set ' +
        '`targetUtilizationPercent` or `connectionsPerMember`.',
    },
    maxReplicas: {
      ...integerSchema(1, 20),
      required: true,
      description: 'Maximum number of observers.',
    },
    targetUtilizationPercent: {
      ...integerSchema(10, 80),
      description:
        'Target CPU utilization, as a percentage of the CPU that is available to a member. ' +
        'The operator adds observers when the utilization is above this target. It measures ' +
        'the voters as well as the observers, unless the pool is dedicated. Also set ' +
        '`rebalanceClients`, so that connected clients move to the new observers.',
    },
    connectionsPerMember: {
      ...integerSchema(1, 100_000),
      description:
        'Target for the average number of client connections per member. The average includes ' +
        'the voters, unless the pool is dedicated.',
    },
    connectionsPerObserver: {
      ...integerSchema(1, 100_000),
      description:
        'Target number of client connections per observer. Only connections to this pool are ' +
        `counted. Defaults to ${CONNECTIONS_PER_OBSERVER}, unless you set ` +
        '`targetUtilizationPercent` or `connectionsPerMember`.',
    },
    readLatencyMs: {
      ...integerSchema(1, 60_000),
      description:
        'Target for the 99th percentile of read latency, in milliseconds. If a busy observer ' +
        'is slower than this, the operator adds one observer.',
    },
    scaleUpAfterSeconds: {
      ...integerSchema(15, 3600),
      description:
        'How long utilization or latency must stay above its target before the operator adds ' +
        `observers. Defaults to ${SCALE_UP_AFTER_SECONDS} seconds.`,
    },
    scaleDownAfterSeconds: {
      ...integerSchema(30, 86_400),
      default: 300,
      description:
        'How long the load must stay low before the operator removes an observer. Set it to ' +
        'at least the session timeout, because the clients of a removed observer have to ' +
        'reconnect.',
    },
  },
  rules: [
    { rule: 'self.minReplicas <= self.maxReplicas', message: 'minReplicas: at most maxReplicas' },
    {
      rule: 'self.minReplicas > 0 || has(self.targetUtilizationPercent) || has(self.connectionsPerMember)',
      message:
        'minReplicas: 0 needs targetUtilizationPercent or connectionsPerMember, because the ' +
        'other targets measure only running observers',
    },
  ],
}

export const DEDICATED_RULE: ValidationRule = {
  rule: '!self.dedicated || !has(self.autoscaling) || self.autoscaling.minReplicas > 0',
  message:
    'autoscaling.minReplicas: a dedicated pool needs at least 1, because no other member serves its clients',
}

const TEXT = { kind: 'string', maxLength: 1024 } as const
const TIME = { kind: 'string', format: 'date-time' } as const
const COUNT = { ...integerSchema(0), required: true } as const

export const LOAD_SCHEMA: Field = {
  ...TEXT,
  description:
    'The utilization of the members that serve the clients, as `kubectl get` shows it. ' +
    'With autoscaling, it also shows the ' +
    'target, so `85%/60%` means a load of 85% and a target of 60%.',
}

const SUMMARY: Readonly<Record<string, Field>> = {
  reason: {
    ...TEXT,
    description:
      'The state of the autoscaler as a single word. See docs/kubernetes/observers.md for the ' +
      'possible values.',
  },
  message: { ...TEXT, description: "A human-readable description of the autoscaler's state." },
  lastStep: {
    kind: 'object',
    name: 'ScalingStep',
    description: 'The last time that the autoscaler added or removed observers.',
    fields: {
      time: {
        ...TIME,
        required: true,
        description: 'When the autoscaler changed the number of observers.',
      },
      from: { ...COUNT, description: 'Number of observers before the change.' },
      to: { ...COUNT, description: 'Number of observers after the change.' },
      generation: {
        ...COUNT,
        isInternal: true,
        description: 'The `metadata.generation` of the ZkObservers before the change.',
      },
      message: {
        ...TEXT,
        required: true,
        description: 'Why the autoscaler changed the number of observers.',
      },
    },
  },
}

export const AUTOSCALING_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'AutoscalingStatus',
  description: "The state of the operator's autoscaler.",
  fields: {
    ...SUMMARY,
    wantedReplicas: {
      ...integerSchema(0, 20),
      required: true,
      description: 'Number of observers needed for the current load.',
    },
    highSince: {
      ...TIME,
      isInternal: true,
      description: 'When utilization or latency rose above its target.',
    },
    lowSince: {
      ...TIME,
      isInternal: true,
      description: 'When the load became low enough to remove an observer.',
    },
    connections: { ...COUNT, description: 'Number of client connections to this pool.' },
    utilizationPercent: {
      ...integerSchema(0, 100),
      description:
        'Average CPU utilization of the voters, or of an observer pool that serves the same ' +
        'clients, whichever is higher.',
    },
    readLatencyMs: {
      ...integerSchema(0),
      description: 'The 99th percentile of read latency on the slowest observer, in milliseconds.',
    },
    baseline: {
      kind: 'object',
      name: 'ScalingBaseline',
      isInternal: true,
      description:
        'The load just before the last scale-up. The operator uses it to check whether the ' +
        'new observers have helped.',
      fields: {
        members: {
          ...COUNT,
          description: 'Number of members that served clients before the scale-up.',
        },
        utilizationPercent: {
          ...COUNT,
          description: 'CPU utilization of the members before the scale-up.',
        },
        readsPerSecond: { ...COUNT, description: 'Total reads per second before the scale-up.' },
      },
    },
  },
}

export const CLUSTER_AUTOSCALING_SCHEMA: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['pool'],
  maxItems: POOLS_MAX,
  description:
    'A summary for each autoscaled observer pool. The status of each ZkObservers has more ' +
    'details.',
  items: {
    kind: 'object',
    name: 'PoolScaling',
    description: "The autoscaler's state for one observer pool.",
    fields: {
      pool: { ...TEXT, required: true, description: 'Name of the ZkObservers.' },
      ...SUMMARY,
    },
  },
}

export const DRAIN_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'DrainStatus',
  isInternal: true,
  description:
    'Progress of moving clients off observers that are about to be removed. It is only ' +
    'present during a scale-down.',
  fields: {
    replicas: {
      ...COUNT,
      description: 'Number of observers that will remain after the scale-down.',
    },
    roundsLeft: {
      ...COUNT,
      description:
        'The operator disconnects clients in batches, and this is the number of batches left.',
    },
    since: { ...TIME, required: true, description: 'When the operator began to move clients.' },
    time: {
      ...TIME,
      required: true,
      description: 'When the operator last disconnected a batch of clients.',
    },
  },
}
