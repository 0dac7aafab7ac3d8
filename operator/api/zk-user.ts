/** The kind ZkUser. */
import {
  CLUSTER_FIELDS,
  immutableRule,
  PASSWORD_SCHEMA,
  PATH_SCHEMA,
  USER_NAME_SCHEMA,
  withCommonColumns,
} from './auth-fields.ts'
import { CONDITIONS_SCHEMA, OBSERVED_GENERATION_SCHEMA } from './fields.ts'
import { integerSchema, printerColumn, type ResourceDefinition } from './schema.ts'

export const ZK_USER: ResourceDefinition = {
  kind: 'ZkUser',
  plural: 'zkusers',
  singular: 'zkuser',
  shortNames: ['zku'],
  description:
    'A user that can log in with SASL to a ZkCluster that has `spec.auth`. The Ready ' +
    "condition is True once all members accept the user's password. You can add, change and " +
    'remove users without restarting the ensemble.',
  rules: [
    {
      rule: `self.metadata.name.size() <= ${USER_NAME_SCHEMA.maxLength}`,
      message: `metadata.name: at most ${USER_NAME_SCHEMA.maxLength} characters`,
    },
  ],
  spec: {
    kind: 'object',
    name: 'ZkUserSpec',
    description: 'The name, password and allowed paths of the user.',
    fields: {
      ...CLUSTER_FIELDS,
      username: {
        ...USER_NAME_SCHEMA,
        description:
          'The login name, which defaults to the name of this object. If the ZkUser is in a ' +
          'different namespace than the cluster, it logs in as `<namespace>/<username>`. You ' +
          "can't change this field later.",
      },
      password: PASSWORD_SCHEMA,
      certificate: {
        kind: 'boolean',
        description:
          "Adds a client certificate to the user's Secret, as `tls.key`, `tls.crt`, `ca.crt` " +
          'and `tls-combined.pem`, and renews it. A client with this certificate is logged in ' +
          'as the user, without a password. The cluster needs `tls.clients` without a ' +
          '`secretName`, and members of 0.9.0 or later. `rotatedAt` also replaces and revokes ' +
          'the certificate.',
      },
      paths: {
        kind: 'list',
        listType: 'atomic',
        // The number of paths is limited so that the logins of all users of a cluster, including
        // their paths, fit into one Secret.
        maxItems: 4,
        items: { ...PATH_SCHEMA, maxLength: 100, description: 'The path of a subtree.' },
        description:
          "Restricts the user to these subtrees. The user can't read, change or watch other " +
          "znodes, even if an ACL would allow it. By default, the user isn't restricted. " +
          "However, if the cluster's `spec.tenants` marks this namespace as `confined`, the " +
          'default is the `paths` of that tenant.',
      },
      rotatedAt: {
        kind: 'string',
        format: 'date-time',
        description:
          'To rotate the password, set this field to a new timestamp, such as ' +
          '`2026-11-25T14:05:59Z`. The operator then generates a new password. If you provide ' +
          'the password in your own Secret, the operator rereads that Secret immediately ' +
          'instead.',
      },
      overlapSeconds: {
        ...integerSchema(0, 30 * 86_400),
        default: 0,
        description:
          'How long the previous password remains valid after a password change, in seconds.',
      },
    },
    rules: [
      immutableRule('clusterNamespace'),
      immutableRule('username'),
      {
        rule: '!has(self.password) || !has(self.certificate) || !self.certificate',
        message: 'certificate: needs the Secret that the operator generates, so remove password',
      },
    ],
  },
  status: {
    kind: 'object',
    name: 'ZkUserStatus',
    description: 'The current state of the user.',
    fields: {
      observedGeneration: OBSERVED_GENERATION_SCHEMA,
      conditions: CONDITIONS_SCHEMA,
      username: {
        kind: 'string',
        maxLength: 127,
        description: 'The name to use for logging in and in ACLs.',
      },
      secretName: {
        kind: 'string',
        maxLength: 253,
        description: 'Name of the Secret that holds the password.',
      },
      passwordSetAt: {
        kind: 'string',
        format: 'date-time',
        description: 'When the operator sent the current password to the members.',
      },
    },
  },
  columns: withCommonColumns(
    printerColumn(
      'User',
      'string',
      '.status.username',
      'The name to use for logging in and in ACLs.',
    ),
    printerColumn(
      'Secret',
      'string',
      '.status.secretName',
      'Name of the Secret that holds the password.',
    ),
  ),
}
