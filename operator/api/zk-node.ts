/** The kind ZkNode. */
import { CLUSTER_FIELDS, columnsAround, PATH, QUOTA, unchanged } from './auth-fields.ts'
import { CONDITIONS, OBSERVED_GENERATION } from './fields.ts'
import { column, integer, OBJECT_NAME, type ObjectSchema, type Resource } from './schema.ts'

const ACL_ENTRY: ObjectSchema = {
  kind: 'object',
  name: 'AclGrant',
  description: 'Permissions of a ZkUser, or of any id.',
  fields: {
    user: { ...OBJECT_NAME, description: 'Name of a ZkUser of this cluster, in this namespace.' },
    scheme: {
      kind: 'string',
      enum: ['world', 'sasl', 'digest', 'x509', 'ip'],
      description: 'Scheme of `id`.',
    },
    id: {
      kind: 'string',
      minLength: 1,
      maxLength: 512,
      description: 'An id as in ZooKeeper, such as `anyone` for the scheme `world`.',
    },
    permissions: {
      kind: 'string',
      maxLength: 5,
      pattern: '^[cdrwa]+$',
      default: 'cdrwa',
      description: 'Letters for create, delete, read, write and admin.',
    },
  },
  rules: [
    {
      rule: 'has(self.user) ? !has(self.scheme) && !has(self.id) : has(self.scheme) && has(self.id)',
      message: 'expected either user, or scheme and id',
    },
  ],
}

export const ZK_NODE: Resource = {
  kind: 'ZkNode',
  plural: 'zknodes',
  singular: 'zknode',
  shortNames: ['zkn'],
  description:
    'A subtree for an application, and a ConfigMap of the same name with its connect string. ' +
    'Its condition Ready is True when znode, ACL, quota and ConfigMap match the spec.',
  rules: [],
  spec: {
    kind: 'object',
    name: 'ZkNodeSpec',
    description: 'The desired subtree.',
    fields: {
      ...CLUSTER_FIELDS,
      path: {
        ...PATH,
        required: true,
        description:
          'Root of the subtree. No other ZkNode may have this path, or one above or below it.',
      },
      acl: {
        kind: 'list',
        listType: 'atomic',
        required: true,
        maxItems: 64,
        items: ACL_ENTRY,
        description: 'The ACL of `path`. Znodes below it have the ACLs that clients give them.',
      },
      quota: QUOTA,
      whenDeleted: {
        kind: 'string',
        enum: ['Retain', 'Delete'],
        default: 'Retain',
        description: 'What happens to the subtree and its quota when this object is deleted.',
      },
    },
    rules: [unchanged('clusterNamespace'), unchanged('path')],
  },
  status: {
    kind: 'object',
    name: 'ZkNodeStatus',
    description: 'The subtree.',
    fields: {
      observedGeneration: OBSERVED_GENERATION,
      conditions: CONDITIONS,
      path: {
        kind: 'string',
        maxLength: 512,
        description: 'The path, while this object holds it.',
      },
      connectString: {
        kind: 'string',
        maxLength: 1024,
        description: 'Connect string with the path as chroot.',
      },
      znodes: { ...integer(0), description: 'Znodes in the subtree, with `quota`.' },
      bytes: { ...integer(0), description: 'Bytes of their data, with `quota`.' },
    },
  },
  columns: columnsAround(
    column('Path', 'string', '.spec.path', 'The top of the subtree.'),
    column('Znodes', 'integer', '.status.znodes', 'Znodes that count towards the quota.'),
    column('Bytes', 'integer', '.status.bytes', 'Bytes that count towards the quota.'),
  ),
}
