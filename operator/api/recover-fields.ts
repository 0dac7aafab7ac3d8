/** An administrator's decision between disks: spec.recover, and what the status offers for it. */
import { type Field, integer, OBJECT_NAME } from './schema.ts'

const TOKEN = { kind: 'string', required: true, maxLength: 64 } as const

export const RECOVER: Field = {
  kind: 'object',
  name: 'Recover',
  description:
    'Decides that the data of one member is right, after a quorum of disks was lost or when disks ' +
    'hold different histories. Writes that this member lacks are lost. The field has effect once, ' +
    'and may stay in the manifest.',
  fields: {
    member: { ...OBJECT_NAME, required: true, description: 'Pod of a voter, such as `zk-1`.' },
    token: {
      ...TOKEN,
      description:
        'The present value of `status.recovery.token`. With any other value nothing happens.',
    },
  },
}

export const RECOVERY: Field = {
  kind: 'object',
  name: 'RecoveryStatus',
  description:
    'The choice for `spec.recover`, without a leader, in a split, or while a member stays out.',
  fields: {
    token: {
      ...TOKEN,
      description: 'Identifies the state of these disks. Copy it into `spec.recover`.',
    },
    disks: {
      kind: 'list',
      required: true,
      listType: 'atomic',
      maxItems: 256,
      description: 'The disks of the voters that answer.',
      items: {
        kind: 'object',
        name: 'DiskStatus',
        description: 'What a disk holds.',
        fields: {
          member: { ...OBJECT_NAME, required: true, description: 'Name of the pod.' },
          serving: { kind: 'boolean', required: true, description: 'Whether it serves clients.' },
          znodes: { ...integer(0), required: true, description: 'Number of znodes.' },
          zxid: { kind: 'string', required: true, maxLength: 18, description: 'Last transaction.' },
          lastWrite: {
            kind: 'string',
            maxLength: 64,
            description: 'Time of the last change of a znode.',
          },
          command: {
            kind: 'string',
            required: true,
            maxLength: 1024,
            description: 'The command that chooses this disk.',
          },
        },
      },
    },
  },
}
