/** Parts of the ZkCluster spec: pods, probes, restarts and network access. */
import { CONTAINER, OWN_VARIABLES, OWN_VOLUMES } from './limits.ts'
import { RESOURCES } from './resource-fields.ts'
import { type Field, integer, type ListSchema, type NewValueRule, OBJECT_NAME } from './schema.ts'

function probe(period: number, failures: number, what: string): Field {
  return {
    kind: 'object',
    name: 'Probe',
    description: what,
    default: {},
    fields: {
      periodSeconds: {
        ...integer(1, 300),
        default: period,
        description: 'Time between two probes.',
      },
      timeoutSeconds: { ...integer(1, 60), default: 5, description: 'Time limit for an answer.' },
      failureThreshold: {
        ...integer(1, 10_000),
        default: failures,
        description: 'Number of failures in a row after which the probe has failed.',
      },
    },
  }
}

export const PROBES: Field = {
  kind: 'object',
  name: 'Probes',
  description: "HTTP probes of the members' AdminServer.",
  default: {},
  fields: {
    startup: probe(2, 900, 'Allows time to load a large snapshot.'),
    liveness: probe(10, 6, 'Succeeds while the process responds, also without a quorum.'),
    readiness: probe(2, 2, 'Succeeds while the member serves clients in a quorum.'),
  },
}

/** Meets the restricted level of Pod Security, and lets the member write to its volumes. */
export const POD_SECURITY = {
  runAsNonRoot: true,
  runAsUser: 1000,
  runAsGroup: 1000,
  fsGroup: 1000,
  fsGroupChangePolicy: 'OnRootMismatch',
  seccompProfile: { type: 'RuntimeDefault' },
} as const

/** Longer than any name that Kubernetes accepts, or any path on a command line. */
const NAME_MAX = 253
const PATH_MAX = 2048

const NAME: Field = { kind: 'string', required: true, maxLength: NAME_MAX, description: 'Name.' }

/** Every name may occur once. Kubernetes refuses a duplicate without saying which list it is in. */
function onceEach(key: string, what: string): NewValueRule {
  return {
    holds: of => `${of}.all(a, ${of}.exists_one(b, b.${key} == a.${key}))`,
    message: `${what}: each ${key} may occur only once`,
  }
}

/**
 * Entries without a key never worked, and another rule refuses them. These rules ignore
 * such entries in existing objects: an evaluation error would prevent the operator from
 * writing the status.
 */
function ofEntries(key: string, newValueRules: readonly NewValueRule[]): readonly NewValueRule[] {
  return newValueRules.map(({ holds, message }) => ({
    holds: of => `${of}.exists(a, !has(a.${key})) || ${holds(of)}`,
    message,
  }))
}

