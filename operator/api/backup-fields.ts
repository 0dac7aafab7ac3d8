/** Continuous backups and restores: spec.backup, spec.restore, and their status. */
import { RESOURCES } from './resource-fields.ts'
import {
  type Field,
  integer,
  OBJECT_NAME,
  type ObjectSchema,
  type ValidationRule,
} from './schema.ts'

/** No part is `..`, and none begins like an option. */
const RELATIVE_PATH = '^[A-Za-z0-9_][-A-Za-z0-9_.]*(/[A-Za-z0-9_][-A-Za-z0-9_.]*)*$'
const ZXID = '0x[0-9a-fA-F]{1,16}'
const TIME =
  '[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})'

/** A rule instead of a pattern, which the API server would show as its message. */
function text(maxLength: number, pattern: string, expected: string, description: string) {
  const rules = [{ rule: `self.matches('${pattern}')`, message: `expected ${expected}` }]
  return { kind: 'string', maxLength, description, rules } as const
}

function location(name: string, description: string): ObjectSchema {
  return {
    kind: 'object',
    name,
    description,
    fields: {
      url: text(
        1024,
        '^s3://[^/ ]+(/[^ ]*)?$',
        's3://bucket/path',
        'A path in a bucket that exists: `s3://bucket/path`.',
      ),
      endpoint: text(
        1024,
        '^https?://[^ ]+$',
        'a URL that begins with https:// or http://',
        'URL of a store that is compatible with S3. Defaults to AWS.',
      ),
      region: {
        kind: 'string',
        maxLength: 64,
        description: 'Region of the bucket. Defaults to us-east-1.',
      },
      virtualHosts: {
        kind: 'boolean',
        description: 'With `endpoint`: the bucket is a part of the host name, not of the path.',
      },
      secretName: {
        ...OBJECT_NAME,
        description:
          'Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`. New keys need ' +
          'no restart. Defaults to the cloud identity of the ServiceAccount `<name>-backup`.',
      },
      serviceAccountAnnotations: {
        kind: 'map',
        maxProperties: 16,
        maxLength: 1024,
        description: 'Annotations of that ServiceAccount, such as `eks.amazonaws.com/role-arn`.',
      },
      caSecretName: {
        ...OBJECT_NAME,
        description:
          "Secret with the endpoint's authority in `ca.crt`. By default, public CAs are " +
          'trusted.',
      },
      stsEndpoint: text(
        1024,
        '^https?://[^ ]+$',
        'a URL that begins with https:// or http://',
        'URL of the STS that accepts the cloud identity. Defaults to AWS STS, even with ' +
          '`endpoint`.',
      ),
      proxy: text(
        1024,
        '^https?://[^ @]+$',
        'a URL such as http://proxy:3128; one with a password belongs in proxySecretName',
        'URL of the HTTP proxy for the store and for STS.',
      ),
      proxySecretName: {
        ...OBJECT_NAME,
        description:
          'Instead of `proxy`: a Secret with that URL in the key `url`, with user and password. ' +
          'The archiver reads it when its pod starts.',
      },
      noProxy: {
        kind: 'string',
        maxLength: 1024,
        description: 'Hosts and domains that are reached without the proxy, separated by commas.',
      },
      encryption: {
        kind: 'string',
        enum: ['AES256', 'aws:kms', 'aws:kms:dsse'],
        description:
          "The server-side encryption that each upload asks for. Defaults to the bucket's " +
          'setting, or to `aws:kms` with `kmsKeyId`.',
      },
      kmsKeyId: { kind: 'string', maxLength: 2048, description: 'The KMS key of that encryption.' },
      claimName: {
        ...OBJECT_NAME,
        description: 'Instead of `url`: a PersistentVolumeClaim that you have created.',
      },
      path: text(
        256,
        RELATIVE_PATH,
        'a relative path such as backups/zk',
        "A folder in that claim. Defaults to the volume's root.",
      ),
    },
    rules: [
      { rule: 'has(self.url) != has(self.claimName)', message: 'expected either url or claimName' },
      { rule: '!has(self.path) || has(self.claimName)', message: 'path: only with claimName' },
      {
        rule: '!has(self.proxy) || !has(self.proxySecretName)',
        message: 'expected either proxy or proxySecretName',
      },
      {
        rule: "!has(self.kmsKeyId) || !has(self.encryption) || self.encryption != 'AES256'",
        message: 'kmsKeyId: not with the encryption AES256',
      },
    ],
  }
}

function timelineField(description: string): Field {
  const expected = 'a timeline such as 20261125T140500Z-1f3a9c07'
  return text(32, '^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}$', expected, description)
}

const CRON_FIELD = '[-0-9A-Za-z*/,?#]+'

