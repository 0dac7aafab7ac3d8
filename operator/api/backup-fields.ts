/** Continuous backups and restores: spec.backup, spec.restore, and their status. */
import { RESOURCES_SCHEMA } from './resource-fields.ts'
import {
  type Field,
  integerSchema,
  OBJECT_NAME_SCHEMA,
  type ObjectSchema,
  type ValidationRule,
} from './schema.ts'

/**
 * Matches a relative path whose components don't begin with `.` or `-`. That rules out `..`, and
 * names that look like command-line options.
 */
const RELATIVE_PATH = '^[A-Za-z0-9_][-A-Za-z0-9_.]*(/[A-Za-z0-9_][-A-Za-z0-9_.]*)*$'
const ZXID = '0x[0-9a-fA-F]{1,16}'
const TIME =
  '[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})'

/**
 * A text field that is checked by a CEL rule instead of a pattern. A rule can have a readable error
 * message, whereas the error for a pattern only shows the regular expression.
 */
function text(maxLength: number, pattern: string, expected: string, description: string) {
  const rules = [{ rule: `self.matches('${pattern}')`, message: `expected ${expected}` }]
  return { kind: 'string', maxLength, description, rules } as const
}

const ONLY_FOR_S3 = ['region', 'virtualHosts', 'stsEndpoint', 'encryption', 'kmsKeyId']

function location(name: string, description: string): ObjectSchema {
  return {
    kind: 'object',
    name,
    description,
    fields: {
      url: text(
        1024,
        '^((s3|gs)://[^/ ]+(/[^ ]*)?|azure://[a-z0-9]{3,24}/[^/? ][^? ]*)$',
        's3://bucket/path, gs://bucket/path or azure://account/container/path',
        'Location of the backups: `s3://bucket/path` for S3, `gs://bucket/path` for Google Cloud ' +
          'Storage, or `azure://account/container/path` for Azure Blob Storage. The bucket or ' +
          'container must already exist.',
      ),
      endpoint: text(
        1024,
        '^https?://[^ ]+$',
        'a URL that begins with https:// or http://',
        'URL of an S3-compatible object store, a private endpoint or a sovereign cloud. For ' +
          "Azure, it is the URL of the account's blob service. Defaults to the public cloud.",
      ),
      region: {
        kind: 'string',
        maxLength: 64,
        description: 'Region of the S3 bucket. Defaults to us-east-1.',
      },
      virtualHosts: {
        kind: 'boolean',
        description:
          'Uses virtual-hosted-style S3 URLs, which have the bucket name in the host name ' +
          'instead of the path. It only applies together with `endpoint`.',
      },
      secretName: {
        ...OBJECT_NAME_SCHEMA,
        description:
          'Name of a Secret with the keys `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY` ' +
          'for S3, `credentials.json` for Google Cloud, and `AZURE_STORAGE_KEY` or ' +
          '`AZURE_STORAGE_SAS_TOKEN` for Azure. ' +
          'You can rotate the keys without a restart. If this field is omitted, the cloud ' +
          'identity of the ServiceAccount is used.',
      },
      serviceAccountName: {
        ...OBJECT_NAME_SCHEMA,
        description:
          'Name of an existing ServiceAccount for the pods that access the backups, such as one ' +
          'that eksctl has created. By default, the operator creates `<name>-backup`.',
      },
      serviceAccountAnnotations: {
        kind: 'map',
        maxProperties: 16,
        maxLength: 1024,
        description:
          'Annotations for the ServiceAccount `<name>-backup`, such as ' +
          '`eks.amazonaws.com/role-arn` or `azure.workload.identity/client-id`.',
      },
      caSecretName: {
        ...OBJECT_NAME_SCHEMA,
        description:
          'Name of a Secret whose `ca.crt` holds the CA certificate of the object store. By ' +
          'default, public CAs are trusted.',
      },
      stsEndpoint: text(
        1024,
        '^https?://[^ ]+$',
        'a URL that begins with https:// or http://',
        'URL of the Security Token Service (STS) that issues credentials for the cloud ' +
          'identity. Defaults to AWS STS, even if you set `endpoint`.',
      ),
      proxy: text(
        1024,
        '^https?://[^ @]+$',
        'a URL such as http://proxy:3128; one with a password belongs in proxySecretName',
        'URL of an HTTP proxy for requests to the object store and its token service.',
      ),
      proxySecretName: {
        ...OBJECT_NAME_SCHEMA,
        description:
          "Name of a Secret that holds the proxy's URL in the key `url`. Use it instead of " +
          '`proxy` if the URL contains a password. The backup pod only reads this Secret when ' +
          'it starts.',
      },
      noProxy: {
        kind: 'string',
        maxLength: 1024,
        description: 'A comma-separated list of hosts and domains that bypass the proxy.',
      },
      encryption: {
        kind: 'string',
        enum: ['AES256', 'aws:kms', 'aws:kms:dsse'],
        description:
          'The server-side encryption to request from S3. Defaults to `aws:kms` if ' +
          "you set `kmsKeyId`, and otherwise to the bucket's own setting.",
      },
      kmsKeyId: {
        kind: 'string',
        maxLength: 2048,
        description: 'ID of the AWS KMS key for server-side encryption.',
      },
      claimName: {
        ...OBJECT_NAME_SCHEMA,
        description:
          'Name of an existing PersistentVolumeClaim that holds the backups. Set either this ' +
          'field or `url`.',
      },
      path: text(
        256,
        RELATIVE_PATH,
        'a relative path such as backups/zk',
        'The directory for the backups on the volume of `claimName`. Defaults to the root of ' +
          'the volume.',
      ),
    },
    rules: [
      { rule: 'has(self.url) != has(self.claimName)', message: 'expected either url or claimName' },
      { rule: '!has(self.path) || has(self.claimName)', message: 'path: only with claimName' },
      {
        rule: '!has(self.serviceAccountName) || !has(self.serviceAccountAnnotations)',
        message: 'serviceAccountAnnotations: not together with serviceAccountName',
      },
      {
        rule: '!has(self.proxy) || !has(self.proxySecretName)',
        message: 'expected either proxy or proxySecretName',
      },
      {
        rule: "!has(self.kmsKeyId) || !has(self.encryption) || self.encryption != 'AES256'",
        message: 'kmsKeyId: not with the encryption AES256',
      },
      ...ONLY_FOR_S3.map(field => ({
        rule: `!has(self.${field}) || !has(self.url) || self.url.startsWith('s3://')`,
        message: `${field}: only with an s3:// url`,
      })),
    ],
  }
}

