/** Parts of the ZkCluster spec: pods, probes, restarts and network access. */
import {
  LAST_ORDER,
  MEMBER_CONTAINER_NAME,
  OWN_VOLUMES,
  RESERVED_VARIABLE_PREFIX,
} from './limits.ts'
import { RESOURCES_SCHEMA } from './resource-fields.ts'
import {
  type Field,
  integerSchema,
  type ListSchema,
  type NewValueRule,
  OBJECT_NAME_SCHEMA,
} from './schema.ts'

function probe(period: number, failures: number, what: string): Field {
  return {
    kind: 'object',
    name: 'Probe',
    description: what,
    default: {},
    fields: {
      periodSeconds: {
        ...integerSchema(1, 300),
        default: period,
        description: 'How often the probe runs, in seconds.',
      },
      timeoutSeconds: {
        ...integerSchema(1, 60),
        default: 5,
        description: 'How long Kubernetes waits for a response, in seconds.',
      },
      failureThreshold: {
        ...integerSchema(1, 10_000),
        default: failures,
        description:
          'Number of consecutive failures after which Kubernetes considers the probe failed.',
      },
    },
  }
}

export const PROBES_SCHEMA: Field = {
  kind: 'object',
  name: 'Probes',
  description: 'Timing of the startup, liveness and readiness probes.',
  default: {},
  fields: {
    startup: probe(
      2,
      900,
      'The startup probe, which gives a member time to load a large snapshot.',
    ),
    liveness: probe(
      10,
      6,
      'The liveness probe, which succeeds as long as the process responds, even without a ' +
        'quorum.',
    ),
    readiness: probe(
      2,
      2,
      'The readiness probe, which succeeds while the member is part of a quorum and serves ' +
        'clients.',
    ),
  },
}

/**
 * The default security context, which meets the restricted level of Pod Security and lets the
 * member write to its volumes.
 */
export const POD_SECURITY = {
  runAsNonRoot: true,
  runAsUser: 1000,
  runAsGroup: 1000,
  fsGroup: 1000,
  fsGroupChangePolicy: 'OnRootMismatch',
  seccompProfile: { type: 'RuntimeDefault' },
} as const

/**
 * Maximum lengths for names and paths. They are generous enough for any name that Kubernetes
 * accepts, and for any path on a command line.
 */
const NAME_MAX = 253
const PATH_MAX = 2048

const NAME: Field = {
  kind: 'string',
  required: true,
  maxLength: NAME_MAX,
  description: 'The name, which must be unique within this list.',
}

/**
 * Returns a rule that no two entries of a list have the same value in the field `key`. Kubernetes
 * would reject a duplicate too, but without saying which list it is in.
 */
function onceEach(key: string, what: string): NewValueRule {
  return {
    holds: of => `${of}.all(a, ${of}.exists_one(b, b.${key} == a.${key}))`,
    message: `${what}: each ${key} may occur only once`,
  }
}

/**
 * Wraps the validation rules for a list, so that they are skipped if any entry lacks the field
 * `key`. Such an entry is invalid, and another rule keeps users from adding one. But an object that
 * is already stored may have one. Without the wrapper, evaluating the rules on that object would
 * fail, and the operator couldn't write the object's status.
 */
function ofEntries(key: string, newValueRules: readonly NewValueRule[]): readonly NewValueRule[] {
  return newValueRules.map(({ holds, message }) => ({
    holds: of => `${of}.exists(a, !has(a.${key})) || ${holds(of)}`,
    message,
  }))
}

const ENVIRONMENT: Field = {
  ...foreignListSchema(
    'core/v1 EnvVar',
    'Additional environment variables for the ZooKeeper container. Flags in `SERVER_JVMFLAGS` ' +
      'and `JVMFLAGS` are added to the flags that the operator sets. For passwords, refer to a ' +
      "Secret with `valueFrom.secretKeyRef`. You can't set `POD_NAME`, variables that start " +
      'with `ZK_POD_`, or a `superDigest` flag, because the operator sets them.',
    {
      name: NAME,
      value: {
        kind: 'string',
        maxLength: 65_536,
        description: 'The value of the environment variable.',
      },
    },
  ),
  newValueRules: ofEntries('name', [
    {
      holds: of =>
        `!${of}.exists(e, e.name == 'POD_NAME' || e.name.startsWith('${RESERVED_VARIABLE_PREFIX}'))`,
      message: `env: the operator sets POD_NAME and ${RESERVED_VARIABLE_PREFIX}* itself; use other names`,
    },
    {
      holds: of =>
        `!${of}.exists(e, e.name.endsWith('JVMFLAGS') && has(e.value) && ` +
        "e.value.contains('superDigest'))",
      message:
        'env: the operator sets superDigest itself, and its password is in the Secret ' +
        '<name>-operator; use other flags',
    },
    onceEach('name', 'env'),
  ]),
}

