/** The kind ZkCluster. */

import { DEFAULT_TIMES, VOTER_ID_OFFSET, VOTERS_MAX } from '../../lib/kubernetes/zk-cluster.ts'
import { MIGRATE_FROM_SCHEMA, MIGRATE_RULES, MIGRATION_STATUS_SCHEMA } from '../migration/fields.ts'
import { ADOPT_FROM_SCHEMA, ADOPT_RULES } from './adopt-fields.ts'
import { AUTH_RULE, AUTH_SCHEMA, CONFINED_RULE, TENANTS_SCHEMA } from './auth-fields.ts'
import { CLUSTER_AUTOSCALING_SCHEMA, DEDICATED_RULE, LOAD_SCHEMA } from './autoscaling-fields.ts'
import {
  BACKUP_SCHEMA,
  BACKUP_STATUS_SCHEMA,
  RESTORE_RULES,
  RESTORE_SCHEMA,
  RESTORE_STATUS_SCHEMA,
} from './backup-fields.ts'
import { DASHBOARD_SCHEMA } from './dashboard-fields.ts'
import {
  CONDITIONS_SCHEMA,
  EXTERNAL_ENDPOINT_SCHEMA,
  OBSERVED_GENERATION_SCHEMA,
  PLACEMENT_SCHEMA,
  POOL_FIELDS,
} from './fields.ts'
import { KERBEROS_SCHEMA } from './kerberos-fields.ts'
import {
  CLUSTER_NAME_MAX,
  MAX_BUFFER_RANGE,
  MEMBER_ID_MAX,
  POOL_NAME_MAX,
  REFUSED_CONFIG_KEYS,
  SET_ASIDE_MAX,
} from './limits.ts'
import {
  foreignListSchema,
  NETWORK_POLICY_SCHEMA,
  POD_SCHEMA,
  PROBES_SCHEMA,
  RESERVED_VOLUME_NAME_RULES,
  UPDATE_SCHEMA,
} from './pod-fields.ts'
import {
  REBALANCE_CLIENTS_SCHEMA,
  REBALANCE_EXEMPT_SCHEMA,
  REBALANCE_STATUS_SCHEMA,
} from './rebalance-fields.ts'
import { RECOVER_SCHEMA, RECOVERY_STATUS_SCHEMA } from './recover-fields.ts'
import { MEMBER_RESOURCES_SCHEMA } from './resource-fields.ts'
import { ROOM_STATUS_SCHEMA } from './room-fields.ts'
import {
  integerSchema,
  type NewValueRule,
  type ObjectSchema,
  printerColumn,
  type ResourceDefinition,
  type ValidationRule,
} from './schema.ts'
import {
  EXTRA_SERVICES_SCHEMA,
  HEADLESS_SERVICE_SCHEMA,
  MEMBER_SERVICES_SCHEMA,
  SERVICE_SCHEMA,
} from './service-fields.ts'
import { SIZE_RULES, STORAGE_SCHEMA } from './storage-fields.ts'
import { TLS_SCHEMA } from './tls-fields.ts'
import { UPGRADE_STATUS } from './upgrade-fields.ts'

export function nameLengthRule(max: number): ValidationRule {
  return {
    rule: `self.metadata.name.size() <= ${max}`,
    message: `metadata.name: at most ${max} characters`,
  }
}

const SHORT_FORM_RULE: ValidationRule = {
  rule: `self.metadata.name.size() <= ${POOL_NAME_MAX} || !has(self.spec) || !has(self.spec.observers)`,
  message:
    `spec.observers: the pool would get the cluster's name, but may have at most ${POOL_NAME_MAX} ` +
    'characters; create a ZkObservers with a shorter name instead',
}

/** The rules for the name of a cluster, which also apply to pools. */
export const NAME_RULES: readonly ValidationRule[] = [
  {
    rule: "!self.metadata.name.endsWith('-observers')",
    message: 'metadata.name: names that end in -observers belong to pools of observers',
  },
  {
    rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')",
    message: 'metadata.name: lower-case letters, digits and dashes, beginning with a letter',
  },
]

