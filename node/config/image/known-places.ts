/**
 * Looks for data in the folders that other ZooKeeper images use. With the wrong image or a missing
 * variable, a member would serve an empty tree or an old snapshot, while the real data lies unused
 * in another folder.
 */
import { dataDirOn } from '../adopted-disk.ts'
import type { Config } from '../config.ts'
import type { ConfigFindings } from '../problems.ts'
import { bitnamiVolumeOf } from './bitnami.ts'
import type { Environment } from './layout.ts'

/** The names in a folder; none if it cannot be read. */
export type ListFolder = (path: string) => readonly string[]

type Folders = Pick<Config, 'dataDir' | 'dataLogDir'>

/**
 * The data folders of the official image, Altinity's manifests, Confluent's image and Debian's
 * package.
 */
const PLACES: readonly string[] = [
  '/data',
  '/datalog',
  ...['', '/data', '/datalog', '/log'].map(folder => `/var/lib/zookeeper${folder}`),
]

const LOG = /^log\.[0-9a-f]+$/
const SNAPSHOT = /^snapshot\.[0-9a-f]/
/** Matches files that hold real data. It excludes snapshot.0, which every first start writes. */
const DATA = /^(log|snapshot)\.[1-9a-f]/

function holds(folder: string, file: RegExp, list: ListFolder): boolean {
  return list(`${folder}/version-2`).some(name => file.test(name))
}

/** Whether the member has never stored a transaction. */
export function isEmpty({ dataDir, dataLogDir }: Folders, list: ListFolder): boolean {
  return !holds(dataDir, DATA, list) && !holds(dataLogDir, DATA, list)
}

export function checkKnownPlaces(
  own: Folders,
  environment: Environment,
  list: ListFolder,
  findings: ConfigFindings,
): void {
  const { dataDir, dataLogDir } = own
  if (holds(dataLogDir, LOG, list)) return
  const lacksAll = isEmpty(own, list)
  const found = placesBeside(dataDir, environment).find(place =>
    lacksAll ? holds(place, DATA, list) : holds(place, LOG, list) && !holds(place, SNAPSHOT, list),
  )
  if (found === undefined) return
  const lack = lacksAll ? `empty in ${dataDir}` : `without a transaction log in ${dataLogDir}`
  findings.problem(
    `${found}/version-2 holds data of ZooKeeper, and this member would start ${lack}: expected ` +
      'the image, mount and variables for that folder (docs/migrate/image.md). If the data is obsolete, ' +
      'rename that version-2',
  )
}

function placesBeside(dataDir: string, environment: Environment): readonly string[] {
  const volume = bitnamiVolumeOf(environment)
  // The user may have mounted a volume from Bitnami's chart at the wrong path: one folder too high,
  // one folder too low, or at `dataDir`.
  const volumes = [volume, '/bitnami', `${volume}/zookeeper`, dataDir, `${dataDir}/zookeeper`]
  return [
    ...volumes.map(each => dataDirOn(each, 'Bitnami')),
    volume,
    // Also look in the folders for transaction logs. A server that has never been restarted may
    // have all its data there, and only an empty snapshot.
    ...volumes.flatMap(each => [`${each}/dataLog`, `${each}/datalog`]),
    ...['ZOO_DATA_DIR', 'ZOO_DATA_LOG_DIR'].flatMap(name => environment.get(name) || []),
    ...PLACES,
  ]
}
