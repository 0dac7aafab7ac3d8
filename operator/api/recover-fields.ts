/**
 * The fields with which an administrator chooses whose data to keep: `spec.recover`, and the
 * choices in `status.recovery`.
 */
import { type Field, integerSchema, OBJECT_NAME_SCHEMA } from './schema.ts'

const TOKEN = { kind: 'string', required: true, maxLength: 64 } as const

export const RECOVER_SCHEMA: Field = {
  kind: 'object',
  name: 'Recover',
  description:
    'Chooses the member whose data the ensemble continues with. Use it after a majority of ' +
    'the disks were lost, or when the disks have conflicting histories. Any writes that the ' +
    "chosen member doesn't have are lost. The recovery happens only once, so you can leave " +
    'this field in the manifest.',
  fields: {
    member: {
      ...OBJECT_NAME_SCHEMA,
      required: true,
      description: "Name of the voter's pod, such as `zk-1`.",
    },
    token: {
      ...TOKEN,
      description:
        "The current value of `status.recovery.token`. The operator doesn't start a recovery " +
        'with any other value.',
    },
  },
}

export const RECOVERY_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'RecoveryStatus',
  description:
    "Describes the data on each voter's disk, so that you can choose one of them in " +
    '`spec.recover`. This field appears when there is no leader, when the ensemble has ' +
    'split, or when a member refuses to join.',
  fields: {
    token: {
      ...TOKEN,
      description:
        'A token that identifies the current state of the disks. Copy it into ' +
        '`spec.recover.token`.',
    },
    disks: {
      kind: 'list',
      required: true,
      listType: 'atomic',
      maxItems: 256,
      description: 'The disk of each voter that the operator can reach.',
      items: {
        kind: 'object',
        name: 'DiskStatus',
        description: "A summary of the data on one voter's disk.",
        fields: {
          member: { ...OBJECT_NAME_SCHEMA, required: true, description: 'Name of the pod.' },
          serving: {
            kind: 'boolean',
            required: true,
            description: 'Whether this member is serving clients.',
          },
          znodes: {
            ...integerSchema(0),
            required: true,
            description: 'Number of znodes on this disk.',
          },
          zxid: {
            kind: 'string',
            required: true,
            maxLength: 18,
            description: 'The zxid of the last transaction on this disk.',
          },
          lastWrite: {
            kind: 'string',
            maxLength: 64,
            description: 'When a znode on this disk was last changed.',
          },
          command: {
            kind: 'string',
            required: true,
            maxLength: 1024,
            description: "The command to run if you want to continue with this disk's data.",
          },
        },
      },
    },
  },
}