const TIMES = `[${Object.keys(DEFAULT_TIMES)
  .map(key => `'${key}'`)
  .join(', ')}]`
const NUMBER = "matches('^[1-9][0-9]{0,8}$')"

const NUMBER_RULE: ValidationRule = {
  rule: `${TIMES}.all(key, !(key in self) || self[key].${NUMBER})`,
  message: 'config: tickTime, initLimit and syncLimit must be whole numbers above 0',
}

/**
 * Limits how much tickTime, initLimit and syncLimit may change in one update. During a rolling
 * restart, members with the old values must work together with members that have the new ones.
 */
const TIMING_RULE: ValidationRule = {
  rule: Object.entries(DEFAULT_TIMES)
    .map(([key, byDefault]) => {
      const value = (of: string): string =>
        `('${key}' in ${of} && ${of}['${key}'].${NUMBER} ? int(${of}['${key}']) : ${byDefault})`
      const [now, before] = [value('self'), value('oldSelf')]
      return `${now} <= 4 * ${before} && ${before} <= 4 * ${now}`
    })
    .join(' && '),
  message:
    'config: tickTime, initLimit and syncLimit may change by a factor of four at most, ' +
    'because old and new members must work together during the restart',
}

/**
 * Requires `enforce.auth.schemes` to include `digest`, because that is the only scheme with which
 * the operator's sessions authenticate.
 */
const SCHEMES_RULE: ValidationRule = {
  rule:
    "!('enforce.auth.schemes' in self) || " +
    "self['enforce.auth.schemes'].matches('(^|,) *digest *(,|$)')",
  message:
    'config: enforce.auth.schemes must contain digest, with which the operator authenticates',
}

/**
 * Rejects passwords in `spec.config`. They would end up in a ConfigMap, which many more users may
 * read than a Secret.
 */
const PASSWORD_RULE: NewValueRule = {
  holds: of => `!${of}.exists(key, key.lowerAscii().endsWith('password'))`,
  message:
    'config: a password would be readable in a ConfigMap; use a Secret with ' +
    '-Dzookeeper.<key>=<password>, which pod.env reads into SERVER_JVMFLAGS with ' +
    'valueFrom.secretKeyRef',
}

/**
 * Returns the CEL rule that rejects the keys that users may not set in `spec.config`. The rule and
 * the documentation are both generated from `REFUSED_CONFIG_KEYS`.
 */
function refusedKeysRule(): ValidationRule {
  const whole = REFUSED_CONFIG_KEYS.filter(key => !key.endsWith('.'))
  const families = REFUSED_CONFIG_KEYS.filter(key => key.endsWith('.'))
  const list = whole.map(key => `'${key}'`).join(', ')
  const starts = families.map(key => `key.startsWith('${key}')`).join(' || ')
  return {
    rule: `self.all(key, !(key in [${list}]) && !(${starts}))`,
    message:
      'config: the operator sets the keys for dataDir, ports, server lines, reconfig, ACL, TLS, ' +
      'admin and metrics itself, and connects to the leader without SASL; use other keys of ' +
      'zoo.cfg, and spec.auth for log-ins',
  }
}

