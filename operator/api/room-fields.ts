/** The status of an attempt to make room for a voter (plan/room.ts). */
import { POOLS_MAX } from './limits.ts'
import { type Field, integer } from './schema.ts'

const TEXT = { kind: 'string', maxLength: 1024, required: true } as const
const TIME = { kind: 'string', format: 'date-time', required: true } as const

export const ROOM_STATUS: Field = {
  kind: 'object',
  name: 'RoomStatus',
  description:
    'Present while a voter competes with observers or the archiver for a node or a quota.',
  fields: {
    voter: { ...TEXT, description: "The name of the voter's pod." },
    situation: {
      ...TEXT,
      description: "A hash of the voter's situation. A change starts a new attempt.",
    },
    since: { ...TIME, description: 'When this situation began.' },
    time: { ...TIME, description: 'When `limits` last changed.' },
    lastStopped: {
      kind: 'string',
      maxLength: 1024,
      description: 'The last running observer or archiver that was stopped for the voter.',
    },
    limits: {
      kind: 'list',
      listType: 'atomic',
      maxItems: POOLS_MAX + 1,
      description: 'How many pods may exist for now. Absent after an attempt that did not help.',
      items: {
        kind: 'object',
        name: 'RoomLimit',
        description: 'The limit for a pool of observers or for the archiver.',
        fields: {
          workload: { ...TEXT, description: 'The name of the StatefulSet or Deployment.' },
          replicas: { ...integer(0), required: true, description: 'The number of pods.' },
        },
      },
    },
  },
}
