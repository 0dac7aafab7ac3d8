/** The fields of a ZkCluster with which the operator spreads clients. */
import { POOLS_MAX } from './limits.ts'
import { type Field, integer } from './schema.ts'

export const REBALANCE_CLIENTS: Field = {
  kind: 'boolean',
  default: false,
  description:
    'Spread the clients evenly after members have restarted or were added. A client that moves ' +
    "is disconnected for a moment: Curator's recipes give up their leadership, and ClickHouse " +
    'starts a new session.',
}

export const REBALANCE_EXEMPT: Field = {
  kind: 'string',
  enum: ['None', 'EphemeralOwners'],
  description:
    'With `EphemeralOwners`, rebalancing never disconnects a session that owns ephemeral znodes, ' +
    'such as a lock holder. By default these sessions move last. They always have to leave a ' +
    'member that stops. Members before 0.3.0 cannot exempt sessions, and are not rebalanced then.',
}

function count(description: string): Field {
  return { ...integer(0), required: true, description }
}

function text(description: string): Extract<Field, { kind: 'string' }> {
  return { kind: 'string', required: true, maxLength: 512, description }
}

export const REBALANCE_STATUS: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['service'],
  maxItems: POOLS_MAX + 1,
  description: 'The last rebalancing of the cluster and of each dedicated pool.',
  items: {
    kind: 'object',
    name: 'RebalanceStatus',
    description: 'A rebalancing of the members behind one Service.',
    fields: {
      service: text('Name of the Service.'),
      podsHash: text('Stands for its pods and their restarts. A change begins a rebalancing.'),
      state: text(
        '`Waiting` or `Moving`, then `Balanced`, `NoEffect`, `ClientsMissing` or `TooManyRounds`.',
      ),
      message: text('The state in a sentence.'),
      time: { ...text('Time of the last change.'), format: 'date-time' },
      progress: {
        kind: 'object',
        name: 'RebalanceProgress',
        description: 'The rounds so far, while clients move.',
        fields: {
          rounds: count('Number of rounds.'),
          total: count('Connections before the last round.'),
          shed: count('Connections that the last round was to close.'),
          waits: count('How often the operator has waited for those clients.'),
          receivers: {
            kind: 'list',
            listType: 'atomic',
            maxItems: 256,
            items: { ...integer(0, 255), description: 'Id of a member.' },
            description: 'The members that should gain clients.',
          },
          checkedSurplus: count('Connections that they lacked when the effect was last checked.'),
          shedSinceCheck: count('Connections that were to close since then.'),
        },
      },
    },
  },
}