const ZK_CLUSTER_SPEC: ObjectSchema = {
  kind: 'object',
  name: 'ZkClusterSpec',
  description: 'The desired state of the ensemble.',
  default: {},
  fields: {
    voters: {
      ...integerSchema(1, VOTERS_MAX),
      default: 3,
      description:
        'Number of voting members. An ensemble of 3 voters tolerates one failure, and an ' +
        'ensemble of 5 tolerates two. When you change the number, the operator adds or ' +
        'removes one voter at a time.',
    },
    allowEvenVoters: {
      kind: 'boolean',
      default: false,
      description:
        'Allows an even number of voters. This is rarely useful, because 4 voters tolerate no ' +
        'more failures than 3.',
    },
    firstId: {
      ...integerSchema(0, MEMBER_ID_MAX + 1 - VOTERS_MAX),
      description:
        'Server ID (myid) of the first voter, `<name>-0`. The other voters have consecutive ' +
        `IDs. Defaults to ${VOTER_ID_OFFSET}. You can't change this field later.`,
    },
    observers: {
      kind: 'object',
      name: 'ObserversSpec',
      description:
        "Adds a pool of observers, which serve clients but don't vote. The operator manages " +
        'the pool through a ZkObservers object that has the same name as the cluster.',
      fields: {
        replicas: {
          ...integerSchema(0, 20),
          description:
            'Number of observers. Leave it unset if you scale the pool with `autoscaling`, ' +
            '`kubectl scale` or a HorizontalPodAutoscaler.',
        },
        ...POOL_FIELDS,
      },
      rules: [
        {
          rule: '!has(self.replicas) || !has(self.autoscaling)',
          message: 'replicas: not together with autoscaling',
        },
        DEDICATED_RULE,
      ],
    },
    image: {
      kind: 'string',
      maxLength: 512,
      pattern: '^[a-zA-Z0-9][-a-zA-Z0-9._:/@]*$',
      description:
        "Container image of the members. Defaults to the image that is set in the operator's " +
        'Helm chart.',
    },
    imagePullPolicy: {
      kind: 'string',
      enum: ['IfNotPresent', 'Always', 'Never'],
      default: 'IfNotPresent',
      description: 'The pull policy for the image.',
    },
    imagePullSecrets: foreignListSchema(
      'core/v1 LocalObjectReference',
      'Secrets with the credentials for pulling the image.',
    ),
    config: {
      kind: 'map',
      maxProperties: 100,
      maxLength: 1024,
      pattern: '^[^\\n\\r]*$',
      default: {},
      description:
        'Additional zoo.cfg settings, such as `maxClientCnxns: "300"`. Changing them causes ' +
        'a rolling restart, except for `4lw.commands.whitelist`, which members reload while ' +
        "they run. You can't set the keys that the operator manages, such as directories, " +
        'ports, server lines, TLS, authentication providers, the AdminServer and metrics. ' +
        "Passwords aren't allowed either, so pass them from a Secret through `pod.env`. You " +
        'can change `tickTime`, `initLimit` or `syncLimit` by at most a factor of four at a ' +
        'time. This is because members with the old and the new value have to work together ' +
        'during the rolling restart.',
      rules: [refusedKeysRule(), SCHEMES_RULE, NUMBER_RULE, TIMING_RULE],
      newValueRules: [PASSWORD_RULE],
    },
    maxBufferBytes: {
      ...integerSchema(MAX_BUFFER_RANGE.min, MAX_BUFFER_RANGE.max),
      description:
        "Sets `jute.maxbuffer`, the size limit of a request and so of a znode's data, for the " +
        'members and the archiver. Defaults to 1048575. It overrides a `-Djute.maxbuffer` flag ' +
        'in `pod.env`, and a change causes a rolling restart. Raise it here before you raise it ' +
        "in your applications. Don't lower it below the size of existing znodes, because a new " +
        'member may then be unable to copy the data.',
    },
    logLevel: {
      kind: 'string',
      enum: ['trace', 'debug', 'info', 'warn', 'error'],
      default: 'info',
      description: 'Log level of the members. You can change it without a restart.',
    },
    labels: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 63,
      pattern: '^([a-zA-Z0-9]([-a-zA-Z0-9_.]*[a-zA-Z0-9])?)?$',
      description:
        'Labels for every object that the operator creates for this ensemble, including its ' +
        "pods, PVCs and Secrets. A change restarts the members one at a time. You can't " +
        'override the labels that the operator sets itself, so these keys are ignored: ' +
        '`app.kubernetes.io/name`, `instance` and `managed-by`, and all keys under ' +
        '`zkcluster.dev/`.',
    },
    storage: STORAGE_SCHEMA,
    adoptFrom: ADOPT_FROM_SCHEMA,
    backup: BACKUP_SCHEMA,
    restore: RESTORE_SCHEMA,
    migrateFrom: MIGRATE_FROM_SCHEMA,
    resources: MEMBER_RESOURCES_SCHEMA,
    placement: PLACEMENT_SCHEMA,
    clientService: SERVICE_SCHEMA,
    memberServices: MEMBER_SERVICES_SCHEMA,
    headlessService: HEADLESS_SERVICE_SCHEMA,
    extraServices: EXTRA_SERVICES_SCHEMA,
    disruptionBudget: {
      kind: 'boolean',
      default: true,
      description:
        'Creates a PodDisruptionBudget that allows one voter to be down at a time. An ' +
        'ensemble with a single voter gets no budget, because the budget would block every ' +
        'node drain. The budget also holds drains while they are unsafe, for example because ' +
        "another voter's disk is full.",
    },
    networkPolicy: NETWORK_POLICY_SCHEMA,
    tls: TLS_SCHEMA,
    kerberos: KERBEROS_SCHEMA,
    auth: AUTH_SCHEMA,
    tenants: TENANTS_SCHEMA,
    probes: PROBES_SCHEMA,
    metrics: {
      kind: 'boolean',
      default: true,
      description: 'Serves Prometheus metrics at /metrics on port 7000.',
    },
    dashboard: DASHBOARD_SCHEMA,
    pod: POD_SCHEMA,
    update: UPDATE_SCHEMA,
    restartedAt: {
      kind: 'string',
      format: 'date-time',
      description:
        'To start a rolling restart, set this field to a later timestamp than its previous ' +
        'value, such as `2026-11-25T14:05:59Z`. You can wait for the restart to finish with ' +
        '`kubectl wait --for=condition=Ready`.',
    },
    rebalanceClients: REBALANCE_CLIENTS_SCHEMA,
    rebalanceExempt: REBALANCE_EXEMPT_SCHEMA,
    recover: RECOVER_SCHEMA,
    paused: {
      kind: 'boolean',
      default: false,
      description:
        'Pauses reconciliation. The operator keeps updating the status, but makes no other ' +
        'changes.',
    },
    stopped: {
      kind: 'boolean',
      default: false,
      description:
        'Stops all members and the backup pod, but keeps the PVCs and Services. When you set ' +
        "it back to false, the ensemble starts again with its data. This isn't possible with " +
        'ephemeral storage.',
    },
  },
  newValueRules: RESERVED_VOLUME_NAME_RULES,
  rules: [
    {
      // `has(self.voters)` is needed because the API server also checks rules against the default
      // spec `{}`, before it fills in the defaults of its fields.
      rule: '!has(self.voters) || self.voters % 2 == 1 || self.allowEvenVoters',
      message: 'voters: an even number needs allowEvenVoters: true',
    },
    {
      rule: '!has(self.stopped) || !self.stopped || !self.storage.ephemeral',
      message: 'stopped: with ephemeral storage all data would be lost',
    },
    {
      rule: ['self', 'oldSelf']
        .map(of => `(has(${of}.firstId) ? ${of}.firstId : ${VOTER_ID_OFFSET})`)
        .join(' == '),
      message: 'firstId: cannot be changed',
    },
    ...ADOPT_RULES,
    ...RESTORE_RULES,
    AUTH_RULE,
    CONFINED_RULE,
    ...MIGRATE_RULES,
  ],
}

