/** The operator's port to the znodes, as the super user. */
import type { Credentials } from './ensemble-api.ts'

export interface Grant {
  readonly scheme: string
  readonly id: string
  /** A sum of Perms. */
  readonly perms: number
}

/** Hard limits; -1: none. */
export interface Limits {
  readonly znodes: number
  readonly bytes: number
}

export interface Usage {
  readonly znodes: number
  readonly bytes: number
}

export class TreeError extends Error {
  /** The member did not answer. Otherwise it has refused. */
  readonly isUnanswered: boolean

  constructor(message: string, isUnanswered: boolean) {
    super(message)
    this.name = 'TreeError'
    this.isUnanswered = isUnanswered
  }
}

/** Every call can be repeated, writes only what differs, and rejects with TreeError. */
export interface TreeSession {
  /** Creates the znode if necessary, and gives it this ACL. */
  ensure(path: string, acl: readonly Grant[]): Promise<void>
  /** Returns the usage. Without limits, it removes a quota that the operator has set. */
  setQuota(path: string, limits: Limits | undefined): Promise<Usage | undefined>
  /** The same for the top of a tenant. It creates that znode, and removes no quota of a ZkNode. */
  setTenantQuota(path: string, limits: Limits | undefined): Promise<Usage | undefined>
  /**
   * Deletes a subtree and its quotas, and the empty parents that the operator has created below
   * `tenantPaths`. False if a part is left for the next call.
   */
  remove(path: string, tenantPaths: readonly string[]): Promise<boolean>
  /** For `/`, `/zookeeper` and `/zookeeper/quota`. */
  setRootAcl(acl: readonly Grant[]): Promise<void>
  close(): void
}

export interface TreeApi {
  /** The session connects at its first call. */
  open(host: string, as: Credentials): TreeSession
}
