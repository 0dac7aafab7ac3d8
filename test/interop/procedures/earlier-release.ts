/** The member of an earlier release, from the history of this repository. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { run } from '../peers/command.ts'

const REPOSITORY = join(import.meta.dirname, '..', '..', '..')

export const PREVIOUS_RELEASE: string = readFileSync(
  join(REPOSITORY, 'test', 'previous-release'),
  'utf8',
).trim()
export const RELEASE_0_1 = '578654a'
/** The newest release that members refuse as a peer. */
export const RELEASE_0_2 = 'dfd6a23a'

const checkouts = new Map<string, Promise<string>>()

/** The folder exists until the process ends. Rejects in a clone without that commit. */
export async function earlierRelease(commit: string): Promise<string> {
  const checkout = checkouts.get(commit) ?? unpack(commit)
  checkouts.set(commit, checkout)
  return checkout
}

async function unpack(commit: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-release-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const archive = join(folder, 'release.tar')
  await run('git', ['archive', '-o', archive, commit], { cwd: REPOSITORY })
  await run('tar', ['-xf', archive], { cwd: folder })
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'))
  return folder
}
