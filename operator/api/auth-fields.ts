/** Log-ins and tenants in the ZkCluster spec, and the fields that ZkUser and ZkNode share. */
import {
  type Field,
  integerSchema,
  OBJECT_NAME_SCHEMA,
  type ObjectSchema,
  printerColumn,
  type ResourceDefinition,
  type ValidationRule,
} from './schema.ts'

/**
 * The ways in which a pod can use `spec.auth`. With `clients`, only clients log in with passwords.
 * To switch on passwords between members, the pods go through three more stages. Members first
 * accept a password from each other (`accepted`), then send one (`spoken`), and finally demand one
 * (`required`).
 */
export const AUTH_STAGES = ['clients', 'accepted', 'spoken', 'required'] as const

export type AuthStage = (typeof AUTH_STAGES)[number]

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?'

/**
 * The schema of a user name. The name can't contain `/`, because the operator names the users of
 * other namespaces `<namespace>/<name>`.
 */
export const USER_NAME_SCHEMA = {
  kind: 'string',
  maxLength: 63,
  pattern: '^[A-Za-z0-9_][-A-Za-z0-9_.]*$',
} as const

export const PATH_SCHEMA: Omit<Extract<Field, { kind: 'string' }>, 'description'> = {
  kind: 'string',
  maxLength: 512,
  pattern: '^(/[A-Za-z0-9_][-A-Za-z0-9_.]*)+$',
  rules: [
    {
      // A znode's quota is stored in children named `zookeeper_limits` and `zookeeper_stats`.
      // ZooKeeper would mistake a user's znode with either name for one of those.
      rule: "!self.matches('^/zookeeper(/|$)|/zookeeper_(limits|stats)(/|$)')",
      message:
        'expected a path outside /zookeeper, without the names zookeeper_limits and zookeeper_stats',
    },
  ],
}

export const PASSWORD_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'PasswordSource',
  description:
    'Reads the password from a Secret that you provide. If this field is omitted, the ' +
    'operator generates a password.',
  fields: {
    secretName: {
      ...OBJECT_NAME_SCHEMA,
      required: true,
      description: 'Name of the Secret, which must be in the same namespace.',
    },
    key: {
      kind: 'string',
      maxLength: 253,
      pattern: '^[-\\w.]+$',
      default: 'password',
      description: 'The key in the Secret that holds the password.',
    },
    index: {
      ...integerSchema(0, 1000),
      description:
        'If the key holds a list of passwords, this is the position of the one to use, ' +
        'starting at 0. The list may be separated by commas, semicolons or spaces. By ' +
        'default, the whole value is the password.',
    },
  },
}

export const AUTH_SCHEMA: Field = {
  kind: 'object',
  name: 'Auth',
  description:
    'Enables password authentication, so that clients can log in as ZkUsers. It also makes ' +
    'the members enforce hard quotas. Adding or removing this field causes a rolling restart.',
  fields: {
    required: {
      kind: 'boolean',
      default: false,
      description:
        "Rejects clients that haven't logged in, either with SASL or as the operator's super " +
        'user. Changing this field causes a rolling restart.',
    },
    closeRoot: {
      kind: 'boolean',
      default: false,
      description:
        'Restricts the ACLs of `/`, `/zookeeper` and `/zookeeper/quota`, so that every SASL ' +
        'user can read these znodes, but only `rootUsers` can change them. HBase, YARN and ' +
        'applications without a chroot must be in `rootUsers`, or they fail with NoAuth. If ' +
        'you set this field back to false, the operator opens these znodes to all clients again.',
    },
    keepExistingAcls: {
      kind: 'boolean',
      description:
        'Makes the operator ignore `closeRoot`, unless it has already restricted the ACL of ' +
        '`/`. The Helm chart sets this field to preserve the ACLs of data that comes from ' +
        'another ensemble.',
    },
    rootUsers: {
      kind: 'list',
      listType: 'set',
      maxItems: 100,
      items: {
        kind: 'string',
        maxLength: 256,
        pattern: '^\\S+$',
        description: 'The name of a SASL user.',
      },
      description:
        'The SASL users that keep full permissions on the znodes that `closeRoot` restricts.',
    },
    members: {
      kind: 'object',
      name: 'MemberAuth',
      description:
        'Makes the members authenticate each other with a password. Enabling or disabling ' +
        'this in a running ensemble takes three rolling restarts. Changing the user name or ' +
        'the password needs no restart. If you use `kerberos`, set `kerberos.members` ' +
        'instead.',
      fields: {
        username: {
          ...USER_NAME_SCHEMA,
          default: 'member',
          description: 'The user name that members use to log in to each other.',
        },
        password: PASSWORD_SCHEMA,
      },
    },
  },
}

