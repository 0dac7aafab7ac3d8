/** Parses the `ensemble` command of a test script, which describes the members and their data. */

import { type PeerId, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { DEFAULT_ZAB_OPTIONS, type ZabOptions } from '../options.ts'

export interface Setup {
  readonly voters: number
  readonly observers: number
  readonly isReconfigEnabled: boolean
  readonly hasObserverMasters: boolean
  readonly hasOracle: boolean
  /** The value of the zxid's counter at which a leader ends its epoch (see `ZabOptions`). */
  readonly lastCounter: number
  /** Bits of Feature. */
  readonly features: number
  readonly epochOf: (id: PeerId) => number
  readonly lastOf: (id: PeerId) => Zxid
  readonly idOf: (id: PeerId) => bigint
  /**
   * True if the `ensemble` command gives the members no data. They are then treated as new, as if
   * they had the marker file `initialize`.
   */
  readonly areNew: boolean
}

/**
 * Parses the arguments of the `ensemble` command, such as `voters=3 observers=1
 * last=1=0x100000004,2=-1 epochs=1=2,2=1 reconfig=1 features=0 masters=1 oracle=1 counter=3
 * ids=1=0xab`. A value without ids, as in `epochs=1`, applies to all members.
 */
export function parseSetup(words: readonly string[]): Setup {
  const given = new Map(
    words.map(word => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]),
  )
  const last = pairs(given.get('last'))
  const epochs = pairs(given.get('epochs'))
  const ids = pairs(given.get('ids'))
  return {
    voters: Number(given.get('voters') ?? 3),
    observers: Number(given.get('observers') ?? 0),
    isReconfigEnabled: given.get('reconfig') === '1',
    hasObserverMasters: given.get('masters') === '1',
    hasOracle: given.get('oracle') === '1',
    lastCounter: Number(given.get('counter') ?? DEFAULT_ZAB_OPTIONS.lastCounter),
    features: Number(given.get('features') ?? 1),
    idOf: id => BigInt(ids.get(String(id)) ?? 0),
    epochOf: id => Number(epochs.get(String(id)) ?? epochs.get('all') ?? 0),
    areNew: last.size === 0 && epochs.size === 0 && given.get('oracle') !== '1',
    lastOf: id => zxid(BigInt(last.get(String(id)) ?? last.get('all') ?? 0)),
  }
}

/** Parses values by member id, such as `1=a,2=b`, or a single value for all members. */
function pairs(text: string | undefined): Map<string, string> {
  const found = new Map<string, string>()
  for (const pair of (text ?? '').split(',').filter(word => word !== '')) {
    const [key = '', value] = pair.split('=')
    if (value === undefined) found.set('all', key)
    else found.set(key, value)
  }
  return found
}

/** The consensus options of a scripted member. */
export function scriptedOptions(setup: Setup, me: PeerId): ZabOptions {
  return {
    ...DEFAULT_ZAB_OPTIONS,
    me,
    tickTimeMs: 1000,
    leaderTimeoutMs: 2000,
    // A scripted member has no log on disk to read.
    isLogSynced: false,
    isReconfigEnabled: setup.isReconfigEnabled,
    features: setup.features,
    hasObserverMasters: setup.hasObserverMasters,
    hasOracle: setup.hasOracle,
    lastCounter: setup.lastCounter,
    isEmptyTrusted: setup.areNew,
    ...(setup.areNew ? { emptyWaitMs: DEFAULT_ZAB_OPTIONS.finalizeWaitMs } : {}),
  }
}