const STATUS_MEMBER: ObjectSchema = {
  kind: 'object',
  name: 'MemberStatus',
  description: 'The state that one member reports.',
  fields: {
    id: { ...integerSchema(0, 255), required: true, description: "The member's server ID (myid)." },
    pod: { kind: 'string', required: true, maxLength: 253, description: 'Name of the pod.' },
    role: {
      kind: 'string',
      required: true,
      enum: ['leader', 'follower', 'observer', 'looking', 'unreachable'],
      description: "The member's current role in the ensemble.",
    },
    voter: {
      kind: 'boolean',
      required: true,
      description: "Whether the member is a voter in the ensemble's current configuration.",
    },
    ready: { kind: 'boolean', required: true, description: 'Whether the pod is ready.' },
    synced: {
      kind: 'boolean',
      required: true,
      description: 'Whether the member is in sync with the leader and serves clients.',
    },
    connections: {
      ...integerSchema(0),
      description: 'Number of client connections. This value is updated about once a minute.',
    },
    utilizationPercent: {
      ...integerSchema(0, 100),
      description:
        "The member's CPU usage, as a percentage of the CPU that is available to it. This " +
        'value is updated about once a minute.',
    },
    zxid: {
      kind: 'string',
      maxLength: 18,
      description: "The zxid of the member's last transaction.",
    },
    lag: {
      ...integerSchema(0),
      description:
        'How many transactions the member is behind the leader. This is only reported while ' +
        'the member and the leader are in the same epoch.',
    },
    version: {
      kind: 'string',
      maxLength: 128,
      description: "The member's version, in the format `3.9.6-zkcluster-VERSION-BUILD`.",
    },
    externalAddress: {
      kind: 'string',
      maxLength: 512,
      description:
        "The member's address for clients outside Kubernetes, if `memberServices` is set.",
    },
    filesLostIn: {
      kind: 'string',
      maxLength: 64,
      description:
        "The UID of the pod, if its member's files were deleted while it was running. The " +
        "operator remembers this, so that it also protects a member that doesn't answer.",
    },
  },
}

