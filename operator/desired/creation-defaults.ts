/**
 * The defaults that an ensemble gets when it is created, and keeps for life. They would break an
 * existing ensemble, so they can't be defaults of the schema. Each one is named after the field
 * that it fills in. The names are stored with the data, so they must never change.
 */
import { PARTS, type Part } from '../api/fields-in-use.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { names } from './names.ts'
import { ADMIN_TLS_KEY } from './tls.ts'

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
  'tls.clients.clientAuth': { fillIn: spec => withClientAuth(spec, 'need') },
  'networkPolicy.clientNamespaces': {
    fillIn: spec => ({ ...spec, networkPolicy: { clientNamespaces: [], ...spec.networkPolicy } }),
    protects: ({ networkPolicy: { enabled, clients, clientNamespaces } }) =>
      enabled && clients === 'Labelled' && clientNamespaces === undefined ? ['network'] : undefined,
  },
  'config.admin.portUnification': { fillIn: setting(ADMIN_TLS_KEY, 'true') },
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

function withClientAuth(spec: ZkClusterSpec, clientAuth: 'need' | 'none'): ZkClusterSpec {
  if (spec.tls?.clients?.clientAuth !== 'auto') return spec
  return { ...spec, tls: { ...spec.tls, clients: { ...spec.tls.clients, clientAuth } } }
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
 * should use TLS, and `tls.clients` always names a Secret. Defaults that only a newer operator
 * knows are skipped.
 */
export function appliedSpec(given: ZkCluster, defaults: readonly string[]): ZkClusterSpec {
  const filled = defaults.reduce((spec, name) => DEFAULTS[name]?.fillIn(spec) ?? spec, given.spec)
  const spec = withClientAuth(filled, 'none')
  if (spec.tls === undefined) return spec
  const { members, clients } = spec.tls
  const tls = {
    ...(members && members.enabled !== false && { members }),
    ...(clients && { clients: { secretName: names.clientTls(given.meta.name), ...clients } }),
  }
  return { ...spec, tls }
}

/** For each field that this operator fills in, the objects that a rollback must hold, if any. */
export function protectedParts(
  given: ZkClusterSpec,
  defaults: readonly string[],
): ReadonlyMap<string, readonly Part[] | undefined> {
  const clients = given.tls?.clients
  return new Map([
    ...defaults.map(name => [name, DEFAULTS[name]?.protects?.(given)] as const),
    ['tls.clients.secretName', clients && clients.secretName === undefined ? PARTS : undefined],
  ])
}
