/** The live migration from another ensemble: spec.migrateFrom, and status.migration. */

import { ACCEPTABLE } from '../../client/migration/obstacles.ts'
import { foreignList } from '../api/pod-fields.ts'
import { type Field, integer, OBJECT_NAME, type ValidationRule } from '../api/schema.ts'

/** In their order. */
export const STAGES = ['Check', 'Shadow', 'Switch', 'Finish'] as const

const SERVER = '([-a-zA-Z0-9_.]+|\\[[0-9a-fA-F:.]+\\]):[0-9]{1,5}'

const SOURCE_FIELDS: Readonly<Record<string, Field>> = {
  servers: {
    kind: 'string',
    required: true,
    maxLength: 2048,
    pattern: `^${SERVER}(,${SERVER})*$`,
    description:
      'Connect string of the old ensemble, with ports and without a chroot. One server is enough. ' +
      'A change has no effect once the stage Shadow has begun.',
  },
  superUserSecret: {
    ...OBJECT_NAME,
    description:
      'Secret with `username` and `password` of a digest user that may reconfigure the old ensemble.',
  },
  saslSecret: {
    ...OBJECT_NAME,
    description:
      'Secret with `username` and `password` with which the operator logs in to old members by ' +
      'SASL (DIGEST-MD5).',
  },
  tlsSecret: {
    ...OBJECT_NAME,
    description:
      'Secret with `ca.crt`, and optionally `tls.crt` and `tls.key`, if `servers` names ports ' +
      'for TLS. For TLS between members, set `tls.members.secretName`.',
  },
  adminPort: {
    ...integer(1, 65_535),
    default: 8080,
    description: "Port of the old members' AdminServer, which shows their settings.",
  },
  peers: foreignList(
    'networking/v1 NetworkPolicyPeer',
    'Old members that the NetworkPolicy must let in. Not needed if their server lines have IP ' +
      'addresses or the full names of pods.',
  ),
}

export const MIGRATE_FROM: Field = {
  kind: 'object',
  name: 'MigrateFrom',
  description:
    'A new cluster takes over a running ensemble, whose clients keep their sessions. If the field ' +
    'is removed before the end, no vote moves until it is back. After the end it has no effect.',
  fields: {
    stage: {
      kind: 'string',
      enum: STAGES,
      default: 'Check',
      description:
        '`Check` only lists obstacles. `Shadow` starts members that follow without a vote. ' +
        '`Switch` moves the votes to them, and `Shadow` moves them back. `Finish` removes the old ' +
        'members from the configuration, and cannot be undone. Back at `Check`, the status names the ' +
        'steps that give the migration up.',
    },
    ...SOURCE_FIELDS,
    accept: {
      kind: 'list',
      listType: 'set',
      maxItems: 32,
      items: {
        kind: 'string',
        maxLength: 32,
        pattern: `^(${ACCEPTABLE.join('|')}|MemberDown:[0-9]+)$`,
        description: 'The name of an obstacle.',
      },
      description:
        'Obstacles that you have dealt with, or whose consequence you accept. ' +
        '`MemberDown:2` says that old member 2 is gone. Without an id it counts only while one ' +
        'member is down, or all are.',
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
  description: 'Internal state of the migration, which survives spec changes.',
  fields: {
    source: {
      kind: 'object',
      name: 'MigrationSource',
      required: true,
      description: 'How it reaches the old ensemble.',
      fields: SOURCE_FIELDS,
    },
    uid: {
      ...text(64, 'UID of the ZkCluster, so that a copy ignores the record.'),
      required: true,
    },
    firstId: { ...integer(1, 255), required: true, description: 'Id of the first new voter.' },
    members: text(65_536, 'Server lines of the last configuration that the voters committed.'),
    oldVoters: {
      ...list({ ...integer(0), description: 'An id.' }, 'Old members that vote after a rollback.'),
      required: true,
    },
  },
}

const OBSTACLE: Field = {
  kind: 'object',
  name: 'ObstacleStatus',
  description: 'An obstacle.',
  fields: {
    name: { ...text(64, 'One word, also for `accept`.'), required: true },
    blocks: { kind: 'string', enum: STAGES, required: true, description: 'The stage that waits.' },
    message: { ...text(2048, 'What was found.'), required: true },
    remedy: { ...text(2048, 'What to do.'), required: true },
  },
}

const OLD_MEMBER: Field = {
  kind: 'object',
  name: 'OldMemberStatus',
  description: 'The state of an old member.',
  fields: {
    id: { ...integer(0), required: true, description: 'Id in the ensemble.' },
    address: { ...text(512, 'Its client address.'), required: true },
    role: { ...text(32, 'As in `members`.'), required: true },
    since: { kind: 'string', format: 'date-time', description: 'Since when it has this role.' },
    connections: { ...integer(0), description: 'Number of its clients.' },
  },
}

const NEXT_STEP: Field = {
  kind: 'object',
  name: 'NextStep',
  description: 'What you have to do next. It is omitted while the operator is working.',
  fields: {
    description: { ...text(4096, 'What to do, and why.'), required: true },
    command: text(
      8192,
      'A shell command that does it. It is omitted if you have to wait or make a decision.',
    ),
  },
}

export const MIGRATION_STATUS: Field = {
  kind: 'object',
  name: 'MigrationStatus',
  description: 'The state of `spec.migrateFrom`.',
  fields: {
    stage: {
      kind: 'string',
      required: true,
      enum: [...STAGES, 'Switching'],
      description: 'The stage that is reached. `Switching`: both kinds of members vote.',
    },
    next: NEXT_STEP,
    afterFinish: { ...NEXT_STEP, description: 'How to delete the old ensemble after Finish.' },
    obstacles: list(OBSTACLE, 'Obstacles to later stages that are not accepted.'),
    oldMembers: list(OLD_MEMBER, 'The old members in the configuration.'),
    lag: { ...integer(0), description: 'Transactions that the slowest new member lacks.' },
    digests: {
      kind: 'string',
      enum: ['Equal', 'Differed', 'Unknown'],
      description:
        "Whether the new members' trees have had the leader's digest all the time. `Unknown`: " +
        'the leader has sent no digest yet.',
    },
    digestsSince: {
      kind: 'string',
      format: 'date-time',
      description: 'Since when `digests` has this value.',
    },
    memoryNeeded: {
      kind: 'quantity',
      description: 'A memory limit with which the present tree fills 80 % of its share.',
    },
    record: RECORD,
  },
}
