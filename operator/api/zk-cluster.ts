/** The kind ZkCluster. */

import { DEFAULT_TIMES, VOTER_ID_OFFSET, VOTERS_MAX } from '../../lib/kubernetes/zk-cluster.ts'
import { MIGRATE_FROM, MIGRATE_RULES, MIGRATION_STATUS } from '../migration/fields.ts'
import { ADOPT_FROM, ADOPT_RULES } from './adopt-fields.ts'
import { AUTH, AUTH_RULE, CONFINED_RULE, TENANTS } from './auth-fields.ts'
import { CLUSTER_AUTOSCALING, DEDICATED_RULE, LOAD } from './autoscaling-fields.ts'
import { BACKUP, BACKUP_STATUS, RESTORE, RESTORE_RULES, RESTORE_STATUS } from './backup-fields.ts'
import { DASHBOARD } from './dashboard-fields.ts'
import {
  CONDITIONS,
  EXTERNAL_ENDPOINT,
  OBSERVED_GENERATION,
  PLACEMENT,
  POOL_FIELDS,
} from './fields.ts'
import { KERBEROS } from './kerberos-fields.ts'
import { ID_MAX, NAME_MAX, REFUSED_CONFIG_KEYS, SET_ASIDE_MAX } from './limits.ts'
import { foreignList, NETWORK_POLICY, OPTIONAL_VOLUMES, POD, PROBES, UPDATE } from './pod-fields.ts'
import { REBALANCE_CLIENTS, REBALANCE_EXEMPT, REBALANCE_STATUS } from './rebalance-fields.ts'
import { RECOVER, RECOVERY } from './recover-fields.ts'
import { MEMBER_RESOURCES } from './resource-fields.ts'
import { ROOM_STATUS } from './room-fields.ts'
import {
  column,
  integer,
  type NewValueRule,
  type ObjectSchema,
  type Resource,
  type ValidationRule,
} from './schema.ts'
import { EXTRA_SERVICES, HEADLESS_SERVICE, MEMBER_SERVICES, SERVICE } from './service-fields.ts'
import { SIZE_RULES, STORAGE } from './storage-fields.ts'
import { TLS } from './tls-fields.ts'

