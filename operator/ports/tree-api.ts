/** The operator's interface to the znodes, which it accesses as the super user. */
import type { Credentials } from './ensemble-api.ts'

export interface Grant {
  readonly scheme: string
  readonly id: string
  /** The permissions, as a bit mask of `Perms`. */
  readonly perms: number
}

/** The hard limits of a quota, where -1 means no limit. */
export interface QuotaLimits {
  readonly znodes: number
  readonly bytes: number
}

export interface QuotaUsage {
  readonly znodes: number
  readonly bytes: number
}

export class TreeError extends Error {
  /** True if the member didn't answer, and false if it refused. */
  readonly isUnanswered: boolean

  constructor(message: string, isUnanswered: boolean) {
    super(message)
    this.name = 'TreeError'
    this.isUnanswered = isUnanswered
  }
}

/**
 * A session with the leader. All of its methods are safe to repeat, write only what has to change,
 * and report failures as TreeError.
 */
export interface TreeSession {
  /** Creates the znode if necessary, and gives it this ACL. */
  ensure(path: string, acl: readonly Grant[]): Promise<void>
  /**
   * Sets a quota, and returns how much of it is used. If `limits` is undefined, the quota is
   * removed instead, but only if the operator set it.
   */
  setQuota(path: string, limits: QuotaLimits | undefined): Promise<QuotaUsage | undefined>
  /**
   * Like `setQuota`, but for the root znode of a tenant's subtree. Creates that znode if it is
   * missing. If the operator set the znode's quota because of a ZkNode resource, this method never
   * removes that quota.
   */
  setTenantQuota(path: string, limits: QuotaLimits | undefined): Promise<QuotaUsage | undefined>
  /**
   * Deletes a subtree and its quotas. Also deletes ancestors of the subtree that the operator
   * created and that are now empty, but only if they lie below one of the `tenantPaths`. Returns
   * false if the deletion is unfinished, in which case the caller must call `remove` again.
   */
  remove(path: string, tenantPaths: readonly string[]): Promise<boolean>
  getRootAcl(): Promise<readonly Grant[]>
  /** Sets the ACL of `/`, `/zookeeper` and `/zookeeper/quota`. */
  setRootAcl(acl: readonly Grant[]): Promise<void>
  close(): void
}

export interface TreeApi {
  /**
   * Opens a session, which connects at its first call. `beforeWrite` is called before every change
   * of a znode, and can prevent the change by throwing.
   */
  open(host: string, as: Credentials, beforeWrite?: () => void): TreeSession
}
