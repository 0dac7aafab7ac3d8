import type { ServerSettingValues } from '../../client/migration/settings.ts'

/** Settings of the servers that a ZkCluster replaces. */
export interface OldServerSettings {
  readonly values: ServerSettingValues
  /** The keys that are set, but whose values a status must not show. */
  readonly secretKeys: readonly string[]
}