/** Pools have the same rules. */
export const NAME_RULES: readonly ValidationRule[] = [
  {
    rule: `self.metadata.name.size() <= ${NAME_MAX}`,
    message: `metadata.name: at most ${NAME_MAX} characters`,
  },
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
 * Limits a single change of a time, since members with old and new values must work together
 * during a rolling restart.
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

/** The operator's sessions authenticate with this scheme only. */
const SCHEMES_RULE: ValidationRule = {
  rule:
    "!('enforce.auth.schemes' in self) || " +
    "self['enforce.auth.schemes'].matches('(^|,) *digest *(,|$)')",
  message:
    'config: enforce.auth.schemes must contain digest, with which the operator authenticates',
}

/** Many users may read ConfigMaps but not Secrets. */
const PASSWORD_RULE: NewValueRule = {
  holds: of => `!${of}.exists(key, key.lowerAscii().endsWith('password'))`,
  message:
    'config: a password would be readable in a ConfigMap; use a Secret with ' +
    '-Dzookeeper.<key>=<password>, which pod.env reads into SERVER_JVMFLAGS with ' +
    'valueFrom.secretKeyRef',
}

/** The CEL rule for refused keys, generated from the same list as the documentation. */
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
  description: 'The desired ensemble.',
  default: {},
  fields: {
    voters: {
      ...integer(1, VOTERS_MAX),
      default: 3,
      description:
        'Number of voters. 3 voters survive the loss of one, 5 voters the loss of two. The ' +
        'operator adds and removes them one at a time.',
    },
    allowEvenVoters: {
      kind: 'boolean',
      default: false,
      description:
        'Allow an even number of voters. It survives no more failures than the odd number below.',
    },
    firstId: {
      ...integer(0, ID_MAX + 1 - VOTERS_MAX),
      description:
        'Id of the voter with the ordinal 0. The others follow. Defaults to ' +
        `${VOTER_ID_OFFSET}. Cannot be changed.`,
    },
    observers: {
      kind: 'object',
      name: 'ObserversSpec',
      description:
        'A pool of observers. The operator creates a ZkObservers of the same name for it.',
      fields: {
        replicas: {
          ...integer(0, 20),
          description:
            'Number of observers. If unset, kubectl scale, a HorizontalPodAutoscaler or ' +
            '`autoscaling` sets it in the ZkObservers.',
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
      description: "Image of the members. Defaults to the image set in the operator's chart.",
    },
    imagePullPolicy: {
      kind: 'string',
      enum: ['IfNotPresent', 'Always', 'Never'],
      default: 'IfNotPresent',
      description: 'When nodes pull the image.',
    },
    imagePullSecrets: foreignList('core/v1 LocalObjectReference', 'Secrets for the registry.'),
    config: {
      kind: 'map',
      maxProperties: 100,
      maxLength: 1024,
      pattern: '^[^\\n\\r]*$',
      default: {},
      description:
        'Keys of zoo.cfg, such as `maxClientCnxns: "300"`. A change restarts members one by one, ' +
        'except for 4lw.commands.whitelist, which members re-read.',
      rules: [refusedKeysRule(), SCHEMES_RULE, NUMBER_RULE, TIMING_RULE],
      newValueRules: [PASSWORD_RULE],
    },
    logLevel: {
      kind: 'string',
      enum: ['trace', 'debug', 'info', 'warn', 'error'],
      default: 'info',
      description: 'Log level of the members. It changes without a restart.',
    },
    storage: STORAGE,
    adoptFrom: ADOPT_FROM,
    backup: BACKUP,
    restore: RESTORE,
    migrateFrom: MIGRATE_FROM,
    resources: MEMBER_RESOURCES,
    placement: PLACEMENT,
    clientService: SERVICE,
    memberServices: MEMBER_SERVICES,
    headlessService: HEADLESS_SERVICE,
    extraServices: EXTRA_SERVICES,
    disruptionBudget: {
      kind: 'boolean',
      default: true,
      description:
        'Create a PodDisruptionBudget that allows one voter to be down. A single voter ' +
        'gets none, because it would block every drain.',
    },
    networkPolicy: NETWORK_POLICY,
    tls: TLS,
    kerberos: KERBEROS,
    auth: AUTH,
    tenants: TENANTS,
    probes: PROBES,
    metrics: {
      kind: 'boolean',
      default: true,
      description: 'Serve /metrics on port 7000.',
    },
    dashboard: DASHBOARD,
    pod: POD,
    update: UPDATE,
    restartedAt: {
      kind: 'string',
      format: 'date-time',
      description:
        'A time such as `2026-11-25T14:05:59Z`. A later time than before restarts all members, ' +
        'one by one. `kubectl wait --for=condition=Ready` waits until they have restarted.',
    },
    rebalanceClients: REBALANCE_CLIENTS,
    rebalanceExempt: REBALANCE_EXEMPT,
    recover: RECOVER,
    paused: {
      kind: 'boolean',
      default: false,
      description: 'The operator reports the status, but changes nothing.',
    },
    stopped: {
      kind: 'boolean',
      default: false,
      description:
        'Stop all members and the archiver. Claims and Services stay, and the ensemble ' +
        'continues with its data when this is false again.',
    },
  },
  newValueRules: OPTIONAL_VOLUMES,
  rules: [
    {
      // The API server also checks rules against the bare default of spec, before it fills in the
      // defaults of its fields.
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
  description: 'The state of a member, as it reports it.',
  fields: {
    id: { ...integer(0, 255), required: true, description: 'Id in the ensemble.' },
    pod: { kind: 'string', required: true, maxLength: 253, description: 'Name of the pod.' },
    role: {
      kind: 'string',
      required: true,
      enum: ['leader', 'follower', 'observer', 'looking', 'unreachable'],
      description: 'Current role.',
    },
    voter: {
      kind: 'boolean',
      required: true,
      description: 'Whether the committed configuration lists it as a voter.',
    },
    ready: { kind: 'boolean', required: true, description: 'Whether the pod is ready.' },
    synced: {
      kind: 'boolean',
      required: true,
      description: 'Whether it serves clients in the quorum.',
    },
    connections: { ...integer(0), description: 'Client connections. Updated about once a minute.' },
    utilizationPercent: {
      ...integer(0, 100),
      description: 'How much of the CPU that the member can use is in use. Updated as often.',
    },
    zxid: { kind: 'string', maxLength: 18, description: 'Last transaction.' },
    lag: {
      ...integer(0),
      description: 'Number of transactions behind the leader, in the same epoch.',
    },
    version: {
      kind: 'string',
      maxLength: 128,
      description: 'Version and build of the member, as `3.9.6-zkcluster-VERSION-BUILD`.',
    },
    externalAddress: {
      kind: 'string',
      maxLength: 512,
      description: 'Address for clients outside Kubernetes, with `memberServices`.',
    },
  },
}

const STATUS_SET_ASIDE: ObjectSchema = {
  kind: 'object',
  name: 'SetAsideStatus',
  description: 'The set-aside data of one member.',
  fields: {
    pod: { kind: 'string', required: true, maxLength: 253, description: 'Name of the pod.' },
    folders: {
      kind: 'list',
      listType: 'atomic',
      required: true,
      maxItems: SET_ASIDE_MAX,
      description: 'The folders that hold the data.',
      items: { kind: 'string', maxLength: 4096, description: 'A path in the pod.' },
    },
  },
}

const COUNT = integer(0, 1000)

const ZK_CLUSTER_STATUS: ObjectSchema = {
  kind: 'object',
  name: 'ZkClusterStatus',
  description: 'The state that the operator last observed.',
  fields: {
    observedGeneration: OBSERVED_GENERATION,
    conditions: CONDITIONS,
    summary: { kind: 'string', maxLength: 4096, description: 'The current state in one sentence.' },
    initialized: {
      kind: 'boolean',
      description: 'Whether the ensemble exists. Once it does, no member votes with an empty disk.',
    },
    voters: { ...COUNT, description: 'Number of voters in the committed configuration.' },
    readyVoters: { ...COUNT, description: 'Number of voters that are ready.' },
    observers: { ...COUNT, description: 'Number of observers that are ready, in all pools.' },
    leader: { kind: 'string', maxLength: 253, description: 'Pod of the leader.' },
    version: {
      kind: 'string',
      maxLength: 128,
      description: 'Version and build, if all members run the same one.',
    },
    configVersion: {
      kind: 'string',
      maxLength: 18,
      description: 'Version of the committed configuration. Without a leader, the last known one.',
    },
    dataSize: {
      kind: 'quantity',
      description: 'Size of the smallest data volume. `storage.data.size` cannot be below it.',
    },
    logSize: { kind: 'quantity', description: 'The same for log volumes.' },
    selector: {
      kind: 'string',
      maxLength: 1024,
      description: "Label selector for the voters' pods.",
    },
    clientEndpoint: { kind: 'string', maxLength: 512, description: 'Connect string for clients.' },
    secureClientEndpoint: {
      kind: 'string',
      maxLength: 512,
      description: 'Connect string for clients with TLS, with `tls.clients`.',
    },
    externalEndpoint: EXTERNAL_ENDPOINT,
    members: {
      kind: 'list',
      listType: 'map',
      keys: ['id'],
      maxItems: 256,
      description: 'All members.',
      items: STATUS_MEMBER,
    },
    load: LOAD,
    autoscaling: CLUSTER_AUTOSCALING,
    rebalance: REBALANCE_STATUS,
    room: ROOM_STATUS,
    setAside: {
      kind: 'list',
      listType: 'map',
      keys: ['pod'],
      maxItems: 256,
      description: 'Members that keep data which the ensemble does not serve.',
      items: STATUS_SET_ASIDE,
    },
    recovery: RECOVERY,
    backup: BACKUP_STATUS,
    restore: RESTORE_STATUS,
    migration: MIGRATION_STATUS,
  },
}

export const ZK_CLUSTER: Resource = {
  kind: 'ZkCluster',
  plural: 'zkclusters',
  singular: 'zkcluster',
  shortNames: ['zk'],
  description: 'A ZooKeeper ensemble.',
  spec: ZK_CLUSTER_SPEC,
  status: ZK_CLUSTER_STATUS,
  rules: [...NAME_RULES, ...SIZE_RULES],
  columns: [
    column(
      'Ready',
      'string',
      ".status.conditions[?(@.type=='Ready')].status",
      'The ensemble matches its spec.',
    ),
    column('Voters', 'string', '.status.readyVoters', 'Voters that are ready.'),
    column('Observers', 'integer', '.status.observers', 'Number of observers that are ready.'),
    column('Leader', 'string', '.status.leader', 'Pod of the leader.'),
    column('Version', 'string', '.status.version', 'Version that all members run.'),
    column('Load', 'string', '.status.load', 'The load, and the target of the autoscaler.'),
    column('Status', 'string', '.status.summary', 'The current state.'),
    column('Age', 'date', '.metadata.creationTimestamp', 'Time of creation.'),
    {
      ...column('Endpoint', 'string', '.status.clientEndpoint', 'Connect string for clients.'),
      priority: 1,
    },
    {
      ...column(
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
