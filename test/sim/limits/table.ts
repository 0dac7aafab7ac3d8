/**
 * The sizes and counts at which a member takes another path. A simulated tree is too small to reach
 * them, so some seeds lower them, as FoundationDB does with its knobs.
 */

/** A constant of the production code. */
export interface Limit {
  readonly file: string
  readonly name: string
  /** The values that a seed may give it. */
  readonly small: readonly number[]
}

/**
 * By file below `node/`, without its suffix. A seed lowers all limits of a file or none, because
 * some must fit each other. For example, compaction ends only if more than one page may be spare.
 */
const SMALL: Readonly<Record<string, Readonly<Record<string, readonly number[]>>>> = {
  'member/consensus/disk-diffs': { QUEUED_MAX_BYTES: [256] },
  'member/consensus/disk-tasks': { APPEND_SLICE_COUNT: [2, 7], SMALL_TREE_BYTES: [0] },
  'pipeline/limits/lanes': { UNWEIGHED_BYTES: [128], HEAVY_WRITE_BYTES: [300] },
  'pipeline/requests/receive': { REQUESTS_PER_YIELD_CHECK: [2] },
  'pipeline/scheduling/cycle': { SENT_AT_ONCE: [1] },
  'pipeline/sessions/expiry': { EXPIRED_AT_ONCE: [1, 2] },
  'pipeline/sessions/session-closer': {
    DELETIONS_IN_FLIGHT_MAX: [2, 6],
    USUAL_PATH_BYTES: [64],
    CLOSING_SESSIONS_MAX: [1, 2],
  },
  'pipeline/writes/commit-backlog': { BACKLOG_MAX_BYTES: [1024] },
  'pipeline/writes/pending-changes': { STATS_PER_ARRAY: [2] },
  'pipeline/writes/pending-nodes': { FIRST_SLOTS: [4], KEEP_SLOTS_MAX: [8] },
  'pipeline/writes/reaper': { IN_FLIGHT_CHARACTERS_MAX: [1] },
  'storage/disk': { READ_CHUNK_BYTES: [700, 4096] },
  'storage/log/log-cursor': { CHUNK_BYTES: [4096], PADDING_STEP_BYTES: [2048] },
  'storage/log/log-writer': {
    WAITED_MAX_BYTES: [150],
    LATER_MAX_BYTES: [200],
    BATCH_START_BYTES: [64],
    BATCH_KEEP_BYTES: [256],
  },
  'storage/recovery/look-ahead': { ENTRIES_AHEAD: [2] },
  'storage/recovery/recovery': { COMPACTED_EVERY_BYTES: [200] },
  'storage/snapshots/snapshot-keeper': { TURN_FROM_BYTES: [0], SHRUNK_BYTES: [256] },
  'storage/snapshots/tree-stream': { TREE_CHUNK_BYTES: [100, 400], BUFFER_SPARE_BYTES: [0] },
  'tree/acl-table': { ACL_ID_MAX: [100], REMEMBERED_KEY_MAX: [30] },
  'tree/replies/child-order': { ORDERED_CHILDREN_MAX: [4] },
  'tree/memory/columns': {
    PAGE_BITS: [1],
    PAGE_RECORDS: [2],
    PAGE_MASK: [1],
    SPARE_BYTES: [512],
    MOVES_PER_STEP: [1],
  },
  'tree/memory/compaction': { STEP_BYTES: [64] },
  'tree/continuation': { ANCESTOR_PATH_MAX: [4] },
  'tree/digests/digest': { WAITING_MAX: [1, 3] },
  'tree/digests/digest-check': { COMPARED_EVERY: [1, 3], EVERY: [2], KEEP_MAX: [2] },
  'tree/watches/event-feed': { BLOCK_MAX_BYTES: [128] },
  'tree/large-znodes': { LARGE_VALUE_BYTES: [100], MANY_CHILDREN: [34] },
  'tree/memory/path-index': { SPLITS_AT_WORDS: [128], SHRINKS_FROM_WORDS: [128] },
  'tree/quota': { SIZES_MAX: [1] },
  'tree/replies/reply-cache': {
    SHARED_CHILDREN_MIN: [2],
    SHARED_VALUE_LEAST_BYTES: [2],
    ENTRIES_MAX: [2],
  },
  'tree/memory/slabs': { SLAB_UNITS: [256], FIRST_UNITS: [64], SPARE_BYTES: [1536] },
  'tree/replies/streams': { CHUNK_BYTES: [1024] },
  'tree/watches/watch-table': {
    SHARED_WATCHERS_MIN: [2],
    UNINDEXED_MAX: [2],
    REMOVED_PER_STEP: [1],
  },
  'tree/znodes': { MOVED_CHILDREN_MAX: [2] },
  'zab/history/delivered-entries': { CHUNK_BYTES: [512], FIRST_SLOTS: [2] },
  'zab/leading/deferred-proposals': { BUSY_IN_FLIGHT: [2] },
  'zab/synchronisation/leader-sync': { SYNC_SLICE_BYTES: [512] },
}

export const LIMITS: readonly Limit[] = Object.entries(SMALL).flatMap(([file, constants]) =>
  Object.entries(constants).map(([name, small]) => ({ file: `node/${file}.ts`, name, small })),
)
