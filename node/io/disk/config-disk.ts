/** The real files behind `node/member/consensus/config-files.ts`. */
import { existsSync } from 'node:fs'
import { chmod, copyFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import { fileErrorKind } from '../../../lib/base/file-errors.ts'
import { withNamedErrors } from '../../../lib/base/io/system-errors.ts'
import type { ConfigDisk } from '../../member/consensus/config-files.ts'
import { FILE_MODE } from './file-modes.ts'
import { syncDir } from './sync-dir.ts'
import { readText } from './text-file.ts'

export const configDisk: ConfigDisk = {
  readText: path =>
    withNamedErrors(async () => readText(path)).catch((error: unknown) => {
      if (fileErrorKind(error) === 'missing') return undefined
      throw error
    }),
  writeText: (path, text, like) =>
    withNamedErrors(async () => {
      const model = like ?? zooCfgOf(path)
      const mode = model === undefined ? FILE_MODE : (await stat(model)).mode & 0o777
      await writeFile(path, text, { mode, flush: true })
      // Undo the member's umask, because the administrator decides who may read the configuration.
      if (model !== undefined) await chmod(path, mode).catch(() => undefined)
    }),
  copy: (from, to) => withNamedErrors(() => copyFile(from, to)),
  remove: path => withNamedErrors(() => rm(path, { force: true })),
  rename: (from, to) => withNamedErrors(() => rename(from, to)),
  syncDir,
}

/** The zoo.cfg of a dynamic file. Whoever may read zoo.cfg needs both to find the client port. */
function zooCfgOf(path: string): string | undefined {
  const zooCfg = /^(.+)\.dynamic\.[^/]+$/.exec(path)?.[1]
  return zooCfg !== undefined && existsSync(zooCfg) ? zooCfg : undefined
}
