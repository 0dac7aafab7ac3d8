/**
 * The schema of spec.adoptFrom, which says how the ensemble whose volumes are taken over was
 * installed.
 */
import type { Field, ValidationRule } from './schema.ts'

export const ADOPT_FROM_SCHEMA: Field = {
  kind: 'string',
  enum: ['Bitnami', 'Pravega', 'Pinot'],
  description:
    'Takes over the PersistentVolumeClaims of an Apache ZooKeeper ensemble that has the same ' +
    "name as this ZkCluster. The value says how that ensemble was installed: with Bitnami's " +
    "chart, Pinot's chart or pravega's operator. You can't change or remove this field later, " +
    "because the ZkCluster keeps the old ensemble's data directories, PVC names and Service " +
    "names. See docs/migrate/volumes.md. This field can't be combined with ephemeral storage.",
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
