/** All configuration keys by topic. `npm run generate` generates docs/reference/configuration.md from them. */
import {
  type ConfigValues,
  familyPrefix,
  isKeyFamily,
  type Key,
  keysInTable,
  withKeyPrefix,
} from './key.ts'
import { AdminKeys, DashboardKeys, MetricsKeys } from './keys/admin.ts'
import { BasicKeys, ClientKeys, ClientPortKeys, FeatureKeys, SessionKeys } from './keys/basic.ts'
import { LimitKeys, ThrottleKeys } from './keys/limits.ts'
import {
  MembershipKeys,
  QuorumKeys,
  QuorumSaslKeys,
  QuorumSectionKeys,
  QuorumTlsKeys,
} from './keys/quorum.ts'
import {
  AuditKeys,
  AuthKeys,
  CertReloadKeys,
  MemberTlsKeys,
  MetricsTlsKeys,
  TlsKeys,
} from './keys/security.ts'
import { StorageKeys } from './keys/storage.ts'
import { UNUSED_KEYS } from './keys/unused.ts'

/** The configuration keys of a member, in one table for each topic. */
class Tables {
  basic: BasicKeys = new BasicKeys()
  clientPort: ClientPortKeys = new ClientPortKeys()
  client: ClientKeys = new ClientKeys()
  sessions: SessionKeys = new SessionKeys()
  storage: StorageKeys = new StorageKeys()
  limits: LimitKeys = new LimitKeys()
  throttle: ThrottleKeys = new ThrottleKeys()
  membership: MembershipKeys = new MembershipKeys()
  quorum: QuorumKeys = new QuorumKeys()
  quorumTls: QuorumTlsKeys = new QuorumTlsKeys()
  quorumSasl: QuorumSaslKeys = new QuorumSaslKeys()
  quorumSections: QuorumSectionKeys = new QuorumSectionKeys()
  auth: AuthKeys = new AuthKeys()
  audit: AuditKeys = new AuditKeys()
  certReload: CertReloadKeys = new CertReloadKeys()
  tls: TlsKeys = withKeyPrefix('ssl.', new TlsKeys())
  memberTls: TlsKeys = withKeyPrefix('ssl.quorum.', new MemberTlsKeys())
  admin: AdminKeys = new AdminKeys()
  dashboard: DashboardKeys = new DashboardKeys()
  metrics: MetricsKeys = new MetricsKeys()
  metricsTls: MetricsTlsKeys = withKeyPrefix('metricsProvider.ssl.', new MetricsTlsKeys())
  features: FeatureKeys = new FeatureKeys()
}

/** The values of all keys as they were read, before build.ts derives the Config from them. */
export type ParsedSettings = ConfigValues<Tables>

export const KEY_TABLES: Tables = new Tables()

export const CONFIG_KEYS: readonly Key[] = [...keysInTable(KEY_TABLES), ...UNUSED_KEYS]

const BY_NAME: ReadonlyMap<string, Key> = new Map(CONFIG_KEYS.map(key => [key.name, key]))
const FAMILIES: readonly Key[] = CONFIG_KEYS.filter(isKeyFamily)

/**
 * Apache's documentation of 3.9 describes some keys under names that its code never reads. This
 * maps each documented name to the name that works.
 */
export const DOCUMENTED_NAMES: ReadonlyMap<string, string> = new Map([
  ['connectionMaxTokens', 'connection_throttle_tokens'],
  ['requestThrottleLimit', 'request_throttle_max_requests'],
  ['throttledOpWaitTime', 'throttled_op_wait_time'],
  ['outstandingHandshake.limit', 'netty.server.outstandingHandshake.limit'],
  ['advancedFlowControlEnabled', 'netty.advancedFlowControl.enabled'],
  ['requestStaleLatencyCheck', 'request_stale_latency_check'],
  ['maxConcurrentSnapSyncs', 'leader.maxConcurrentSnapSyncs'],
  ['maxTimeToWaitForEpoch', 'leader.maxTimeToWaitForEpoch'],
])

/**
 * Finds the key with this name. A name such as `server.3` matches the key `server.N`, which stands
 * for a whole family of names.
 */
export function findKey(name: string): Key | undefined {
  const key = BY_NAME.get(name)
  if (key !== undefined) return key
  return FAMILIES.find(family => {
    const prefix = familyPrefix(family)
    return name.length > prefix.length && name.startsWith(prefix)
  })
}

/** The largest edit distance at which a warning suggests a known key for an unknown name. */
const SUGGESTION_EDITS_MAX = 4

/** The known key that is most similar to `name`; undefined if none is similar. */
export function nearestKey(name: string): Key | undefined {
  const documented = DOCUMENTED_NAMES.get(name)
  if (documented !== undefined) return BY_NAME.get(documented)
  const wanted = name.toLowerCase()
  // A short name is similar to many keys, so at most a third of it may differ.
  let nearest = Math.min(SUGGESTION_EDITS_MAX, Math.floor(name.length / 3)) + 1
  let found: Key | undefined
  for (const key of CONFIG_KEYS) {
    const edits = editDistance(wanted, key.name.toLowerCase(), nearest)
    if (edits < nearest) {
      nearest = edits
      found = key
    }
  }
  return found
}

/** Levenshtein distance, but at most `limit`. */
export function editDistance(a: string, b: string, limit: number): number {
  if (Math.abs(a.length - b.length) >= limit) return limit
  let previous = Array.from({ length: b.length + 1 }, (_, i) => i)
  for (let i = 1; i <= a.length; i++) {
    const row = [i]
    let least = i
    for (let j = 1; j <= b.length; j++) {
      const replace = previous[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)
      const edits = Math.min(replace, previous[j]! + 1, row[j - 1]! + 1)
      if (edits < least) least = edits
      row.push(edits)
    }
    if (least >= limit) return limit
    previous = row
  }
  return Math.min(previous[b.length]!, limit)
}
