/** The status of an ensemble's upgrade to the operator's image. */
import { POOLS_MAX } from './limits.ts'
import type { Field } from './schema.ts'

const TEXT = { kind: 'string', maxLength: 4096 } as const

export const UPGRADE_STATUS: Field = {
  kind: 'object',
  name: 'UpgradeStatus',
  description:
    "Whether the ensemble may use the operator's image yet. It is omitted if the " +
    "operator's `maxConcurrentUpgrades` is 0. Ensembles join the queue once they are " +
    'Ready, all their voters may stop, they are neither paused, stopped nor migrating, and ' +
    'those with a lower ' +
    '`spec.update.order` are done. To upgrade one sooner, set `spec.image`. ' +
    "New ensembles don't wait. A turn ends when the ensemble has been Ready with the new image " +
    'for 30 seconds, and its backups work if they did before. With `update.strategy: OnDelete`, ' +
    'that can be before any pod has restarted. Deleting an ensemble ends its turn, but pausing ' +
    "or pinning it doesn't. To continue past a failed ensemble, raise the limit.",
  fields: {
    state: {
      kind: 'string',
      enum: ['Waiting', 'Upgrading', 'Current', 'Pinned'],
      description:
        'A `Waiting` ensemble keeps its image, and an `Upgrading` one counts towards the limit. ' +
        "A `Current` ensemble uses the operator's image. A `Pinned` one sets `spec.image`, " +
        'has refused a downgrade, or reports `UpgradeRefused` or `ReleaseUnsupported`.',
    },
    image: { ...TEXT, description: "The operator's image for members." },
    message: { ...TEXT, description: 'What the ensemble is waiting for.' },
    keptImage: { ...TEXT, description: 'The image that the ensemble keeps while it waits.' },
    keptTemplates: {
      kind: 'list',
      listType: 'atomic',
      maxItems: POOLS_MAX + 2,
      description: "Identifies the previous operator's pod templates that the ensemble keeps.",
      items: { ...TEXT, description: 'A hash.' },
    },
  },
}
