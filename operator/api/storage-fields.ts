/** The part of the spec that says where members keep their data: spec.storage. */
import { STORAGE_CLASS } from './fields.ts'
import { OBJECT_NAME, type ObjectSchema, type ValidationRule } from './schema.ts'

/** For volumes of a new cluster whose spec gives no size. */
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
          `Size of the claims. Defaults to the current size, or to ${DEFAULT_SIZE} in a new ` +
          'cluster. Volumes grow one after another. You can reduce the size until one of the ' +
          'volumes has grown.',
      },
      storageClassName: STORAGE_CLASS,
      restoreFrom: {
        ...OBJECT_NAME,
        description:
          'Name of a VolumeSnapshot of this volume, taken from any voter. A new ensemble starts ' +
          'with its data. It is read once, for the first voter. You can remove the field later.',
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
 * Volumes never shrink. Their size is in the status; until then, the old spec counts. These rules
 * are at the root of the resource, because a rule sees only the field that it belongs to.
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

export const STORAGE: ObjectSchema = {
  kind: 'object',
  name: 'Storage',
  description: "The members' volumes.",
  default: {},
  fields: {
    ephemeral: {
      kind: 'boolean',
      default: false,
      description:
        'Keep data only in the pod. A new pod starts empty and gets the data from the ' +
        'others. If a quorum of pods is lost at once, all data is lost: recreate the ' +
        'ZkCluster (a single voter starts again by itself).',
      rules: [{ rule: 'self == oldSelf', message: 'ephemeral: cannot be changed' }],
    },
    data: {
      ...volume(
        'Volume',
        'The volume for snapshots, the list of members and, without `log`, transaction logs.',
      ),
      default: {},
    },
    log: volume('LogVolume', 'A separate volume for transaction logs. Cannot be added later.'),
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description: 'Annotations of all claims, new and existing ones. A change restarts no member.',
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
      description: 'Whether claims are kept or deleted with the ZkCluster.',
    },
    whenScaled: {
      kind: 'string',
      enum: ['Retain', 'Delete'],
      default: 'Retain',
      description: 'Whether the claim of a removed voter is kept or deleted.',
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
      // The API server also checks rules against the bare default.
      rule: '!has(self.data) || !has(self.data.restoreFrom) || !self.ephemeral',
      message: 'restoreFrom: not allowed with ephemeral storage',
    },
    {
      rule: '!has(self.log) || has(self.data.restoreFrom) == has(self.log.restoreFrom)',
      message: 'restoreFrom: set it for both data and log, or for neither',
    },
  ],
}
