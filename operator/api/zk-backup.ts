/** The kind ZkBackup. */
import { POINT_IN_TIME_FIELDS } from './backup-fields.ts'
import { CONDITIONS_SCHEMA, OBSERVED_GENERATION_SCHEMA } from './fields.ts'
import { integerSchema, printerColumn, type ResourceDefinition } from './schema.ts'

const COMPLETE = ".status.conditions[?(@.type=='Complete')]"

export const ZK_BACKUP: ResourceDefinition = {
  kind: 'ZkBackup',
  plural: 'zkbackups',
  singular: 'zkbackup',
  shortNames: ['zkb'],
  description:
    'Takes an immediate full backup of a ZkCluster that has `spec.backup`. The Complete ' +
    'condition becomes True once the backup has been stored and verified. Deleting this ' +
    "object doesn't delete the backup, which expires according to the cluster's " +
    '`backup.retention`.',
  rules: [],
  spec: {
    kind: 'object',
    name: 'ZkBackupSpec',
    description: 'Specifies which cluster to back up.',
    fields: {
      cluster: {
        kind: 'string',
        required: true,
        minLength: 1,
        maxLength: 63,
        description:
          "Name of the ZkCluster, which must be in the same namespace. You can't change this " +
          'field later.',
        rules: [{ rule: 'self == oldSelf', message: 'cluster: cannot be changed' }],
      },
    },
  },
  status: {
    kind: 'object',
    name: 'ZkBackupStatus',
    description: 'The progress of the backup, and what it contains once it is complete.',
    fields: {
      observedGeneration: OBSERVED_GENERATION_SCHEMA,
      conditions: CONDITIONS_SCHEMA,
      ...POINT_IN_TIME_FIELDS,
      bytes: { ...integerSchema(0), description: 'Compressed size of the backup, in bytes.' },
    },
  },
  columns: [
    printerColumn('Cluster', 'string', '.spec.cluster', 'Name of the ZkCluster.'),
    printerColumn(
      'Complete',
      'string',
      `${COMPLETE}.status`,
      'Whether the backup has been stored and verified.',
    ),
    printerColumn('Zxid', 'string', '.status.zxid', 'The last transaction in the backup.'),
    printerColumn('Status', 'string', `${COMPLETE}.message`, 'A summary of the current state.'),
    printerColumn(
      'Age',
      'date',
      '.metadata.creationTimestamp',
      'Time since the object was created.',
    ),
  ],
}
