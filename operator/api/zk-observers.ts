/** The kind ZkObservers. */
import { CONDITIONS, EXTERNAL_ENDPOINT, OBSERVED_GENERATION, POOL_FIELDS } from './fields.ts'
import { column, integer, type Resource } from './schema.ts'
import { NAME_RULES } from './zk-cluster.ts'

export const ZK_OBSERVERS: Resource = {
  kind: 'ZkObservers',
  plural: 'zkobservers',
  singular: 'zkobservers',
  shortNames: ['zkobs'],
  description:
    'A pool of observers of a ZkCluster in the same namespace. `kubectl scale` and ' +
    'autoscalers can change its size.',
  rules: NAME_RULES,
  spec: {
    kind: 'object',
    name: 'ZkObserversSpec',
    description:
      'The desired pool. The ZkCluster has the image, the configuration and the ' +
      'settings of pods.',
    fields: {
      cluster: {
        kind: 'string',
        required: true,
        minLength: 1,
        maxLength: 63,
        description: 'Name of the ZkCluster. Cannot be changed.',
        rules: [{ rule: 'self == oldSelf', message: 'cluster: cannot be changed' }],
      },
      replicas: {
        ...integer(0, 20),
        default: 1,
        description: 'Number of observers. Autoscalers set it through the scale subresource.',
      },
      ...POOL_FIELDS,
    },
  },
  status: {
    kind: 'object',
    name: 'ZkObserversStatus',
    description: 'The state that the operator last observed.',
    fields: {
      observedGeneration: OBSERVED_GENERATION,
      conditions: CONDITIONS,
      replicas: { ...integer(0, 1000), description: 'Number of observers with a pod.' },
      readyReplicas: { ...integer(0, 1000), description: 'Number of observers that are ready.' },
      selector: {
        kind: 'string',
        maxLength: 1024,
        description: "Label selector for the pool's pods.",
      },
      externalEndpoint: EXTERNAL_ENDPOINT,
      firstId: { ...integer(0, 255), description: 'Id of the first observer; the others follow.' },
      autoscaling: {
        kind: 'object',
        name: 'AutoscalingStatus',
        description: "The figures of the operator's autoscaler.",
        fields: {
          wantedReplicas: {
            ...integer(0, 20),
            required: true,
            description: 'Number of observers that the current load needs.',
          },
          lowSince: {
            kind: 'string',
            format: 'date-time',
            description: 'Since when fewer observers have been enough.',
          },
          connections: {
            ...integer(0),
            required: true,
            description: 'Client connections of the pool.',
          },
          readLatencyMs: {
            ...integer(0),
            description: 'Highest 99th percentile of read latency among the observers.',
          },
        },
      },
    },
  },
  columns: [
    column('Cluster', 'string', '.spec.cluster', 'The ZkCluster.'),
    column('Ready', 'integer', '.status.readyReplicas', 'Number of observers that are ready.'),
    column('Desired', 'integer', '.spec.replicas', 'Desired number of observers.'),
    column(
      'Membership',
      'string',
      '.spec.membership',
      'Whether the configuration names the observers.',
    ),
    column('Age', 'date', '.metadata.creationTimestamp', 'Time of creation.'),
  ],
  scale: {
    specReplicasPath: '.spec.replicas',
    statusReplicasPath: '.status.replicas',
    labelSelectorPath: '.status.selector',
  },
}
