/** The settings that new ensembles get, although they can't be the defaults of their keys. */
import type { ReadFile } from './ensemble.ts'
import type { ListFolder } from './image/known-places.ts'
import type { NewFile } from './image/layout.ts'
import { parseProperties } from './properties.ts'
import { PROPERTY_PREFIX } from './unread-keys.ts'

/**
 * Every configuration that we generate for a new ensemble has these settings. An existing ensemble
 * must not get them unasked. A forgotten quota would stop its writes, and secret session passwords
 * would keep it from rolling back. Each key must also work as a system property.
 */
export const NEW_ENSEMBLE_SETTINGS: Readonly<Record<string, string>> = {
  enforceQuota: 'true',
  'session.passwords': 'secret',
}

/** The same settings as lines of zoo.cfg. */
export const NEW_ENSEMBLE_LINES: readonly string[] = Object.entries(NEW_ENSEMBLE_SETTINGS).map(
  ([key, value]) => `${key}=${value}`,
)

/**
 * The file in dataDir that keeps these settings for a container. A new container generates its
 * zoo.cfg again, and only the volume can tell it that the ensemble was created with them.
 */
export const ENSEMBLE_DEFAULTS_FILE = 'ensemble-defaults'

interface EnsembleDefaults {
  /** The settings as system properties, without those that zoo.cfg sets itself. */
  readonly properties: ReadonlyMap<string, string>
  /** The file to write, if this is the ensemble's first start. */
  readonly file: NewFile | undefined
}

/**
 * Returns the defaults with which a container's ensemble was created. The ensemble is new if we
 * have generated zoo.cfg and the member has no data. Without `list`, it never counts as new.
 */
export function newEnsembleDefaults(
  zooCfg: { readonly text: string; readonly isGenerated: boolean },
  readFile: ReadFile,
  list: ListFolder | undefined,
): EnsembleDefaults {
  const { entries } = parseProperties(zooCfg.text)
  const dataDir = entries.get('dataDir')
  if (!dataDir) return { properties: new Map(), file: undefined }
  const path = `${dataDir}/${ENSEMBLE_DEFAULTS_FILE}`
  const kept = readFile(path)
  const isEmpty = (folder: string): boolean => list?.(`${folder}/version-2`).length === 0
  const isNew =
    kept === undefined &&
    zooCfg.isGenerated &&
    [dataDir, entries.get('dataLogDir') || dataDir].every(isEmpty)
  const file = isNew ? { path, text: `${NEW_ENSEMBLE_LINES.join('\n')}\n` } : undefined
  const defaults = [...parseProperties(kept ?? file?.text ?? '').entries]
    .filter(([key]) => !entries.has(key))
    .map(([key, value]): [string, string] => [PROPERTY_PREFIX + key, value])
  return { properties: new Map(defaults), file }
}