function timelineField(description: string): Field {
  const expected = 'a timeline such as 20261125T140500Z-1f3a9c07'
  return text(32, '^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{8}$', expected, description)
}

const CRON_FIELD = '[-0-9A-Za-z*/,?#]+'

export const BACKUP_SCHEMA: Field = {
  kind: 'object',
  name: 'Backup',
  description:
    'Backs up every transaction continuously, so that you can restore a new ZkCluster to any ' +
    'point in time. The backups are kept if you delete the ZkCluster or remove this field. ' +
    "Changing these settings doesn't restart any member.",
  fields: {
    destination: {
      ...location(
        'BackupDestination',
        "Where the backups are stored. They contain all data and ACLs, and zkcluster doesn't " +
          'encrypt them. Use a separate destination for each ensemble.',
      ),
      required: true,
    },
    schedule: {
      ...text(
        128,
        `^(${CRON_FIELD}( ${CRON_FIELD}){4}|@(hourly|daily|weekly|monthly))$`,
        'five fields of cron: minute, hour, day, month and weekday',
        'The schedule for full backups, as a cron expression with five fields, in UTC.',
      ),
      default: '0 0 * * *',
    },
    retention: {
      ...text(
        8,
        '^[1-9][0-9]{0,4}[mhd]$',
        'minutes, hours or days, such as 12h or 30d',
        'How far back you can restore, such as `12h` or `30d`. The newest full backup and the ' +
          'transactions after it are never deleted.',
      ),
      default: '7d',
    },
    intervalSeconds: {
      ...integerSchema(1, 3600),
      default: 5,
      description: 'How often new transactions are uploaded, in seconds.',
    },
    takeOver: timelineField(
      'Takes over a destination that holds the backups of another ensemble. Set it to the ' +
        'timeline ID that the status names. The takeover happens only once, and ' +
        "doesn't delete the other ensemble's backups. It also lets a recreated ensemble start " +
        'empty beside its earlier backups.',
    ),
    resources: {
      ...RESOURCES_SCHEMA,
      description:
        'Resource requests and limits for the archiver, which is the pod that writes the ' +
        'backups. It loads all znodes into memory whenever it takes or verifies a full ' +
        'backup. Defaults to the resources of a voter, but with a CPU request of at most ' +
        '100m.',
    },
    priorityClassName: {
      kind: 'string',
      maxLength: 253,
      description:
        "PriorityClass of the archiver. Defaults to the voters' class, and an empty string " +
        'means no class. If the archiver has a lower priority than the voters, the ' +
        'scheduler can preempt it to make room for a voter.',
    },
  },
}

