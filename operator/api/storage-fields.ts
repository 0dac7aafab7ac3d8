/** The part of the spec that says where members keep their data: spec.storage. */
import { STORAGE_CLASS_SCHEMA } from './fields.ts'
import { OBJECT_NAME_SCHEMA, type ObjectSchema, type ValidationRule } from './schema.ts'

/** The default size for the volumes of a new cluster. */
export const DEFAULT_SIZE = '8Gi'

function volume(name: string, description: string): ObjectSchema {
  return {
    kind: 'object',
    name,
    description,
    fields: {
      size: {
        kind: 'quantity',
        description:
          `Size of each member's PVC. Defaults to ${DEFAULT_SIZE} in a new cluster, and to ` +
          'the current size in an existing one. If you increase it, the operator expands one ' +
          'volume at a time. You can go back to the previous size as long as no volume has ' +
          'been expanded yet.',
      },
      storageClassName: STORAGE_CLASS_SCHEMA,
      restoreFrom: {
        ...OBJECT_NAME_SCHEMA,
        description:
          'Name of a VolumeSnapshot that a new ensemble starts from. You can use the snapshot ' +
          "of any voter's volume. The operator only uses it to create the first voter, so you " +
          'can remove the field afterwards. If you have a separate log volume, set this field ' +
          'for both volumes.',
      },
    },
    rules: [
      {
        rule:
          '!has(self.restoreFrom) || ' +
          '(has(oldSelf.restoreFrom) && self.restoreFrom == oldSelf.restoreFrom)',
        message: 'restoreFrom: can only be set in a new ZkCluster',
      },
    ],
  }
}

/**
 * The validation rules that keep volumes from shrinking. They compare the new size with the size in
 * the status. If the status has no size yet, they use the size in the old spec. The rules are
 * attached to the root of the resource, because only a rule at the root can read both the spec and
 * the status.
 */
export const SIZE_RULES: readonly ValidationRule[] = (['data', 'log'] as const).map(volume => {
  const size = (self: string): string => `${self}.spec.storage.${volume}.size`
  const has = (self: string): string =>
    `(has(${self}.spec.storage.${volume}) && has(${size(self)}))`
  const present = `self.status.${volume}Size`
  const before = `(${has('oldSelf')} ? ${size('oldSelf')} : '${DEFAULT_SIZE}')`
  const least = `(has(self.status) && has(${present}) ? ${present} : ${before})`
  return {
    rule:
      `!${has('self')} || (${has('oldSelf')} && ${size('self')} == ${size('oldSelf')}) || ` +
      `!isQuantity(${size('self')}) || ` +
      `quantity(${size('self')}).compareTo(quantity(${least})) >= 0`,
    message: `${volume}.size: a claim cannot shrink; expected the size of the smallest volume, or more`,
  }
})

export const STORAGE_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'Storage',
  description: 'Settings for the volumes on which the members store their data.',
  default: {},
  fields: {
    ephemeral: {
      kind: 'boolean',
      default: false,
      description:
        'Stores the data in the pods instead of on persistent volumes. A replaced pod ' +
        'starts empty, and copies the data from the other members. If a majority of the ' +
        'pods are lost at the same time, all data is lost and you have to recreate the ' +
        'ZkCluster. An ensemble with a single voter is the exception: it starts again ' +
        "automatically, without any data. You can't change this field later.",
      rules: [{ rule: 'self == oldSelf', message: 'ephemeral: cannot be changed' }],
    },
    data: {
      ...volume(
        'Volume',
        'The volume for snapshots and the dynamic configuration. It also holds the ' +
          'transaction logs, unless you set `log`.',
      ),
      default: {},
    },
    log: volume(
      'LogVolume',
      'A separate volume for transaction logs. You can only set this field when you create ' +
        'the cluster.',
    ),
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description:
        "Annotations for all PVCs, including existing ones. Changing them doesn't restart any " +
        'member.',
      rules: [
        {
          rule: "self.all(key, !key.startsWith('zkcluster.dev/'))",
          message: 'annotations: the operator sets zkcluster.dev/* itself; use other keys',
        },
      ],
    },
    whenDeleted: {
      kind: 'string',
      enum: ['Retain', 'Delete'],
      default: 'Retain',
      description: 'Whether the PVCs are kept or deleted when you delete the ZkCluster.',
    },
    whenScaled: {
      kind: 'string',
      enum: ['Retain', 'Delete'],
      default: 'Retain',
      description: "Whether a voter's PVCs are kept or deleted when you scale down.",
    },
  },
  rules: [
    {
      rule: 'has(self.log) == has(oldSelf.log)',
      message: 'log: a log volume cannot be added to an existing cluster or removed from it',
    },
    {
      rule: '!self.ephemeral || !has(self.log)',
      message: 'log: not allowed with ephemeral storage',
    },
    {
      // `has(self.data)` is needed because the API server also checks these rules against the
      // default value `{}`, which has no `data`.
      rule: '!has(self.data) || !has(self.data.restoreFrom) || !self.ephemeral',
      message: 'restoreFrom: not allowed with ephemeral storage',
    },
    {
      rule: '!has(self.log) || has(self.data.restoreFrom) == has(self.log.restoreFrom)',
      message: 'restoreFrom: set it for both data and log, or for neither',
    },
  ],
}
