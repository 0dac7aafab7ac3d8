/** The kind ZkObservers. */
import { AUTOSCALING_STATUS, DEDICATED_RULE, DRAIN_STATUS, LOAD } from './autoscaling-fields.ts'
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
    rules: [DEDICATED_RULE],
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
      load: LOAD,
      autoscaling: AUTOSCALING_STATUS,
      drain: DRAIN_STATUS,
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
    column('Load', 'string', '.status.load', 'The load, and the target of the autoscaler.'),
    column('Scaling', 'string', '.status.autoscaling.reason', 'The state of the autoscaler.'),
    column('Age', 'date', '.metadata.creationTimestamp', 'Time of creation.'),
    column(
      'Last step',
      'string',
      '.status.autoscaling.lastStep.message',
      'Why the pool was last scaled.',
    ),
  ],
  scale: {
    specReplicasPath: '.spec.replicas',
    statusReplicasPath: '.status.replicas',
    labelSelectorPath: '.status.selector',
  },
}
