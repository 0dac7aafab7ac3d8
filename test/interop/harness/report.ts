/** Runs `zk report`, and unpacks its archive with the system's tar. */
import { equal } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { typed } from '../../../cli/io/testing/run.ts'

/** Returns the text of each file, by its path within the archive's folder. */
export async function reportFiles(
  ...[server, [options], knobs]: Parameters<typeof typed>
): Promise<Readonly<Record<string, string>>> {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-report-'))
  try {
    const archive = join(folder, 'archive')
    const { out, err, exitCode } = await typed(
      server,
      [`report --output ${archive} ${options}`],
      knobs,
    )
    equal(exitCode, 0, out + err)
    execFileSync('tar', ['-xzf', archive, '--strip-components=1'], { cwd: folder })
    const files = globSync('**/*.*', { cwd: folder, withFileTypes: true }).filter(each =>
      each.isFile(),
    )
    return Object.fromEntries(
      files
        .map(({ parentPath, name }) => join(parentPath, name))
        .map(path => [path.slice(folder.length + 1), readFileSync(path, 'utf8')]),
    )
  } finally {
    rmSync(folder, { recursive: true })
  }
}