export const BACKUP: Field = {
  kind: 'object',
  name: 'Backup',
  description:
    'Continuous backups, from which a new ZkCluster can start at any moment. Deleting the ' +
    'ZkCluster or this field deletes no backup. A change restarts no member.',
  fields: {
    destination: {
      ...location(
        'BackupDestination',
        'The archive. It holds all data and ACLs without encryption. Give each ensemble its own.',
      ),
      required: true,
    },
    schedule: {
      ...text(
        128,
        `^(${CRON_FIELD}( ${CRON_FIELD}){4}|@(hourly|daily|weekly|monthly))$`,
        'five fields of cron: minute, hour, day, month and weekday',
        'When full copies are taken: five fields of cron, in UTC.',
      ),
      default: '0 0 * * *',
    },
    retention: {
      ...text(
        8,
        '^[1-9][0-9]{0,4}[mhd]$',
        'minutes, hours or days, such as 12h or 30d',
        'Every moment of this window stays restorable. The newest chain is never deleted.',
      ),
      default: '7d',
    },
    intervalSeconds: {
      ...integer(1, 3600),
      default: 5,
      description: 'How long a transaction waits before its upload.',
    },
    takeOver: timelineField(
      'Takes the archive from the ensemble that wrote this timeline, which the condition ' +
        'BackupHealthy names. It acts once, and deletes no backup of that ensemble.',
    ),
    resources: {
      ...RESOURCES,
      description:
        'Requests and limits of the archiver, which holds the tree while it takes or verifies ' +
        "a copy. Defaults to a voter's resources, but with a CPU request of at most 100m.",
    },
  },
}

export const RESTORE: Field = {
  kind: 'object',
  name: 'Restore',
  description:
    'A new ensemble starts from a backup, by default from its newest state. Clients are admitted ' +
    'afterwards. The field has no effect on an ensemble that exists. Existing claims are used, ' +
    'unless the field names another moment (`ClaimInTheWay`).',
  fields: {
    source: location(
      'RestoreSource',
      'The archive, which must hold a backup. Defaults to `backup.destination`. If that has ' +
        'no backup yet and no point in time is given, the ensemble starts empty, with a ' +
        'warning.',
    ),
    at: text(
      40,
      `^(${ZXID}|${TIME})$`,
      'a time such as 2026-11-25T14:05:00Z, or a zxid in quotation marks such as "0x100000a2f"',
      'The state at this time, or after the transaction with this zxid.',
    ),
    before: text(
      18,
      `^${ZXID}$`,
      'a zxid in quotation marks such as "0x100000a2f"',
      'The state just before the transaction with this zxid.',
    ),
    timeline: timelineField(
      'Needed only if the restore lists several timelines, and asks for one.',
    ),
    snapshot: text(
      256,
      RELATIVE_PATH,
      'a relative path such as nightly/zk.snapshot',
      'Instead of an archive, this snapshot file in the source, from zkcluster or Apache.',
    ),
  },
  rules: [
    {
      rule: '[has(self.at), has(self.before), has(self.snapshot)].filter(each, each).size() <= 1',
      message: 'expected only one of at, before and snapshot',
    },
  ],
}

/** For the whole spec. */
export const RESTORE_RULES: readonly ValidationRule[] = [
  {
    rule: '!has(self.restore) || has(self.restore.source) || has(self.backup)',
    message: 'restore: expected a source, or backup.destination',
  },
  {
    rule: '!has(self.restore) || (!self.storage.ephemeral && !has(self.storage.data.restoreFrom))',
    message: 'restore: not allowed with ephemeral storage, or with storage.data.restoreFrom',
  },
]

export function timeField(description: string): Field {
  return { kind: 'string', format: 'date-time', description }
}

/** Of a state in an archive. */
export const STATE_FIELDS: Readonly<Record<string, Field>> = {
  timeline: { kind: 'string', maxLength: 32, description: 'Its timeline in the archive.' },
  zxid: { kind: 'string', maxLength: 18, description: 'Its last transaction.' },
  time: timeField('Its time.'),
  znodes: { ...integer(0), description: 'Number of its znodes.' },
}

export const BACKUP_STATUS: Field = {
  kind: 'object',
  name: 'BackupStatus',
  description:
    'The last report of the archiver. The condition BackupHealthy says whether it works.',
  fields: {
    timeline: { kind: 'string', maxLength: 32, description: 'The timeline that it writes.' },
    restorableFrom: timeField('Beginning of the window without a gap.'),
    restorableUntil: timeField('End of that window. It may be a minute old.'),
    lastZxid: { kind: 'string', maxLength: 18, description: 'The newest archived transaction.' },
    lastTransactionTime: timeField('Time of that transaction.'),
    lastCopyTime: timeField('Time of the newest full copy.'),
    nextCopyTime: timeField('When the next one is due.'),
    lastVerificationTime: timeField('When the newest chain was last restored and compared.'),
    gapFrom: timeField('Beginning of a gap before this timeline, which cannot be restored.'),
    gapUntil: timeField('End of that gap.'),
  },
}

export const RESTORE_STATUS: Field = {
  kind: 'object',
  name: 'RestoreStatus',
  description: 'The state from which the ensemble started.',
  fields: {
    ...STATE_FIELDS,
    digest: { kind: 'string', maxLength: 18, description: 'The digest that the original had.' },
  },
}
