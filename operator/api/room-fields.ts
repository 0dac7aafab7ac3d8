/**
 * The schema of the status that the operator writes while it frees up capacity for a voter's pod
 * (plan/placement/room.ts).
 */
import { POOLS_MAX } from './limits.ts'
import { type Field, integerSchema } from './schema.ts'

const TEXT = { kind: 'string', maxLength: 1024, required: true } as const
const TIME = { kind: 'string', format: 'date-time', required: true } as const

export const ROOM_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'RoomStatus',
  isInternal: true,
  description:
    'Describes how the operator is freeing capacity for a voter. This field only exists ' +
    'while observers or the backup pod use up the node capacity or ResourceQuota that ' +
    'the voter needs.',
  fields: {
    voter: { ...TEXT, description: 'Name of the pod that is waiting for capacity.' },
    situation: {
      ...TEXT,
      description:
        "A hash of the voter's scheduling state. When it changes, the operator tries again to " +
        'free capacity.',
    },
    since: { ...TIME, description: 'When the voter entered its current scheduling state.' },
    time: { ...TIME, description: 'When the operator last changed `limits`.' },
    lastStopped: {
      kind: 'string',
      maxLength: 1024,
      description:
        'The last observer or backup pod that the operator stopped to free capacity for the ' +
        'voter.',
    },
    limits: {
      kind: 'list',
      listType: 'atomic',
      maxItems: POOLS_MAX + 1,
      description:
        'Temporary limits on the number of observers and backup pods. The operator removes ' +
        "the limits if they didn't help.",
      items: {
        kind: 'object',
        name: 'RoomLimit',
        description: 'The temporary limit for one observer pool, or for the backup pod.',
        fields: {
          workload: { ...TEXT, description: 'The name of the StatefulSet or Deployment.' },
          replicas: {
            ...integerSchema(0),
            required: true,
            description: 'Maximum number of pods while the limit applies.',
          },
        },
      },
    },
  },
}
