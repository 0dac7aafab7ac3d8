/**
 * The defaults that an ensemble gets when it is created, and keeps for life. They would break an
 * existing ensemble, so they can't be defaults of the schema. Each one is named after the field
 * that it fills in. The names are stored with the data, so they must never change.
 */
import type { Part } from '../api/fields-in-use.ts'
import type { ZkClusterSpec } from '../api/types.ts'

interface CreationDefault {
  readonly fillIn: (spec: ZkClusterSpec) => ZkClusterSpec
  /**
   * The objects that an operator without this default would make less safe. A rollback holds them,
   * as if the field had been removed by older CRDs.
   */
  readonly protects?: (spec: ZkClusterSpec) => readonly Part[] | undefined
  /** Whether a new ensemble with this spec gets the default. Without this test, each one does. */
  readonly suits?: (spec: ZkClusterSpec) => boolean
}

const DEFAULTS: Readonly<Record<string, CreationDefault>> = {
  'tls.members': {
    fillIn: spec => ({ ...spec, tls: { members: {}, ...spec.tls } }),
    protects: ({ tls }) => (tls?.members === undefined ? ['members', 'archiver'] : undefined),
  },
  'networkPolicy.clientNamespaces': {
    fillIn: spec => ({ ...spec, networkPolicy: { clientNamespaces: [], ...spec.networkPolicy } }),
    protects: ({ networkPolicy: { enabled, clients, clientNamespaces } }) =>
      enabled && clients === 'Labelled' && clientNamespaces === undefined ? ['network'] : undefined,
  },
  'config.enforceQuota': {
    fillIn: setting('enforceQuota', 'true'),
    // Restored data may have a forgotten quota, which would stop its application's writes.
    suits: ({ restore, storage }) => (restore ?? storage.data.restoreFrom) === undefined,
  },
  'config.session.passwords': {
    // With this value, the members take the step back by themselves during a rollback.
    fillIn: setting('session.passwords', 'secretUntilRollback'),
    // A pinned image may be of the previous release, whose members don't know the key.
    suits: ({ image }) => !/:v?0\.[0-8]\.\d/.test(image ?? ''),
  },
}

function setting(key: string, value: string): CreationDefault['fillIn'] {
  return spec => ({ ...spec, config: { [key]: value, ...spec.config } })
}

/** Returns the names of the defaults for an ensemble that doesn't exist yet. */
export function defaultsOfNewEnsemble(spec: ZkClusterSpec): readonly string[] {
  if (spec.adoptFrom !== undefined || spec.migrateFrom !== undefined) return []
  return Object.keys(DEFAULTS).filter(name => DEFAULTS[name]?.suits?.(spec) ?? true)
}

/**
 * Returns the spec that the operator applies. In it, `tls.members` is present only if the members
 * should use TLS. Names that a newer operator has recorded are skipped.
 */
export function withCreationDefaults(
  given: ZkClusterSpec,
  names: readonly string[],
): ZkClusterSpec {
  const spec = names.reduce((filled, name) => DEFAULTS[name]?.fillIn(filled) ?? filled, given)
  const { members, ...others } = spec.tls ?? {}
  return members?.enabled === false ? { ...spec, tls: others } : spec
}

/** For each default of an ensemble, the objects that a rollback must hold, if there are any. */
export function protectedParts(
  given: ZkClusterSpec,
  names: readonly string[],
): ReadonlyMap<string, readonly Part[] | undefined> {
  return new Map(names.map(name => [name, DEFAULTS[name]?.protects?.(given)]))
}
