/** The ZkCluster fields that control how the operator rebalances clients across the members. */
import { POOLS_MAX } from './limits.ts'
import { type Field, integerSchema } from './schema.ts'

export const REBALANCE_CLIENTS_SCHEMA: Field = {
  kind: 'boolean',
  default: false,
  description:
    'Spreads the clients evenly across the members after a restart or a scale-up. Each ' +
    'client that is moved loses its connection for a moment. When that happens, a ' +
    'client that leads a Curator election gives up its leadership, and ClickHouse ' +
    'starts a new session.',
}

export const REBALANCE_EXEMPT_SCHEMA: Field = {
  kind: 'string',
  enum: ['None', 'EphemeralOwners'],
  description:
    'The sessions that rebalancing must never move to another member. `EphemeralOwners` ' +
    'exempts sessions that own ephemeral znodes, such as lock holders. By default, no ' +
    'session is exempt, but sessions with ephemeral znodes are moved last. Exempt ' +
    'clients still have to reconnect when their member stops.',
}

function count(description: string): Field {
  return { ...integerSchema(0), required: true, description }
}

function text(description: string): Extract<Field, { kind: 'string' }> {
  return { kind: 'string', required: true, maxLength: 512, description }
}

export const REBALANCE_STATUS_SCHEMA: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['service'],
  maxItems: POOLS_MAX + 1,
  description:
    'The state of the most recent rebalancing of clients. There is one entry for the ' +
    'cluster, and one for each dedicated observer pool.',
  items: {
    kind: 'object',
    name: 'RebalanceStatus',
    description:
      "Shows the operator's progress in spreading the clients of one Service evenly " +
      'across the members.',
    fields: {
      service: text('Name of the Service.'),
      podsHash: {
        ...text(
          'A hash that changes when pods are added, removed or restarted. The operator then ' +
            'starts to rebalance the clients.',
        ),
        isInternal: true,
      },
      state: text(
        'The state is `Waiting` or `Moving` while rebalancing is in progress. It ends as ' +
          '`Balanced`, `NoEffect`, `ClientsMissing` or `TooManyRounds`.',
      ),
      message: text('A human-readable description of the state.'),
      time: { ...text('When this entry last changed.'), format: 'date-time' },
      progress: {
        kind: 'object',
        name: 'RebalanceProgress',
        isInternal: true,
        description:
          'Progress of the current rebalancing, in which the operator disconnects clients in ' +
          'several rounds.',
        fields: {
          rounds: count('Number of rounds so far.'),
          total: count('Total number of client connections before the last round.'),
          shed: count(
            'Number of connections that the operator asked the members to close in the last ' +
              'round.',
          ),
          waits: count(
            'How many times the operator has waited for the disconnected clients to reconnect.',
          ),
          receivers: {
            kind: 'list',
            listType: 'atomic',
            maxItems: 256,
            items: { ...integerSchema(0, 255), description: 'The server ID of a member.' },
            description: 'The members that have too few clients.',
          },
          checkedSurplus: count(
            'Number of connections that still had to move when the operator last checked the ' +
              'progress.',
          ),
          shedSinceCheck: count(
            'Number of connections that the operator has asked the members to close since it ' +
              'last checked the progress.',
          ),
        },
      },
    },
  },
}
