/** The kind ZkUser. */
import {
  CLUSTER_FIELDS,
  columnsAround,
  PASSWORD,
  PATH,
  USER_NAME,
  unchanged,
} from './auth-fields.ts'
import { CONDITIONS, OBSERVED_GENERATION } from './fields.ts'
import { column, integer, type Resource } from './schema.ts'

export const ZK_USER: Resource = {
  kind: 'ZkUser',
  plural: 'zkusers',
  singular: 'zkuser',
  shortNames: ['zku'],
  description:
    'A SASL user of a ZkCluster with `spec.auth`. Its condition Ready is True when all members ' +
    'accept its password. Users are added, changed and removed without a restart.',
  rules: [
    {
      rule: `self.metadata.name.size() <= ${USER_NAME.maxLength}`,
      message: `metadata.name: at most ${USER_NAME.maxLength} characters`,
    },
  ],
  spec: {
    kind: 'object',
    name: 'ZkUserSpec',
    description: 'The desired user.',
    fields: {
      ...CLUSTER_FIELDS,
      username: {
        ...USER_NAME,
        description:
          "The login name. Defaults to the name of this object. Outside the cluster's " +
          'namespace, the user logs in as `<namespace>/<username>`.',
      },
      password: PASSWORD,
      paths: {
        kind: 'list',
        listType: 'atomic',
        // All users of a cluster must fit into one Secret.
        maxItems: 4,
        items: { ...PATH, maxLength: 100, description: 'The top of a subtree.' },
        description:
          'The user can read, change and watch only these subtrees, even if an ACL grants more. ' +
          'Defaults to the paths of a `confined` tenant, and otherwise to the whole tree.',
      },
      rotatedAt: {
        kind: 'string',
        format: 'date-time',
        description:
          'A time such as `2026-11-25T14:05:59Z`. Another time than before replaces a generated ' +
          'password, and has a given one read at once.',
      },
      overlapSeconds: {
        ...integer(0, 30 * 86_400),
        default: 0,
        description: 'For this long after a change, members also accept the previous password.',
      },
    },
    rules: [unchanged('clusterNamespace'), unchanged('username')],
  },
  status: {
    kind: 'object',
    name: 'ZkUserStatus',
    description: 'The log-in.',
    fields: {
      observedGeneration: OBSERVED_GENERATION,
      conditions: CONDITIONS,
      username: { kind: 'string', maxLength: 127, description: 'The name for log-ins and ACLs.' },
      secretName: { kind: 'string', maxLength: 253, description: 'The Secret with the password.' },
      passwordSetAt: {
        kind: 'string',
        format: 'date-time',
        description: 'When the operator gave the present password to the members.',
      },
    },
  },
  columns: columnsAround(
    column('User', 'string', '.status.username', 'The name for log-ins and ACLs.'),
    column('Secret', 'string', '.status.secretName', 'The Secret with the password.'),
  ),
}