const ENVIRONMENT: Field = {
  ...foreignList(
    'core/v1 EnvVar',
    'Additional environment variables. Flags in `SERVER_JVMFLAGS` and `JVMFLAGS` ' +
      'are added to those of the operator. Take passwords from a Secret with ' +
      '`valueFrom.secretKeyRef`.',
    { name: NAME, value: { kind: 'string', maxLength: 65_536, description: 'Value.' } },
  ),
  newValueRules: ofEntries('name', [
    {
      holds: of =>
        `!${of}.exists(e, e.name == 'POD_NAME' || e.name.startsWith('${OWN_VARIABLES}'))`,
      message: `env: the operator sets POD_NAME and ${OWN_VARIABLES}* itself; use other names`,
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
  ...foreignList('core/v1 Volume', 'Additional volumes.', { name: NAME }),
  newValueRules: ofEntries('name', [
    {
      holds: of => `!${of}.exists(v, v.name in ${listOf(OWN_VOLUMES)})`,
      message: `volumes: members have volumes ${OWN_VOLUMES.join(', ')}; use other names`,
    },
    onceEach('name', 'volumes'),
  ]),
}

const VOLUME_MOUNTS: Field = {
  ...foreignList('core/v1 VolumeMount', 'Mount paths of the volumes in the member.', {
    name: NAME,
    mountPath: { kind: 'string', required: true, maxLength: PATH_MAX, description: 'Path.' },
  }),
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
    ...foreignList('core/v1 Container', description, { name: NAME, resources: RESOURCES }),
    newValueRules: ofEntries('name', [
      {
        holds: of => `!${of}.exists(c, c.name == '${CONTAINER}')`,
        message: `name: ${CONTAINER} is the container of the member; use other names`,
      },
      onceEach('name', 'containers'),
    ]),
  }
}

function listOf(names: readonly string[]): string {
  return `[${names.map(name => `'${name}'`).join(', ')}]`
}

/**
 * Volumes that only some members have. Without them, their names are free for the user's volumes.
 */
export const OPTIONAL_VOLUMES: readonly NewValueRule[] = [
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

export const POD: Field = {
  kind: 'object',
  name: 'PodSettings',
  description: 'Additional settings for the pods of voters and observers.',
  default: {},
  fields: {
    labels: { kind: 'map', maxProperties: 64, maxLength: 63, description: 'Additional labels.' },
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description: 'Additional annotations.',
    },
    env: ENVIRONMENT,
    envFrom: foreignList(
      'core/v1 EnvFromSource',
      'ConfigMaps and Secrets whose keys become environment variables. Members read them at ' +
        'their start. `env` has priority, and the operator sets `_JAVA_OPTIONS`.',
    ),
    serviceAccountName: {
      ...OBJECT_NAME,
      description:
        'An existing ServiceAccount for the members. By default, the operator creates one ' +
        'without permissions, with the name of the cluster.',
    },
    serviceAccountAnnotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description: 'Annotations of the ServiceAccount that the operator creates.',
    },
    automountServiceAccountToken: {
      kind: 'boolean',
      description:
        'Mount the token of the ServiceAccount, for sidecars that need it. Defaults to false.',
    },
    volumes: VOLUMES,
    volumeMounts: VOLUME_MOUNTS,
    sidecars: containers('Additional containers.'),
    initContainers: containers('Containers that run before the member.'),
    securityContext: {
      kind: 'foreign',
      type: 'core/v1 PodSecurityContext',
      description:
        'Security context of the pod. Fields that you leave out keep their defaults; ' +
        'null removes a default.',
      default: POD_SECURITY,
    },
    terminationGracePeriodSeconds: {
      ...integer(5, 3600),
      default: 60,
      description:
        'Time for a member to hand over leadership, close client connections and flush the log.',
    },
  },
  rules: [
    {
      rule: '!has(self.serviceAccountName) || !has(self.serviceAccountAnnotations)',
      message: 'serviceAccountAnnotations: not together with serviceAccountName',
    },
  ],
}

export function foreignList(
  type: string,
  description: string,
  fields?: Readonly<Record<string, Field>>,
): ListSchema {
  return {
    kind: 'list',
    items: { kind: 'foreign', type, description: 'An entry.', ...(fields && { fields }) },
    maxItems: 64,
    listType: 'atomic',
    description,
  }
}

export const NETWORK_POLICY: Field = {
  kind: 'object',
  name: 'NetworkPolicy',
  description: "Access to the members' ports.",
  default: {},
  fields: {
    enabled: {
      kind: 'boolean',
      default: true,
      description:
        'Only members can reach the quorum ports. Only members and the operator can reach the ' +
        'AdminServer.',
    },
    clients: {
      kind: 'string',
      enum: ['Any', 'Labelled'],
      default: 'Any',
      description:
        '`Labelled`: only pods with the label `zkcluster.dev/client: <name of the ' +
        'cluster>` and the peers in `clientsFrom` can reach the client ports.',
    },
    clientsFrom: foreignList(
      'networking/v1 NetworkPolicyPeer',
      'Additional peers for the client ports.',
    ),
    adminFrom: foreignList(
      'networking/v1 NetworkPolicyPeer',
      'Additional peers for the AdminServer on port 8080.',
    ),
    mesh: {
      kind: 'string',
      enum: ['IstioAmbient'],
      description:
        'The service mesh of the pods. `IstioAmbient` admits its probes, and its tunnel on port ' +
        '15008. The tunnel leads to every port, so the mesh must close the other ports.',
    },
  },
}

export const UPDATE: Field = {
  kind: 'object',
  name: 'Update',
  description: 'How members are restarted.',
  default: {},
  fields: {
    strategy: {
      kind: 'string',
      enum: ['Rolling', 'OnDelete'],
      default: 'Rolling',
      description:
        '`Rolling`: one member at a time, unready ones first, the leader last. ' +
        '`OnDelete`: members restart when you delete their pods.',
    },
    allowDowngrade: {
      kind: 'boolean',
      default: false,
      description:
        'Allow an image with an older version in its tag than all voters run. ' +
        'Cancelling an upgrade is always allowed.',
    },
    minReadySeconds: {
      ...integer(0, 3600),
      default: 5,
      description: 'How long a member must have been ready before the next one restarts.',
    },
    canarySeconds: {
      ...integer(0, 86_400),
      default: 0,
      description:
        'How long the first voter runs with a new template before the second one ' +
        'restarts. Until then you can revert the change.',
    },
    progressDeadlineSeconds: {
      ...integer(10, 86_400),
      default: 600,
      description: 'If a member is not ready after this time, the cluster is `Degraded`.',
    },
  },
}