const VOLUMES: Field = {
  ...foreignListSchema(
    'core/v1 Volume',
    'Additional volumes for the pods. The names `data`, `config` and `ensemble` are reserved, ' +
      'and so are the names of the volumes that the operator adds for logs, TLS, Kerberos or ' +
      'the dashboard.',
    { name: NAME },
  ),
  newValueRules: ofEntries('name', [
    {
      holds: of => `!${of}.exists(v, v.name in ${listOf(OWN_VOLUMES)})`,
      message: `volumes: members have volumes ${OWN_VOLUMES.join(', ')}; use other names`,
    },
    onceEach('name', 'volumes'),
  ]),
}

const VOLUME_MOUNTS: Field = {
  ...foreignListSchema(
    'core/v1 VolumeMount',
    'Where to mount the additional volumes in the ZooKeeper container. The operator already ' +
      'uses `/data` and several directories in `/etc/zkcluster`.',
    {
      name: NAME,
      mountPath: {
        kind: 'string',
        required: true,
        maxLength: PATH_MAX,
        description: 'The path at which the volume is mounted.',
      },
    },
  ),
  newValueRules: ofEntries('mountPath', [
    {
      holds: of =>
        `!${of}.exists(m, m.mountPath.matches(` +
        "'^/+(data|etc/+zkcluster/+(config|dashboard|ensemble|kerberos|kerberos-files|tls-clients|tls-members))(/|$)'))",
      message:
        'volumeMounts: members keep their data in /data and their configuration in ' +
        '/etc/zkcluster; use other paths',
    },
    onceEach('mountPath', 'volumeMounts'),
  ]),
}

function containers(description: string): Field {
  return {
    ...foreignListSchema('core/v1 Container', description, {
      name: NAME,
      resources: RESOURCES_SCHEMA,
    }),
    newValueRules: ofEntries('name', [
      {
        holds: of => `!${of}.exists(c, c.name == '${MEMBER_CONTAINER_NAME}')`,
        message: `name: ${MEMBER_CONTAINER_NAME} is the container of the member; use other names`,
      },
      onceEach('name', 'containers'),
    ]),
  }
}

function listOf(names: readonly string[]): string {
  return `[${names.map(name => `'${name}'`).join(', ')}]`
}

/**
 * Some features, such as TLS, add a volume to the members' pods. While such a feature is on, these
 * rules forbid users to add a volume of the same name.
 */
export const RESERVED_VOLUME_NAME_RULES: readonly NewValueRule[] = [
  ['log', 'storage', 'log'],
  ['tls-clients', 'tls', 'clients'],
  ['tls-members', 'tls', 'members'],
  ['dashboard', 'dashboard', 'secretName'],
  ['kerberos', 'kerberos', 'secretName'],
  ['kerberos-files', 'kerberos', 'krb5Conf'],
].map(([volume, part, field]) => ({
  holds: of =>
    `!has(${of}.pod) || !has(${of}.pod.volumes) || !has(${of}.${part}) || ` +
    `!has(${of}.${part}.${field}) || !${of}.pod.volumes.exists(v, has(v.name) && v.name == '${volume}')`,
  message: `pod.volumes: with ${part}.${field} members have a volume ${volume}; use other names`,
}))

export const POD_SCHEMA: Field = {
  kind: 'object',
  name: 'PodSettings',
  description: 'Additional settings for the pods of voters and observers.',
  default: {},
  fields: {
    labels: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 63,
      description:
        'Additional labels for the pods, including those of the archiver and of a restore.',
    },
    memberLabels: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 63,
      description:
        'Additional labels that only voters and observers get. Use this field for labels ' +
        'that the Service of another chart selects. That Service then sends no clients to ' +
        "the archiver's pod.",
    },
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description:
        'Additional annotations for the pods, including those of the archiver and of a restore.',
    },
    env: ENVIRONMENT,
    envFrom: foreignListSchema(
      'core/v1 EnvFromSource',
      'ConfigMaps and Secrets whose keys become environment variables. Members only read ' +
        "them at startup. They can't override the variables in `env`, or `_JAVA_OPTIONS`, " +
        'which the operator sets.',
    ),
    serviceAccountName: {
      ...OBJECT_NAME_SCHEMA,
      description:
        'Name of an existing ServiceAccount for the pods. By default, the operator creates a ' +
        'ServiceAccount that has the name of the cluster and no permissions.',
    },
    serviceAccountAnnotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description: 'Annotations for the ServiceAccount that the operator creates.',
    },
    automountServiceAccountToken: {
      kind: 'boolean',
      description:
        'Mounts the ServiceAccount token in the pods, for sidecars that need it. Defaults to ' +
        'false.',
    },
    volumes: VOLUMES,
    volumeMounts: VOLUME_MOUNTS,
    sidecars: containers('Sidecar containers to add to each pod.'),
    initContainers: containers('Init containers to add to each pod.'),
    securityContext: {
      kind: 'foreign',
      type: 'core/v1 PodSecurityContext',
      description:
        'Security context of the pods. Fields that you omit keep their defaults. To remove a ' +
        'default, set that field to null.',
      default: POD_SECURITY,
    },
    terminationGracePeriodSeconds: {
      ...integerSchema(5, 3600),
      default: 60,
      description:
        'How long a stopping member has to hand over leadership, close its client connections ' +
        'and flush its log.',
    },
  },
  rules: [
    {
      rule: '!has(self.serviceAccountName) || !has(self.serviceAccountAnnotations)',
      message: 'serviceAccountAnnotations: not together with serviceAccountName',
    },
  ],
}

