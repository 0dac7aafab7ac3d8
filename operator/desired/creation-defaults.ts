/**
 * The defaults that an ensemble gets when it is created, and keeps for life. They would break an
 * existing ensemble, so they can't be defaults of the schema. Each one is named after the field
 * that it fills in. The names are stored with the data, so they must never change.
 */
import { NEW_ENSEMBLE_SETTINGS } from '../../node/config/new-ensemble.ts'
import type { Part } from '../api/fields-in-use.ts'
import type { ZkClusterSpec } from '../api/types.ts'

interface CreationDefault {
  readonly fillIn: (spec: ZkClusterSpec) => ZkClusterSpec
  /**
   * The objects that an operator without this default would make less safe. A rollback holds them,
   * as if the field had been removed by older CRDs.
   */
  readonly protects?: (spec: ZkClusterSpec) => readonly Part[] | undefined
  /** True if the default could break the applications of restored data. */
  readonly needsEmptyTree?: boolean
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
  ...Object.fromEntries(
    Object.entries(NEW_ENSEMBLE_SETTINGS).map(([key, value]): [string, CreationDefault] => [
      `config.${key}`,
      {
        fillIn: spec => ({ ...spec, config: { [key]: value, ...spec.config } }),
        needsEmptyTree: true,
      },
    ]),
  ),
}

/** Returns the names of the defaults for an ensemble that doesn't exist yet. */
export function defaultsOfNewEnsemble(spec: ZkClusterSpec): readonly string[] {
  if (spec.adoptFrom !== undefined || spec.migrateFrom !== undefined) return []
  const isRestored = spec.restore !== undefined || spec.storage.data.restoreFrom !== undefined
  return Object.keys(DEFAULTS).filter(name => !(isRestored && DEFAULTS[name]?.needsEmptyTree))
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
