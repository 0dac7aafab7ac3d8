/** The settings and the status of the operator's autoscaler for observers. */
import { POOLS_MAX } from './limits.ts'
import { type Field, integer, type ObjectSchema, type ValidationRule } from './schema.ts'

export const CONNECTIONS_PER_OBSERVER = 500
export const SCALE_UP_AFTER_SECONDS = 30

export const AUTOSCALING: ObjectSchema = {
  kind: 'object',
  name: 'Autoscaling',
  description:
    'The operator sets `replicas` according to the load. With several targets, the one that ' +
    'needs the most observers applies. Do not combine it with a HorizontalPodAutoscaler.',
  fields: {
    minReplicas: {
      ...integer(0, 20),
      default: 1,
      description:
        'Minimum number of observers. 0 needs `targetUtilizationPercent` or `connectionsPerMember`.',
    },
    maxReplicas: { ...integer(1, 20), required: true, description: 'Maximum number of observers.' },
    targetUtilizationPercent: {
      ...integer(10, 80),
      description:
        'Add observers when the members that serve the same clients use more than this share of ' +
        'the CPU that they can use. That includes the voters, unless the pool is dedicated. ' +
        'Set `rebalanceClients` too, so that connected clients move to the new observers.',
    },
    connectionsPerMember: {
      ...integer(1, 100_000),
      description:
        'Add observers when the same members have more client connections than this on average.',
    },
    connectionsPerObserver: {
      ...integer(1, 100_000),
      description:
        "Client connections for which one observer is enough. Only the pool's own connections " +
        `count. The default is ${CONNECTIONS_PER_OBSERVER}, unless one of the two targets above is set.`,
    },
    readLatencyMs: {
      ...integer(1, 60_000),
      description:
        'Above this 99th percentile of read latency on a busy observer, the operator adds one observer.',
    },
    scaleUpAfterSeconds: {
      ...integer(15, 3600),
      description:
        'How long utilization or latency must stay too high before observers are added. ' +
        `The default is ${SCALE_UP_AFTER_SECONDS}.`,
    },
    scaleDownAfterSeconds: {
      ...integer(30, 86_400),
      default: 300,
      description:
        'An observer is removed after it has not been needed for this time. Use at ' +
        'least the session timeout, because its clients must reconnect.',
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
const COUNT = { ...integer(0), required: true } as const

export const LOAD: Field = {
  ...TEXT,
  description:
    'The load for people, followed by the target of the autoscaler if there is one: `85%/60%`.',
}

const SUMMARY: Readonly<Record<string, Field>> = {
  reason: {
    ...TEXT,
    description: 'The state in one word; docs/kubernetes/observers.md explains them.',
  },
  message: { ...TEXT, description: 'The state in a sentence.' },
  lastStep: {
    kind: 'object',
    name: 'ScalingStep',
    description: 'The last change of the number of observers that the load caused.',
    fields: {
      time: { ...TIME, required: true, description: 'Time of the decision.' },
      from: { ...COUNT, description: 'Number of observers before the step.' },
      to: { ...COUNT, description: 'Number of observers after the step.' },
      generation: { ...COUNT, description: 'Generation of the ZkObservers before the step.' },
      message: { ...TEXT, required: true, description: 'The reason for the step.' },
    },
  },
}

export const AUTOSCALING_STATUS: Field = {
  kind: 'object',
  name: 'AutoscalingStatus',
  description: "The state of the operator's autoscaler.",
  fields: {
    ...SUMMARY,
    wantedReplicas: {
      ...integer(0, 20),
      required: true,
      description: 'Number of observers that the current load needs.',
    },
    highSince: { ...TIME, description: 'Since when utilization or latency has been too high.' },
    lowSince: { ...TIME, description: 'Since when fewer observers have been enough.' },
    connections: { ...COUNT, description: 'Client connections of the pool.' },
    utilizationPercent: {
      ...integer(0, 100),
      description:
        'Mean utilization of the voters, or of a pool with the same clients if that is higher.',
    },
    readLatencyMs: {
      ...integer(0),
      description: 'Highest 99th percentile of read latency among the observers.',
    },
    baseline: {
      kind: 'object',
      name: 'ScalingBaseline',
      description: 'The load before the last scale-up, until the overload has ended.',
      fields: {
        members: { ...COUNT, description: 'Number of members that served the clients.' },
        utilizationPercent: { ...COUNT, description: 'Their utilization.' },
        readsPerSecond: { ...COUNT, description: 'The reads that they served together.' },
      },
    },
  },
}

export const CLUSTER_AUTOSCALING: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['pool'],
  maxItems: POOLS_MAX,
  description: 'The pools that the operator scales. Their ZkObservers have the details.',
  items: {
    kind: 'object',
    name: 'PoolScaling',
    description: 'The state of the autoscaler of one pool.',
    fields: {
      pool: { ...TEXT, required: true, description: 'Name of the ZkObservers.' },
      ...SUMMARY,
    },
  },
}

export const DRAIN_STATUS: Field = {
  kind: 'object',
  name: 'DrainStatus',
  description: 'Present while clients move away from observers that are about to stop.',
  fields: {
    replicas: { ...COUNT, description: 'Number of observers that stay.' },
    roundsLeft: { ...COUNT, description: 'Remaining rounds in which clients are disconnected.' },
    since: { ...TIME, required: true, description: 'When the drain began.' },
    time: { ...TIME, required: true, description: 'Time of the last round.' },
  },
}
