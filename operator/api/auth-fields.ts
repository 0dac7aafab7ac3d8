/** Log-ins and tenants in the ZkCluster spec, and the fields that ZkUser and ZkNode share. */
import {
  column,
  type Field,
  integer,
  OBJECT_NAME,
  type ObjectSchema,
  type Resource,
  type ValidationRule,
} from './schema.ts'

/** How a pod uses `spec.auth`: for clients only, or at a stage to passwords between members. */
export const AUTH_STAGES = ['clients', 'accepted', 'spoken', 'required'] as const

export type AuthStage = (typeof AUTH_STAGES)[number]

const LABEL = '[a-z0-9]([-a-z0-9]*[a-z0-9])?'

/** Without `/`, which only the operator puts into the names of tenants. */
export const USER_NAME = {
  kind: 'string',
  maxLength: 63,
  pattern: '^[A-Za-z0-9_][-A-Za-z0-9_.]*$',
} as const

export const PATH: Omit<Extract<Field, { kind: 'string' }>, 'description'> = {
  kind: 'string',
  maxLength: 512,
  pattern: '^(/[A-Za-z0-9_][-A-Za-z0-9_.]*)+$',
  rules: [
    {
      // The last two names would be taken for the quota of the parent.
      rule: "!self.matches('^/zookeeper(/|$)|/zookeeper_(limits|stats)(/|$)')",
      message:
        'expected a path outside /zookeeper, without the names zookeeper_limits and zookeeper_stats',
    },
  ],
}

export const PASSWORD: ObjectSchema = {
  kind: 'object',
  name: 'PasswordSource',
  description: 'A password in a Secret of your own. By default, the operator generates one.',
  fields: {
    secretName: { ...OBJECT_NAME, required: true, description: 'Secret in the same namespace.' },
    key: {
      kind: 'string',
      maxLength: 253,
      pattern: '^[-\\w.]+$',
      default: 'password',
      description: 'Its key.',
    },
    index: {
      ...integer(0, 1000),
      description:
        'The key holds a list, separated by commas, semicolons or blanks, and the password ' +
        'has this position, from 0. By default, the whole value is the password.',
    },
  },
}

export const AUTH: Field = {
  kind: 'object',
  name: 'Auth',
  description:
    'Clients may log in as ZkUsers, and members enforce hard quotas. Adding or removing ' +
    'it restarts members one by one. Without it, the operator configures no passwords.',
  fields: {
    required: {
      kind: 'boolean',
      default: false,
      description:
        "Refuse clients that have not logged in with SASL or as the operator's super user. A " +
        'change restarts members one by one.',
    },
    closeRoot: {
      kind: 'boolean',
      default: false,
      description:
        'Replace the ACLs of `/`, `/zookeeper` and `/zookeeper/quota`: SASL users may read ' +
        'them, and only `rootUsers` may change them. Setting it back opens them to all clients.',
    },
    keepExistingAcls: {
      kind: 'boolean',
      description:
        '`closeRoot` applies only if the operator has closed the root before. The chart sets it ' +
        'for the data of another ensemble.',
    },
    rootUsers: {
      kind: 'list',
      listType: 'set',
      maxItems: 100,
      items: { kind: 'string', maxLength: 256, pattern: '^\\S+$', description: 'A SASL user.' },
      description: 'SASL users that keep all permissions on the znodes of `closeRoot`.',
    },
    members: {
      kind: 'object',
      name: 'MemberAuth',
      description:
        'Members authenticate each other with a password. In a running ensemble it is enabled ' +
        'and disabled in three rounds of restarts. Another user or password needs no restart.',
      fields: {
        username: { ...USER_NAME, default: 'member', description: 'The user of all members.' },
        password: PASSWORD,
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

export const QUOTA: ObjectSchema = {
  kind: 'object',
  name: 'NodeQuota',
  description: 'Members refuse writes above these limits. By default, there is no quota.',
  fields: {
    znodes: {
      ...integer(1, 2 ** 31 - 1),
      description: 'Number of znodes, including the root of the subtree.',
    },
    bytes: { kind: 'quantity', description: 'Size of their data, such as `10Mi`.' },
  },
  rules: [{ rule: 'has(self.znodes) || has(self.bytes)', message: 'expected znodes or bytes' }],
}

export const TENANTS: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['namespace'],
  maxItems: 200,
  description:
    "Other namespaces whose ZkUsers and ZkNodes may use this cluster. The cluster's own " +
    'namespace always may, with every path.',
  items: {
    kind: 'object',
    name: 'Tenant',
    description: 'A namespace and its part of the tree.',
    fields: {
      namespace: {
        kind: 'string',
        required: true,
        maxLength: 63,
        pattern: `^([*]|${LABEL})$`,
        description: 'Its name, or `*` for all namespaces without an entry of their own.',
      },
      paths: {
        kind: 'list',
        listType: 'atomic',
        maxItems: 16,
        items: { ...PATH, description: 'The top of a subtree.' },
        description:
          'Its ZkNodes may have these paths and those below them, and take over the data there. ' +
          'Defaults to `/tenants/<namespace>`.',
      },
      confined: {
        kind: 'boolean',
        description:
          'Its ZkUsers can read, change and watch only its `paths`, even if an ACL grants more.',
      },
      quota: {
        ...QUOTA,
        name: 'TenantQuota',
        description:
          'The limits of each of its paths. They replace the quotas of ZkNodes there. By ' +
          'default, its ZkNodes choose their own.',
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
      'Namespace of the ZkCluster, whose `tenants` must admit this one. Defaults to this ' +
      "object's namespace.",
  },
}

/** A rule for the parent of a field, so that it also sees the field appear and disappear. */
export function unchanged(name: string): ValidationRule {
  const [now, before] = [`self.${name}`, `oldSelf.${name}`]
  return {
    rule: `has(${now}) ? has(${before}) && ${now} == ${before} : !has(${before})`,
    message: `${name}: cannot be changed`,
  }
}

const READY = ".status.conditions[?(@.type=='Ready')]"

/** The columns of both kinds, around their own. */
export function columnsAround(...own: Resource['columns']): Resource['columns'] {
  return [
    column('Cluster', 'string', '.spec.cluster', 'The ZkCluster.'),
    column('Ready', 'string', `${READY}.status`, 'Applications can use it.'),
    ...own,
    column('Status', 'string', `${READY}.message`, 'The current state.'),
    column('Age', 'date', '.metadata.creationTimestamp', 'Time of creation.'),
  ]
}
