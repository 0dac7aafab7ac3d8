/** The live migration from another ensemble: spec.migrateFrom, and status.migration. */

import { ACCEPTABLE_OBSTACLES } from '../../client/migration/obstacles.ts'
import { foreignListSchema } from '../api/pod-fields.ts'
import {
  type Field,
  integerSchema,
  OBJECT_NAME_SCHEMA,
  type ValidationRule,
} from '../api/schema.ts'

/** The stages of a migration, in order. */
export const MIGRATION_STAGES = ['Check', 'Shadow', 'Switch', 'Finish'] as const

const SERVER = '([-a-zA-Z0-9_.]+|\\[[0-9a-fA-F:.]+\\]):[0-9]{1,5}'

const SOURCE_FIELDS: Readonly<Record<string, Field>> = {
  servers: {
    kind: 'string',
    required: true,
    maxLength: 2048,
    pattern: `^${SERVER}(,${SERVER})*$`,
    description:
      'Connect string of the old ensemble, with ports and without a chroot. It is enough to ' +
      'list one server. Changes to this field are ignored once the Shadow stage has begun.',
  },
  superUserSecret: {
    ...OBJECT_NAME_SCHEMA,
    description:
      'Name of a Secret with the `username` and `password` of a digest user that is allowed ' +
      'to reconfigure the old ensemble.',
  },
  saslSecret: {
    ...OBJECT_NAME_SCHEMA,
    description:
      'Name of a Secret with the `username` and `password` that the operator uses to log in ' +
      'to the old ensemble with SASL (DIGEST-MD5).',
  },
  tlsSecret: {
    ...OBJECT_NAME_SCHEMA,
    description:
      'Name of a Secret for connecting to the old ensemble with TLS. It must contain ' +
      '`ca.crt`, and may contain a client certificate in `tls.crt` and `tls.key`. For TLS ' +
      'between the old and the new members, set `tls.members.secretName`.',
  },
  adminPort: {
    ...integerSchema(1, 65_535),
    default: 8080,
    description:
      'The AdminServer port of the old members, from which the operator reads their settings.',
  },
  peers: foreignListSchema(
    'networking/v1 NetworkPolicyPeer',
    'NetworkPolicy peers that match the old members, so that they can connect to the new ' +
      "ones. You don't need this field if the old `server.N` lines contain IP addresses or " +
      'fully qualified pod names.',
  ),
}

export const MIGRATE_FROM_SCHEMA: Field = {
  kind: 'object',
  name: 'MigrateFrom',
  description:
    'Migrates a running ZooKeeper ensemble into this new cluster, while the clients keep ' +
    'their sessions. If you remove this field during the migration, the migration pauses ' +
    'until you add it again. The field has no effect once the migration has finished. It ' +
    "can't be combined with `adoptFrom`, `firstId`, a restore or ephemeral storage.",
  fields: {
    stage: {
      kind: 'string',
      enum: MIGRATION_STAGES,
      default: 'Check',
      description:
        'The stage that the migration should advance to. `Check` only reports problems that ' +
        'would block the migration. `Shadow` starts the new members as observers of the old ' +
        'ensemble. `Switch` makes the new members the voters, which you can undo by going ' +
        "back to `Shadow`. `Finish` removes the old members from the ensemble, and can't be " +
        'undone. To abandon a migration, go back to `Check` and follow the steps in the ' +
        'status.',
    },
    ...SOURCE_FIELDS,
    accept: {
      kind: 'list',
      listType: 'set',
      maxItems: 32,
      items: {
        kind: 'string',
        maxLength: 32,
        pattern: `^(${ACCEPTABLE_OBSTACLES.join('|')}|MemberDown:[0-9]+)$`,
        description: 'The name of an obstacle from `status.migration.obstacles`.',
      },
      description:
        'Obstacles from `status.migration.obstacles` that should no longer block the ' +
        'migration, because you have resolved them or accept the risk. For example, ' +
        '`MemberDown:2` confirms that the old member with ID 2 is gone for good. If you ' +
        'write `MemberDown` without an ID, it only takes effect while exactly one old ' +
        'member is down, or while all of them are.',
    },
  },
}

export const MIGRATE_RULES: readonly ValidationRule[] = [
  {
    rule:
      '!has(self.migrateFrom) || (!has(self.restore) && !self.storage.ephemeral && ' +
      '!has(self.storage.data.restoreFrom))',
    message: 'migrateFrom: not allowed with restore, storage.data.restoreFrom or ephemeral storage',
  },
]

function text(maxLength: number, description: string): Field {
  return { kind: 'string', maxLength, description }
}

