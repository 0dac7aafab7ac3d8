/** The exports of the npm package: `import … from 'zkcluster'`. */
export { Perms } from '../../lib/wire/opcodes.ts'
export type { Stat } from '../../lib/wire/records/data.ts'
export type { Identity, ZkClient } from '../client.ts'
export type { Compound } from '../compound.ts'
export type { RequestMessage, StateMessage } from '../driver.ts'
export { ZkError, type ZkErrorCode } from '../errors.ts'
export type { ClientEvent, ErrorListener, StateListener } from '../events.ts'
export type { SaslUser } from '../login.ts'
export {
  MultiError,
  op,
  type ReadOp,
  type ReadResults,
  type Results,
  type WriteOp,
} from '../multi.ts'
export type {
  Abortable,
  DeleteOptions,
  Reconfiguration,
  RemovalOptions,
  UpsertOptions,
  Versioned,
  Watched,
  WatchOptions,
} from '../options.ts'
export type { Quota, QuotaLimits } from '../quota.ts'
export type { Children } from '../reads.ts'
export { Barrier, DoubleBarrier } from '../recipes/barrier.ts'
export { Cache } from '../recipes/cache.ts'
export type { CacheChange, CacheChanges } from '../recipes/cache-changes.ts'
export { Counter } from '../recipes/counter.ts'
export { Election } from '../recipes/election.ts'
export { Ephemeral } from '../recipes/ephemeral.ts'
export { Group, type Membership } from '../recipes/group.ts'
export { type Hold, LostHoldError } from '../recipes/hold.ts'
export { type Acquirable, Lock, type LockOptions, ReadWriteLock } from '../recipes/lock.ts'
export { Queue } from '../recipes/queue.ts'
export { Semaphore } from '../recipes/semaphore.ts'
export type { RecipeOptions, Waiting } from '../recipes/steps.ts'
export type { Signal } from '../retry.ts'
export type { Request } from '../send-request.ts'
export type { WatchKind, WatchType } from '../server-watches.ts'
export type { Credentials, SessionState } from '../session.ts'
export type { Choose, Chooser, Server, ServerMode, Strategy, StrategyName } from '../strategy.ts'
export type { Watch } from '../watch.ts'
export type { WatchEvent, WatchEventType, Watcher } from '../watches.ts'
export {
  type AclEntry,
  CREATOR_ONLY,
  type Created,
  type CreateOptions,
  type Data,
  OPEN,
  type ZnodeData,
} from '../znodes.ts'
export { type ConnectOptions, connect } from './connect.ts'
export { digestAcl } from './digest-acl.ts'
export type { KerberosOptions } from './kerberos.ts'
export type { TlsOptions } from './sockets.ts'