export function foreignListSchema(
  type: string,
  description: string,
  fields?: Readonly<Record<string, Field>>,
): ListSchema {
  return {
    kind: 'list',
    items: {
      kind: 'foreign',
      type,
      description: 'An entry in the standard Kubernetes format.',
      ...(fields && { fields }),
    },
    maxItems: 64,
    listType: 'atomic',
    description,
  }
}

export const NETWORK_POLICY_SCHEMA: Field = {
  kind: 'object',
  name: 'NetworkPolicy',
  description: "Settings for the NetworkPolicy that protects the members' ports.",
  default: {},
  fields: {
    enabled: {
      kind: 'boolean',
      default: true,
      description:
        'Creates a NetworkPolicy that keeps other pods away from the quorum ports and the ' +
        'AdminServer. The operator can still reach the AdminServer.',
    },
    clients: {
      kind: 'string',
      enum: ['Any', 'Labelled'],
      default: 'Any',
      description:
        'Which pods may connect to the client ports. `Labelled` allows only pods with the ' +
        'label `zkcluster.dev/client: <name of the cluster>` from the namespaces in ' +
        '`clientNamespaces`, and the peers in `clientsFrom`.',
    },
    clientNamespaces: {
      kind: 'list',
      listType: 'set',
      maxItems: 256,
      description:
        "The namespaces whose labelled pods may connect, besides the ZkCluster's own. Without " +
        'this field, a new ensemble admits no other namespace. An ensemble that was adopted, ' +
        'migrated or created before 0.9.0 admits all of them.',
      items: {
        kind: 'string',
        pattern: '^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$',
        maxLength: 63,
        description: 'The name of a namespace, or `*` for all.',
      },
    },
    clientsFrom: foreignListSchema(
      'networking/v1 NetworkPolicyPeer',
      'Additional NetworkPolicy peers that may connect to the client ports.',
    ),
    adminFrom: foreignListSchema(
      'networking/v1 NetworkPolicyPeer',
      'Additional NetworkPolicy peers that may connect to the AdminServer on port 8080.',
    ),
    mesh: {
      kind: 'string',
      enum: ['IstioAmbient'],
      description:
        "Set this field if the pods run in a service mesh. `IstioAmbient` allows Istio's " +
        'health probes and its tunnel on port 15008. That tunnel can reach every port, so use ' +
        'an Istio AuthorizationPolicy to protect the quorum ports and the AdminServer.',
    },
  },
}

export const UPDATE_SCHEMA: Field = {
  kind: 'object',
  name: 'Update',
  description: 'Controls how the operator restarts members after a change.',
  default: {},
  fields: {
    strategy: {
      kind: 'string',
      enum: ['Rolling', 'OnDelete'],
      default: 'Rolling',
      description:
        'With `Rolling`, the operator restarts one member at a time, starting with members ' +
        "that aren't ready and ending with the leader. With `OnDelete`, a member only " +
        'restarts when you delete its pod.',
    },
    allowDowngrade: {
      kind: 'boolean',
      default: false,
      description:
        'Allows a downgrade, which is a change to an image whose tag has an older version ' +
        "than the one with which all voters have served. You don't need this field to cancel " +
        "an upgrade that is still in progress, or to leave an image that doesn't start.",
    },
    order: {
      ...integerSchema(-LAST_ORDER, LAST_ORDER),
      description:
        "When this ensemble gets a new operator's image, unless `maxConcurrentUpgrades` is 0 " +
        "in the operator's chart. It waits until all ensembles with a lower number have been " +
        'upgraded, except for those that are pinned, paused, stopped or migrating. Defaults to ' +
        `0, or to ${LAST_ORDER} for one or two voters, which a broken image would take down. ` +
        "An ensemble that isn't Ready holds up another one only if one of the two sets this field.",
    },
    minReadySeconds: {
      ...integerSchema(0, 3600),
      default: 5,
      description:
        'How long a restarted member must be ready before the operator restarts the next one.',
    },
    canarySeconds: {
      ...integerSchema(0, 86_400),
      default: 0,
      description:
        'How long the operator waits after it has updated the first voter, before it updates ' +
        'the others. This gives you time to notice a problem and revert the change.',
    },
    progressDeadlineSeconds: {
      ...integerSchema(10, 86_400),
      default: 600,
      description:
        'How long a member may take to become ready before the cluster is reported as ' +
        '`Degraded`.',
    },
  },
}