function list(items: Field, description: string): Field {
  return { kind: 'list', listType: 'atomic', maxItems: 256, items, description }
}

const RECORD: Field = {
  kind: 'object',
  name: 'MigrationRecord',
  isInternal: true,
  description:
    'Internal state that the operator keeps, so that the migration can continue if the spec ' +
    'changes.',
  fields: {
    source: {
      kind: 'object',
      name: 'MigrationSource',
      required: true,
      description: 'The settings that the operator uses to connect to the old ensemble.',
      fields: SOURCE_FIELDS,
    },
    uid: {
      ...text(
        64,
        'UID of the ZkCluster that started the migration. A copy of the ZkCluster has a ' +
          'different UID, and therefore ignores this record.',
      ),
      required: true,
    },
    firstId: {
      ...integerSchema(1, 255),
      required: true,
      description: 'Server ID of the first new voter.',
    },
    members: text(65_536, "The `server.N` lines of the ensemble's last committed configuration."),
    oldVoters: {
      ...list(
        { ...integerSchema(0), description: 'The server ID of an old member.' },
        'The old members that become voters again if you roll back.',
      ),
      required: true,
    },
  },
}

const OBSTACLE: Field = {
  kind: 'object',
  name: 'ObstacleStatus',
  description: 'A problem that blocks a stage of the migration.',
  fields: {
    name: {
      ...text(64, 'Name of the obstacle, which you can use in `migrateFrom.accept`.'),
      required: true,
    },
    blocks: {
      kind: 'string',
      enum: MIGRATION_STAGES,
      required: true,
      description: 'The stage that this obstacle blocks.',
    },
    message: { ...text(2048, 'A description of the problem.'), required: true },
    remedy: { ...text(2048, 'How to resolve the problem.'), required: true },
  },
}

const OLD_MEMBER: Field = {
  kind: 'object',
  name: 'OldMemberStatus',
  description: 'The state of one member of the old ensemble.',
  fields: {
    id: { ...integerSchema(0), required: true, description: "The member's server ID (myid)." },
    address: {
      ...text(512, 'The address at which clients connect to this member.'),
      required: true,
    },
    role: {
      ...text(32, "The member's current role, such as `leader`, `follower` or `observer`."),
      required: true,
    },
    since: {
      kind: 'string',
      format: 'date-time',
      description: 'When the member took on its current role.',
    },
    connections: {
      ...integerSchema(0),
      description: 'Number of clients that are connected to this member.',
    },
  },
}

const NEXT_STEP: Field = {
  kind: 'object',
  name: 'NextStep',
  description:
    'The next step that you need to take. It is omitted while the operator is still working.',
  fields: {
    description: { ...text(4096, 'An explanation of the step.'), required: true },
    command: text(
      8192,
      'A shell command that performs the step. It is omitted if you have to wait or make a ' +
        'decision.',
    ),
    id: text(
      64,
      'Identifies the step. The command first checks that this is still the ID of the next step, ' +
        'so an outdated command changes nothing.',
    ),
  },
}

export const MIGRATION_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'MigrationStatus',
  description: 'The progress of the migration that `spec.migrateFrom` has started.',
  fields: {
    stage: {
      kind: 'string',
      required: true,
      enum: [...MIGRATION_STAGES, 'Switching'],
      description:
        'The stage that the migration has reached. `Switching` means that both old and new ' +
        'members are currently voters.',
    },
    next: NEXT_STEP,
    afterFinish: {
      ...NEXT_STEP,
      description: 'Instructions for deleting the old ensemble after the Finish stage.',
    },
    obstacles: list(
      OBSTACLE,
      'Problems that block a later stage, except for those that you have accepted.',
    ),
    oldMembers: list(OLD_MEMBER, 'The old members that are still part of the ensemble.'),
    lag: {
      ...integerSchema(0),
      description: 'Number of transactions by which the slowest new member is behind.',
    },
    digests: {
      kind: 'string',
      enum: ['Equal', 'Differed', 'Unknown'],
      description:
        "Whether the data of the new members has always matched the leader's digest " +
        "(checksum). `Unknown` means that the leader hasn't sent a digest yet.",
    },
    digestsSince: {
      kind: 'string',
      format: 'date-time',
      description: 'When the value of `digests` last changed.',
    },
    memoryNeeded: {
      kind: 'quantity',
      description:
        'The recommended memory limit for the new members. With this limit, the current data ' +
        'would fill 80% of the memory that a member allows for znodes.',
    },
    record: RECORD,
  },
}