const STATUS_SET_ASIDE: ObjectSchema = {
  kind: 'object',
  name: 'SetAsideStatus',
  description: 'The old data that one member has saved.',
  fields: {
    pod: { kind: 'string', required: true, maxLength: 253, description: 'Name of the pod.' },
    folders: {
      kind: 'list',
      listType: 'atomic',
      required: true,
      maxItems: SET_ASIDE_MAX,
      description: 'The directories that contain the saved data.',
      items: {
        kind: 'string',
        maxLength: 4096,
        description: 'Path of a directory inside the pod.',
      },
    },
  },
}

const COUNT = integerSchema(0, 1000)

const ZK_CLUSTER_STATUS: ObjectSchema = {
  kind: 'object',
  name: 'ZkClusterStatus',
  description: 'The state that the operator last observed.',
  fields: {
    observedGeneration: OBSERVED_GENERATION_SCHEMA,
    conditions: CONDITIONS_SCHEMA,
    summary: {
      kind: 'string',
      maxLength: 4096,
      description: 'A one-sentence summary of the current state.',
    },
    initialized: {
      kind: 'boolean',
      description:
        'Whether the ensemble has been created. Once this is true, a member with an empty ' +
        'disk must copy the data from the others before it can vote.',
    },
    voters: { ...COUNT, description: "Number of voters in the ensemble's current configuration." },
    readyVoters: { ...COUNT, description: 'Number of voters that are ready.' },
    observers: { ...COUNT, description: 'Number of observers that are ready, in all pools.' },
    leader: { kind: 'string', maxLength: 253, description: "Name of the leader's pod." },
    version: {
      kind: 'string',
      maxLength: 128,
      description:
        'The version that the members are running. It is omitted while they run different ' +
        'versions.',
    },
    configVersion: {
      kind: 'string',
      maxLength: 18,
      description:
        "Version of the ensemble's dynamic configuration. While there is no leader, this is " +
        'the last known version.',
    },
    dataSize: {
      kind: 'quantity',
      description:
        "Size of the smallest data volume. You can't set `storage.data.size` to less than this.",
    },
    logSize: {
      kind: 'quantity',
      description:
        "Size of the smallest log volume. You can't set `storage.log.size` to less than this.",
    },
    selector: {
      kind: 'string',
      maxLength: 1024,
      description: "Label selector for the voters' pods.",
    },
    clientEndpoint: { kind: 'string', maxLength: 512, description: 'Connect string for clients.' },
    secureClientEndpoint: {
      kind: 'string',
      maxLength: 512,
      description: 'Connect string for TLS clients, if `tls.clients` is set.',
    },
    externalEndpoint: EXTERNAL_ENDPOINT_SCHEMA,
    members: {
      kind: 'list',
      listType: 'map',
      keys: ['id'],
      maxItems: 256,
      description: 'The state of each voter and observer.',
      items: STATUS_MEMBER,
    },
    load: LOAD_SCHEMA,
    autoscaling: CLUSTER_AUTOSCALING_SCHEMA,
    rebalance: REBALANCE_STATUS_SCHEMA,
    room: ROOM_STATUS_SCHEMA,
    upgrade: UPGRADE_STATUS,
    creationDefaults: {
      kind: 'list',
      listType: 'atomic',
      maxItems: 64,
      description:
        'The fields that have a safer default in this ensemble, because it was created with ' +
        'it. For example, `tls.members` means that members use TLS unless you turn it off.',
      items: { kind: 'string', maxLength: 253, description: 'The path of a field in the spec.' },
    },
    voterMissingSince: {
      kind: 'string',
      format: 'date-time',
      description: "Since when a voter has had no pod. It is omitted while all voters' pods exist.",
    },
    faultSince: {
      kind: 'string',
      format: 'date-time',
      description:
        'Since when the voters have reported a fault that their readiness does not show, such as ' +
        'a full disk. After a minute, the operator holds drains if any voter may not stop.',
    },
    setAside: {
      kind: 'list',
      listType: 'map',
      keys: ['pod'],
      maxItems: 256,
      description:
        'Members that saved a copy of their old data before they replaced it with the ' +
        "leader's, for example after a recovery. A member stays in this list until you delete " +
        'its copy.',
      items: STATUS_SET_ASIDE,
    },
    recovery: RECOVERY_STATUS_SCHEMA,
    backup: BACKUP_STATUS_SCHEMA,
    restore: RESTORE_STATUS_SCHEMA,
    migration: MIGRATION_STATUS_SCHEMA,
  },
}

