/** The kind ZkObservers. */
import {
  AUTOSCALING_STATUS_SCHEMA,
  DEDICATED_RULE,
  DRAIN_STATUS_SCHEMA,
  LOAD_SCHEMA,
} from './autoscaling-fields.ts'
import {
  CONDITIONS_SCHEMA,
  EXTERNAL_ENDPOINT_SCHEMA,
  OBSERVED_GENERATION_SCHEMA,
  POOL_FIELDS,
} from './fields.ts'
import { POOL_NAME_MAX } from './limits.ts'
import { integerSchema, printerColumn, type ResourceDefinition } from './schema.ts'
import { NAME_RULES, nameLengthRule } from './zk-cluster.ts'

export const ZK_OBSERVERS: ResourceDefinition = {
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
        ...integerSchema(0, 20),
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
      observedGeneration: OBSERVED_GENERATION_SCHEMA,
      conditions: CONDITIONS_SCHEMA,
      replicas: { ...integerSchema(0, 1000), description: 'Number of observer pods that exist.' },
      readyReplicas: {
        ...integerSchema(0, 1000),
        description: 'Number of observers that are ready.',
      },
      selector: {
        kind: 'string',
        maxLength: 1024,
        description: "Label selector for the pool's pods.",
      },
      externalEndpoint: EXTERNAL_ENDPOINT_SCHEMA,
      firstId: {
        ...integerSchema(0, 255),
        description: 'Server ID of the first observer. The other observers have consecutive IDs.',
      },
      load: LOAD_SCHEMA,
      autoscaling: AUTOSCALING_STATUS_SCHEMA,
      drain: DRAIN_STATUS_SCHEMA,
    },
  },
  columns: [
    printerColumn('Cluster', 'string', '.spec.cluster', 'Name of the ZkCluster.'),
    printerColumn(
      'Ready',
      'integer',
      '.status.readyReplicas',
      'Number of observers that are ready.',
    ),
    printerColumn('Desired', 'integer', '.spec.replicas', 'Desired number of observers.'),
    printerColumn(
      'Membership',
      'string',
      '.spec.membership',
      'Whether the observers are listed in the dynamic configuration.',
    ),
    printerColumn(
      'Load',
      'string',
      '.status.load',
      "The current load and the autoscaler's target.",
    ),
    printerColumn(
      'Scaling',
      'string',
      '.status.autoscaling.reason',
      'The state of the autoscaler.',
    ),
    printerColumn(
      'Age',
      'date',
      '.metadata.creationTimestamp',
      'Time since the object was created.',
    ),
    printerColumn(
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