export const AUTH_RULE: ValidationRule = {
  rule: '!has(self.kerberos) || !has(self.auth) || !has(self.auth.members)',
  message: 'auth.members: not together with kerberos; use kerberos.members',
}

export const CONFINED_RULE: ValidationRule = {
  rule:
    '!has(self.tenants) || (has(self.auth) && self.auth.required) || ' +
    'self.tenants.all(each, !has(each.confined) || !each.confined)',
  message:
    'tenants.confined: needs auth.required, because clients without a login are not confined',
}

export const QUOTA_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'NodeQuota',
  description:
    'The quota of the subtree. Writes that would exceed it are rejected. By default, there is ' +
    'no quota.',
  fields: {
    znodes: {
      ...integerSchema(1, 2 ** 31 - 1),
      description: 'Maximum number of znodes in the subtree, including its root.',
    },
    bytes: {
      kind: 'quantity',
      description: 'Maximum total size of the data in the subtree, such as `10Mi`.',
    },
  },
  rules: [{ rule: 'has(self.znodes) || has(self.bytes)', message: 'expected znodes or bytes' }],
}

export const TENANTS_SCHEMA: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['namespace'],
  maxItems: 200,
  description:
    'Other namespaces in which you can create ZkUsers and ZkNodes for this cluster. In ' +
    "the cluster's own namespace, you can always create them, and they may use any " +
    'path.',
  items: {
    kind: 'object',
    name: 'Tenant',
    description: 'A namespace that may use this cluster, and the subtrees that it may use.',
    fields: {
      namespace: {
        kind: 'string',
        required: true,
        maxLength: 63,
        pattern: `^([*]|${LABEL})$`,
        description:
          'Name of the namespace. `*` matches every namespace that has no entry of its own.',
      },
      paths: {
        kind: 'list',
        listType: 'atomic',
        maxItems: 16,
        items: { ...PATH_SCHEMA, description: 'The path of a subtree.' },
        description:
          'The subtrees that the ZkNodes in this namespace may use. A ZkNode takes over any ' +
          'data that already exists at its path. Defaults to `/tenants/<namespace>`.',
      },
      confined: {
        kind: 'boolean',
        description:
          "Restricts the ZkUsers of this namespace to `paths`. They can't read, change or " +
          'watch other znodes, even if an ACL would allow it. This needs `auth.required`, ' +
          "because anonymous clients can't be restricted.",
      },
      quota: {
        ...QUOTA_SCHEMA,
        name: 'TenantQuota',
        description:
          'A quota that applies to each subtree in `paths`. It overrides the quotas of the ' +
          'ZkNodes in those subtrees. By default, each ZkNode sets its own quota.',
      },
    },
  },
}

const FIXED = (name: string): ValidationRule => ({
  rule: 'self == oldSelf',
  message: `${name}: cannot be changed`,
})

export const CLUSTER_FIELDS: Readonly<Record<string, Field>> = {
  cluster: {
    kind: 'string',
    required: true,
    maxLength: 63,
    pattern: `^${LABEL}$`,
    description: 'Name of the ZkCluster.',
    rules: [FIXED('cluster')],
  },
  clusterNamespace: {
    kind: 'string',
    maxLength: 63,
    pattern: `^${LABEL}$`,
    description:
      'Namespace of the ZkCluster. Defaults to the namespace of this object. A ZkCluster in ' +
      "another namespace must list this object's namespace in `spec.tenants`. You can't " +
      'change this field later.',
  },
}

/**
 * A rule that forbids changing a field. Put it on the field's parent, so that it also applies when
 * the field is added or removed.
 */
export function immutableRule(name: string): ValidationRule {
  const [now, before] = [`self.${name}`, `oldSelf.${name}`]
  return {
    rule: `has(${now}) ? has(${before}) && ${now} == ${before} : !has(${before})`,
    message: `${name}: cannot be changed`,
  }
}

const READY = ".status.conditions[?(@.type=='Ready')]"

/**
 * Returns the printer columns of a ZkUser or ZkNode: the kind's `own` columns, surrounded by the
 * columns that both kinds share.
 */
export function withCommonColumns(
  ...own: ResourceDefinition['columns']
): ResourceDefinition['columns'] {
  return [
    printerColumn('Cluster', 'string', '.spec.cluster', 'Name of the ZkCluster.'),
    printerColumn(
      'Ready',
      'string',
      `${READY}.status`,
      'Whether applications can use this object.',
    ),
    ...own,
    printerColumn('Status', 'string', `${READY}.message`, 'A summary of the current state.'),
    printerColumn(
      'Age',
      'date',
      '.metadata.creationTimestamp',
      'Time since the object was created.',
    ),
  ]
}