export const ZK_CLUSTER: ResourceDefinition = {
  kind: 'ZkCluster',
  plural: 'zkclusters',
  singular: 'zkcluster',
  shortNames: ['zk'],
  description:
    'A ZooKeeper ensemble that the operator manages. Its name can have up to ' +
    `${CLUSTER_NAME_MAX} characters, or ${POOL_NAME_MAX} if you set \`spec.observers\`, and ` +
    'must not end in `-observers`.',
  spec: ZK_CLUSTER_SPEC,
  status: ZK_CLUSTER_STATUS,
  rules: [nameLengthRule(CLUSTER_NAME_MAX), ...NAME_RULES, SHORT_FORM_RULE, ...SIZE_RULES],
  columns: [
    printerColumn(
      'Ready',
      'string',
      ".status.conditions[?(@.type=='Ready')].status",
      'Whether the ensemble matches its spec, and can commit writes.',
    ),
    printerColumn('Voters', 'string', '.status.readyVoters', 'Number of voters that are ready.'),
    printerColumn(
      'Observers',
      'integer',
      '.status.observers',
      'Number of observers that are ready.',
    ),
    printerColumn('Leader', 'string', '.status.leader', "Name of the leader's pod."),
    printerColumn(
      'Version',
      'string',
      '.status.version',
      'The version that all members are running.',
    ),
    printerColumn(
      'Load',
      'string',
      '.status.load',
      "The current load and the autoscaler's target.",
    ),
    printerColumn('Status', 'string', '.status.summary', 'A summary of the current state.'),
    printerColumn(
      'Age',
      'date',
      '.metadata.creationTimestamp',
      'Time since the object was created.',
    ),
    {
      ...printerColumn(
        'Endpoint',
        'string',
        '.status.clientEndpoint',
        'Connect string for clients.',
      ),
      priority: 1,
    },
    {
      ...printerColumn(
        'Last step',
        'string',
        '.status.autoscaling[0].lastStep.message',
        'Why observers were last scaled.',
      ),
      priority: 1,
    },
  ],
  scale: {
    specReplicasPath: '.spec.voters',
    statusReplicasPath: '.status.voters',
    labelSelectorPath: '.status.selector',
  },
}
