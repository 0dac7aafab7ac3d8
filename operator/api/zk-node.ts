/** The kind ZkNode. */
import {
  CLUSTER_FIELDS,
  immutableRule,
  PATH_SCHEMA,
  QUOTA_SCHEMA,
  withCommonColumns,
} from './auth-fields.ts'
import { CONDITIONS_SCHEMA, OBSERVED_GENERATION_SCHEMA } from './fields.ts'
import {
  integerSchema,
  OBJECT_NAME_SCHEMA,
  type ObjectSchema,
  printerColumn,
  type ResourceDefinition,
} from './schema.ts'

const ACL_ENTRY: ObjectSchema = {
  kind: 'object',
  name: 'AclGrant',
  description: 'An ACL entry, which grants permissions either to a ZkUser or to a scheme and ID.',
  fields: {
    user: {
      ...OBJECT_NAME_SCHEMA,
      description: 'Name of a ZkUser that is in this namespace and belongs to the same cluster.',
    },
    scheme: {
      kind: 'string',
      enum: ['world', 'sasl', 'digest', 'x509', 'ip'],
      description: 'The ZooKeeper ACL scheme that `id` belongs to.',
    },
    id: {
      kind: 'string',
      minLength: 1,
      maxLength: 512,
      description: 'A ZooKeeper ACL ID, such as `anyone` for the scheme `world`.',
    },
    permissions: {
      kind: 'string',
      maxLength: 5,
      pattern: '^[cdrwa]+$',
      default: 'cdrwa',
      description:
        'The permissions to grant, as letters: c (create), d (delete), r (read), w (write) ' +
        'and a (admin).',
    },
  },
  rules: [
    {
      rule: 'has(self.user) ? !has(self.scheme) && !has(self.id) : has(self.scheme) && has(self.id)',
      message: 'expected either user, or scheme and id',
    },
  ],
}

export const ZK_NODE: ResourceDefinition = {
  kind: 'ZkNode',
  plural: 'zknodes',
  singular: 'zknode',
  shortNames: ['zkn'],
  description:
    'Creates a znode for an application to use as its chroot, and a ConfigMap with the ' +
    'connect string. The ConfigMap has the same name as this object. The Ready condition is ' +
    'True when the znode, its ACL, its quota and the ConfigMap all match the spec.',
  rules: [],
  spec: {
    kind: 'object',
    name: 'ZkNodeSpec',
    description: "The path, ACL and quota of the application's subtree.",
    fields: {
      ...CLUSTER_FIELDS,
      path: {
        ...PATH_SCHEMA,
        required: true,
        description:
          'Path of the znode at the root of the subtree. It must not overlap with the subtree ' +
          "of another ZkNode. You can't change this field later.",
      },
      acl: {
        kind: 'list',
        listType: 'atomic',
        required: true,
        maxItems: 64,
        items: ACL_ENTRY,
        description:
          "The ACL of the znode at `path`. Child znodes don't inherit this ACL, so clients " +
          'have to set an ACL on each znode that they create.',
      },
      quota: QUOTA_SCHEMA,
      whenDeleted: {
        kind: 'string',
        enum: ['Retain', 'Delete'],
        default: 'Retain',
        description:
          'Whether the subtree and its quota are kept or deleted when you delete this object.',
      },
    },
    rules: [immutableRule('clusterNamespace'), immutableRule('path')],
  },
  status: {
    kind: 'object',
    name: 'ZkNodeStatus',
    description: 'The current state of the subtree.',
    fields: {
      observedGeneration: OBSERVED_GENERATION_SCHEMA,
      conditions: CONDITIONS_SCHEMA,
      path: {
        kind: 'string',
        maxLength: 512,
        description: 'The path that this ZkNode currently manages.',
      },
      connectString: {
        kind: 'string',
        maxLength: 1024,
        description: 'The connect string for the application, with the path as its chroot.',
      },
      znodes: {
        ...integerSchema(0),
        description:
          'Number of znodes in the subtree. It is only reported if the subtree has a quota.',
      },
      bytes: {
        ...integerSchema(0),
        description:
          'Total size of the data in the subtree, in bytes. It is only reported if the subtree ' +
          'has a quota.',
      },
    },
  },
  columns: withCommonColumns(
    printerColumn('Path', 'string', '.spec.path', 'Path of the subtree.'),
    printerColumn('Znodes', 'integer', '.status.znodes', 'Znodes that count towards the quota.'),
    printerColumn('Bytes', 'integer', '.status.bytes', 'Bytes that count towards the quota.'),
  ),
}
