/** The kind ZkObservers. */
import { AUTOSCALING_STATUS, DEDICATED_RULE, DRAIN_STATUS, LOAD } from './autoscaling-fields.ts'
import { CONDITIONS, EXTERNAL_ENDPOINT, OBSERVED_GENERATION, POOL_FIELDS } from './fields.ts'
import { POOL_NAME_MAX } from './limits.ts'
import { column, integer, type Resource } from './schema.ts'
import { NAME_RULES, nameLengthRule } from './zk-cluster.ts'

export const ZK_OBSERVERS: Resource = {
  kind: 'ZkObservers',
  plural: 'zkobservers',
  singular: 'zkobservers',
  shortNames: ['zkobs'],
  description:
    'A pool of observers for a ZkCluster in the same namespace. Observers serve clients, but ' +
    "don't vote. You can resize the pool with `kubectl scale` or an autoscaler. Its name can " +
    `have up to ${POOL_NAME_MAX} characters.`,
  rules: [nameLengthRule(POOL_NAME_MAX), ...NAME_RULES],
  spec: {
    kind: 'object',
    name: 'ZkObserversSpec',
    description:
      'The desired state of the observer pool. The image, the ZooKeeper configuration and the ' +
      'pod settings come from the ZkCluster.',
    fields: {
      cluster: {
        kind: 'string',
        required: true,
        minLength: 1,
        maxLength: 63,
        description: "Name of the ZkCluster. You can't change this field later.",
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
      replicas: { ...integer(0, 1000), description: 'Number of observer pods that exist.' },
      readyReplicas: { ...integer(0, 1000), description: 'Number of observers that are ready.' },
      selector: {
        kind: 'string',
        maxLength: 1024,
        description: "Label selector for the pool's pods.",
      },
      externalEndpoint: EXTERNAL_ENDPOINT,
      firstId: {
        ...integer(0, 255),
        description: 'Server ID of the first observer. The other observers have consecutive IDs.',
      },
      load: LOAD,
      autoscaling: AUTOSCALING_STATUS,
      drain: DRAIN_STATUS,
    },
  },
  columns: [
    column('Cluster', 'string', '.spec.cluster', 'Name of the ZkCluster.'),
    column('Ready', 'integer', '.status.readyReplicas', 'Number of observers that are ready.'),
    column('Desired', 'integer', '.spec.replicas', 'Desired number of observers.'),
    column(
      'Membership',
      'string',
      '.spec.membership',
      'Whether the observers are listed in the dynamic configuration.',
    ),
    column('Load', 'string', '.status.load', "The current load and the autoscaler's target."),
    column('Scaling', 'string', '.status.autoscaling.reason', 'The state of the autoscaler.'),
    column('Age', 'date', '.metadata.creationTimestamp', 'Time since the object was created.'),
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
