/** The options of the client's methods. */

import {
  ABORTABLE_RULES,
  CHECKED_LATER,
  FLAG_RULE,
  FUNCTION_RULE,
  LIST_RULE,
  type OptionRules,
} from './arguments.ts'
import type { Compound } from './compound.ts'
import type { Signal } from './send-request.ts'
import type { Watcher } from './watches.ts'
import { CREATE_RULES, type CreateOptions } from './znodes.ts'

export interface Abortable {
  /**
   * When this signal aborts, the call stops waiting for the answer and rejects. A request that was
   * already sent may still take effect on the server.
   */
  readonly signal?: Signal | undefined
}

export interface Versioned extends Abortable {
  /**
   * The expected version. The request fails with `badVersion` if the znode has a different one.
   * Default: any version.
   */
  readonly version?: number | undefined
}

export interface Watched extends Abortable {
  /**
   * Sets a one-shot watch. The function is called once, at the next change of what the request has
   * read: the znode itself for `getData` and `exists`, or its list of children for `getChildren`.
   */
  readonly watch?: Watcher | undefined
}

export interface DeleteOptions extends Versioned {
  /**
   * Also deletes all descendants of the znode. This takes many requests and isn't atomic: if one
   * request fails, the znodes that were already deleted stay deleted. `/` itself and `/zookeeper`
   * are never deleted.
   */
  readonly recursive?: boolean | undefined
}

/**
 * The options of `createOrSet` and `update`. Options from `CreateOptions` apply only if the znode
 * has to be created.
 */
export interface UpsertOptions
  extends Abortable,
    Omit<CreateOptions, 'sequential'>,
    Pick<Compound, 'parents'> {}

export interface RemovalOptions extends Abortable {
  /**
   * Removes the watches even if the client has no connection. Later connections then don't restore
   * them.
   */
  readonly local?: boolean | undefined
  /**
   * Removes only the watch with this callback, which gets no more events from then on. It isn't an
   * error if that watch has already been removed.
   */
  readonly watch?: Watcher | undefined
}

export interface WatchOptions extends Abortable {
  /**
   * Also watches everything below the path. A recursive watch does not report `childrenChanged`.
   */
  readonly recursive?: boolean | undefined
  /** A callback that receives the events, as an alternative to a `for await` loop. */
  readonly watch?: Watcher | undefined
}

export interface Reconfiguration extends Abortable {
  /** The lines `server.N=host:port:port:role;clientPort` of the members to add or change. */
  readonly joining?: readonly string[] | undefined
  /** The ids of the members to remove. */
  readonly leaving?: readonly number[] | undefined
  /**
   * The `server.N=` lines of all members of the new ensemble. Use this instead of `joining` and
   * `leaving`.
   */
  readonly members?: readonly string[] | undefined
  /**
   * Makes the change conditional: it fails unless the current configuration has this `version=`.
   */
  readonly fromConfig?: bigint | undefined
}

const UPSERT: OptionRules = {
  mode: CHECKED_LATER,
  ttlMs: CHECKED_LATER,
  acl: CHECKED_LATER,
  parents: FLAG_RULE,
  ...ABORTABLE_RULES,
}

/** The allowed keys of each options type, which are checked at run time for JavaScript callers. */
export const OPTION_RULES: Readonly<
  Record<
    'create' | 'upsert' | 'delete' | 'versioned' | 'watched' | 'watch' | 'removal' | 'reconfig',
    OptionRules
  >
> = {
  create: { ...CREATE_RULES, parents: FLAG_RULE, protected: FLAG_RULE, ...ABORTABLE_RULES },
  upsert: UPSERT,
  delete: { version: CHECKED_LATER, recursive: FLAG_RULE, ...ABORTABLE_RULES },
  versioned: { version: CHECKED_LATER, ...ABORTABLE_RULES },
  watched: { watch: FUNCTION_RULE, ...ABORTABLE_RULES },
  watch: { recursive: FLAG_RULE, watch: FUNCTION_RULE, ...ABORTABLE_RULES },
  removal: { local: FLAG_RULE, watch: FUNCTION_RULE, ...ABORTABLE_RULES },
  reconfig: {
    joining: LIST_RULE,
    leaving: LIST_RULE,
    members: LIST_RULE,
    fromConfig: CHECKED_LATER,
    ...ABORTABLE_RULES,
  },
}
