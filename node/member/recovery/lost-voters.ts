/**
 * Keeps a member of an ensemble from serving alone because its server lines are gone. The other
 * members may still be serving, and clients would then find two different trees, each with its own
 * holder of every lock.
 */
import { votersOf } from '../../../lib/wire/config-string.ts'
import { epochOf, NO_ZXID, type PeerId } from '../../../lib/wire/ids.ts'
import { CONFIG_PATH } from '../../../lib/wire/paths.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import type { Config } from '../../config/config.ts'
import { readText } from '../../storage/disk.ts'
import type { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { readLastLogged } from '../../storage/metadata/last-logged.ts'
import { LOCAL_FILES } from '../../storage/metadata/side-files.ts'
import { dataDirOf } from '../../storage/recovery/lost-log.ts'
import type { RecoveryOptions } from '../../storage/recovery/recovery.ts'
import { StorageError } from '../../storage/storage-error.ts'
import type { Database } from '../../tree/database.ts'
import { parseConfig } from '../../zab/membership/membership-tracker.ts'

const MYID_MAX_BYTES = 4096

type Options = Pick<RecoveryOptions, 'dirs' | 'disk'>

/** Throws if a server with this configuration must not start with the data that it has loaded. */
export type VotersCheck = (records: DiskRecords, database: Database) => Promise<void>

export function votersCheck({ features, quorum }: Config, options: Options): VotersCheck {
  return async (records, database) => {
    if (features.allowSingleServer) return
    if (quorum === undefined) return await checkStandalone(options, records, database)
    const { membership, serverId } = quorum
    const isAlone = votersOf(membership).every(({ id }) => id === serverId)
    // A configuration with a version comes from a reconfig, a recovery or a restore.
    if (!isAlone || membership.version !== 0n) return
    if (records.voters?.some(id => id !== serverId) === true) throw refusal(options, records.voters)
  }
}

async function checkStandalone(
  options: Options,
  { committed, voters: recorded }: DiskRecords,
  database: Database,
): Promise<void> {
  const { disk, dirs } = options
  // A copy of the data that is opened for inspection has no id, so it isn't a member's own.
  const myid = await readText(disk, `${dataDirOf(dirs)}/myid`, MYID_MAX_BYTES)
  if (myid === undefined) return
  const hasRunAlone = (await disk.size(`${dirs.snapshots}/${LOCAL_FILES.lastLogged}`)) !== undefined
  if (hasRunAlone && (await readLastLogged(options)) >= (committed ?? NO_ZXID)) return
  // Releases before 0.9.0 don't record the voters. Their last commit shows that they served in an
  // ensemble, unless another server has continued the history in a later epoch.
  const wasMember = committed !== undefined && epochOf(database.lastZxid) <= epochOf(committed)
  if (recorded === undefined && !wasMember) return
  const voters = recorded ?? votersInTree(database)
  // The file may have a byte order mark, or be in UTF-16.
  const me = /\d+/.exec(myid.replaceAll('\0', ''))?.[0]
  if (voters?.length !== 1 || voters[0] !== Number(me)) throw refusal(options, voters)
}

function votersInTree({ tree }: Database): readonly PeerId[] | undefined {
  const data = tree.data(tree.find(CONFIG_PATH)) ?? new Uint8Array(0)
  const config = parseConfig(decodeUtf8(data, 0, data.length))
  return config && votersOf(config).map(({ id }) => id)
}

function refusal({ dirs }: Options, voters: readonly PeerId[] | undefined): StorageError {
  const ensemble =
    voters === undefined ? 'an ensemble' : `an ensemble of the voters ${voters.join(', ')}`
  const what = `this server would serve alone, but its data was last served by ${ensemble}`
  return new StorageError('lostVoters', dirs.snapshots, undefined, what)
}
