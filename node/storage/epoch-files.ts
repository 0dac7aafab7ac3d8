/** acceptedEpoch and currentEpoch (disk.md "Epoch files"): decimal text without a newline. */
import type { Log } from '../../lib/base/ports.ts'
import { epochOf, isPlausibleEpoch, type Zxid } from '../../lib/wire/ids.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { type Disk, readText, writeAtomically } from './disk.ts'
import { StorageError } from './storage-error.ts'

export const EPOCH_FILES = { accepted: 'acceptedEpoch', current: 'currentEpoch' } as const
type EpochFile = (typeof EPOCH_FILES)[keyof typeof EPOCH_FILES]

/** The size limit of an epoch file. Longer content can't be an epoch. */
const FILE_MAX_BYTES = 64

export interface Epochs {
  readonly accepted: number
  readonly current: number
  /**
   * True if the file acceptedEpoch was lost. It stays missing until the member accepts an epoch
   * again.
   */
  readonly isPromiseLost: boolean
}

/**
 * A member that has lost its acceptedEpoch file has to guess the value. It adds this number to the
 * epoch of its last transaction. A guess that is too low would be dangerous: the member could
 * accept the same epoch from a second leader, and both leaders would commit.
 */
const EPOCHS_FORGOTTEN_MAX = 10_000

/** The epoch in the file's first line; undefined when it is missing. Rejects with StorageError. */
export async function readEpoch(
  disk: Disk,
  dir: string,
  name: string,
): Promise<number | undefined> {
  const path = `${dir}/${name}`
  const content = await readText(disk, path, FILE_MAX_BYTES)
  if (content === undefined) return undefined
  const text = content.split('\n')[0]!.replace(/\r$/, '')
  const epoch = Number(text)
  if (!/^[+-]?\d+$/.test(text) || !Number.isSafeInteger(epoch)) {
    const what = `found ${text || 'nothing'}, expected a decimal epoch`
    throw new StorageError('corrupt', path, undefined, what)
  }
  return epoch
}

/**
 * When this resolves, the epoch and the directory entry are durable. The caller must not update the
 * epoch in memory before then.
 */
export function writeEpoch(disk: Disk, dir: string, name: EpochFile, epoch: number): Promise<void> {
  return writeAtomically(disk, dir, name, utf8Bytes(String(epoch)))
}

/** The contents of the epoch files. The value of a missing file is undefined. */
interface FoundEpochs {
  readonly accepted: number | undefined
  readonly current: number | undefined
  /**
   * The value in the temporary file of currentEpoch, if a crash interrupted that write before the
   * rename.
   */
  readonly interrupted: number | undefined
}

/** The epochs with which a member starts, or what is wrong with its files. */
type EpochVerdict = Epochs | { readonly file: EpochFile; readonly problem: string }

/**
 * The epochs of a member whose newest transaction is `lastZxid` (disk.md "Epoch checks at start").
 * A missing currentEpoch counts as the epoch of that transaction. A missing acceptedEpoch counts as
 * 0 if the transaction's epoch is 0, as on a new member or one that was standalone until now.
 *
 * A crash during synchronisation may leave history of an epoch later than currentEpoch, because
 * currentEpoch is written after the history (quorum.md "Learner synchronisation", ZOOKEEPER-4643).
 * In that case, currentEpoch is raised to the epoch of the last transaction. This is safe because
 * logs have no gaps. If a member has one transaction of an epoch, it also has everything that a
 * quorum had acknowledged before that epoch's leader made its first proposal. So the member is like
 * any follower of that leader that has logged up to this transaction, and may vote like one. It
 * must not claim a later epoch, such as the one it was about to enter, because it may lack history
 * of that epoch. It must not claim an earlier epoch either, because the election would then prefer
 * a member with a shorter history.
 */
export function judgeEpochs(files: FoundEpochs, lastZxid: Zxid): EpochVerdict {
  const last = epochOf(lastZxid)
  const current = known(files.current, last)
  const found = { ...files, accepted: known(files.accepted, current ?? last), current }
  const isPromiseLost = found.accepted === undefined && last > 0
  const assumed = isPromiseLost ? Math.max(last, found.current ?? 0) + EPOCHS_FORGOTTEN_MAX : last
  const accepted = found.accepted ?? assumed
  let entered = found.current ?? last
  if (last > entered) {
    if (found.accepted !== undefined && accepted >= last) entered = last
    else if (found.interrupted !== undefined && found.interrupted >= last) {
      entered = found.interrupted
    } else {
      const problem = `current epoch ${entered} is older than the last zxid's, ${last}`
      return { file: EPOCH_FILES.current, problem }
    }
  }
  if (accepted < entered) {
    const problem = `accepted epoch ${accepted} is less than the current epoch ${entered}`
    return { file: EPOCH_FILES.accepted, problem }
  }
  return { accepted, current: entered, isPromiseLost }
}

/**
 * Returns the epoch if it is plausible, and otherwise undefined, as if its file were missing. A
 * negative epoch is implausible because it was written by a member that had no database. An epoch
 * far above `reached` is implausible because it can't belong to this ensemble.
 */
function known(epoch: number | undefined, reached: number): number | undefined {
  if (epoch === undefined || epoch < 0 || !isPlausibleEpoch(epoch, reached)) return undefined
  return epoch
}

/**
 * Reads both files, compares them with the newest zxid of the loaded database, and repairs what
 * disk.md "Epoch checks at start" allows. Rejects with StorageError when they contradict the
 * database.
 */
export async function loadEpochs(
  disk: Disk,
  dir: string,
  lastZxid: Zxid,
  log: Log,
): Promise<Epochs> {
  const current = await readEpoch(disk, dir, EPOCH_FILES.current)
  const accepted = await readEpoch(disk, dir, EPOCH_FILES.accepted)
  const isBehind = current !== undefined && current < epochOf(lastZxid)
  const isPromised = accepted !== undefined && accepted >= epochOf(lastZxid)
  // A crash may have left `currentEpoch.tmp` half written, so read it only if the result depends on
  // it.
  const interrupted =
    isBehind && !isPromised ? await readEpoch(disk, dir, `${EPOCH_FILES.current}.tmp`) : undefined
  const verdict = judgeEpochs({ accepted, current, interrupted }, lastZxid)
  if ('problem' in verdict) {
    throw new StorageError('corrupt', `${dir}/${verdict.file}`, undefined, verdict.problem)
  }
  if (current !== verdict.current) await writeEpoch(disk, dir, EPOCH_FILES.current, verdict.current)
  if (verdict.isPromiseLost) {
    // Don't write the assumed value. It is only a guess, so the file stays as it is until the
    // member really accepts an epoch.
    const reason = accepted === undefined ? 'is missing' : 'cannot be right'
    log.warn(`acceptedEpoch ${reason}, though there are transactions of an ensemble`, {
      file: `${dir}/${EPOCH_FILES.accepted}`,
      found: accepted,
      assumed: verdict.accepted,
    })
  } else if (accepted !== verdict.accepted) {
    await writeEpoch(disk, dir, EPOCH_FILES.accepted, verdict.accepted)
  }
  return verdict
}