export const RESTORE_SCHEMA: Field = {
  kind: 'object',
  name: 'Restore',
  description:
    'Restores a new ensemble from a backup, by default to the latest state. Clients can ' +
    'connect once the restore has finished. This field has no effect on an existing ' +
    'ensemble. If PVCs of this cluster already exist, the operator keeps their data ' +
    'instead of restoring. If you asked for a different point in time than the PVCs ' +
    'were restored to, it reports `ClaimInTheWay`. Set at most one of `at`, `before` ' +
    'and `snapshot`. A restore needs persistent storage.',
  fields: {
    source: location(
      'RestoreSource',
      'The location to restore from, which must contain a backup. Defaults to ' +
        '`backup.destination`. With that default, the ensemble starts empty and reports a ' +
        'warning if there is no backup yet, unless you have asked for a point in time.',
    ),
    at: text(
      40,
      `^(${ZXID}|${TIME})$`,
      'a time such as 2026-11-25T14:05:00Z, or a zxid in quotation marks such as "0x100000a2f"',
      'The point in time to restore, as a timestamp or a zxid. The transaction with that zxid ' +
        'is included.',
    ),
    before: text(
      18,
      `^${ZXID}$`,
      'a zxid in quotation marks such as "0x100000a2f"',
      'Restores the state just before the transaction with this zxid.',
    ),
    timeline: timelineField(
      'The timeline (an unbroken history in the backups) to restore from. You only need it if ' +
        'the restore fails with a message that asks you to choose a timeline.',
    ),
    snapshot: text(
      256,
      RELATIVE_PATH,
      'a relative path such as nightly/zk.snapshot',
      'Restores a single snapshot file from zkcluster or Apache ZooKeeper. The path is ' +
        'relative to `source`.',
    ),
    acceptDamage: {
      kind: 'boolean',
      description:
        'Restores as much of a damaged backup as can be read, although the data may be old or ' +
        'wrong. Set it only if the restore fails and you have no better copy, and remove it afterwards.',
    },
  },
  rules: [
    {
      rule: '[has(self.at), has(self.before), has(self.snapshot)].filter(each, each).size() <= 1',
      message: 'expected only one of at, before and snapshot',
    },
  ],
}

/** The rules for restores, which apply to the whole spec. */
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

/** The status fields that describe one point in time in a backup. */
export const POINT_IN_TIME_FIELDS: Readonly<Record<string, Field>> = {
  timeline: {
    kind: 'string',
    maxLength: 32,
    description: 'ID of the backup timeline that contains this data.',
  },
  zxid: {
    kind: 'string',
    maxLength: 18,
    description: 'The zxid of the last transaction that the data includes.',
  },
  time: timeField('The point in time that the data reflects.'),
  znodes: { ...integerSchema(0), description: 'Number of znodes in the data.' },
}

export const BACKUP_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'BackupStatus',
  description:
    'The progress of continuous backups. Check the BackupHealthy condition to see whether ' +
    'backups are working.',
  fields: {
    timeline: {
      kind: 'string',
      maxLength: 32,
      description: 'ID of the timeline that new backups are written to.',
    },
    restorableFrom: timeField(
      'Start of the latest period that you can restore to. The backups have no gap after ' +
        'this time.',
    ),
    restorableUntil: timeField(
      'The latest time that you can restore to. This value can be up to a minute out of date.',
    ),
    lastZxid: {
      kind: 'string',
      maxLength: 18,
      description: 'The zxid of the last transaction that was backed up.',
    },
    lastTransactionTime: timeField('Time of the last transaction that was backed up.'),
    lastCopyTime: timeField('When the latest full backup was taken.'),
    nextCopyTime: timeField('When the next full backup is due.'),
    lastVerificationTime: timeField('When the latest backup was last verified by a test restore.'),
    gapFrom: timeField(
      "Start of the most recent gap in the backups. You can't restore to a time within a gap.",
    ),
    gapUntil: timeField('End of the most recent gap in the backups.'),
  },
}

export const RESTORE_STATUS_SCHEMA: Field = {
  kind: 'object',
  name: 'RestoreStatus',
  description: 'Describes the data that this ensemble was restored from.',
  fields: {
    ...POINT_IN_TIME_FIELDS,
    digest: {
      kind: 'string',
      maxLength: 18,
      description: 'The digest (checksum) that this data had in the original ensemble.',
    },
    maxBufferBytes: {
      ...integerSchema(0),
      description:
        'The least `spec.maxBufferBytes` with which clients can rewrite every restored znode. ' +
        "It is omitted once the members' limit is high enough.",
    },
    largestZnode: {
      kind: 'string',
      maxLength: 1024,
      description: 'The path of the znode that needs this limit. A long path is cut off.',
    },
  },
}
