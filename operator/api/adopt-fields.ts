/** The part of the spec that names the former owner of the volumes: spec.adoptFrom. */
import type { Field, ValidationRule } from './schema.ts'

export const ADOPT_FROM: Field = {
  kind: 'string',
  enum: ['Bitnami', 'Pravega', 'Pinot'],
  description:
    "Take over the claims of an Apache ZooKeeper of this name, from Bitnami's or Pinot's chart or from " +
    "pravega's operator (docs/migrate/volumes.md). The cluster keeps their folders and the " +
    'names of their claims and Services, so the field cannot be changed or removed.',
}

export const ADOPT_RULES: readonly ValidationRule[] = [
  {
    rule: ['self', 'oldSelf']
      .map(of => `(has(${of}.adoptFrom) ? ${of}.adoptFrom : '')`)
      .join(' == '),
    message: 'adoptFrom: cannot be changed, because it says where the data is on the volumes',
  },
  {
    rule: '!has(self.adoptFrom) || !self.storage.ephemeral',
    message: 'adoptFrom: not allowed with ephemeral storage',
  },
  {
    rule: '!has(self.migrateFrom) || (!has(self.adoptFrom) && !has(self.firstId))',
    message:
      'migrateFrom: not together with adoptFrom or firstId, because it takes new claims and ids',
  },
]
