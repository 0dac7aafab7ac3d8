/** Key and certificate files for servers that a test starts. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Authority, type Certificate } from '../../../tools/test-helpers/certificates.ts'

/** One folder, which is removed when the process ends. */
const folder = mkdtempSync(join(tmpdir(), 'zkcluster-tls-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))

/** The default CA. */
export const AUTHORITY: Authority = new Authority('zkcluster tests')

export function tlsFile(name: string, ...texts: readonly string[]): string {
  const path = join(folder, name)
  writeFileSync(path, texts.join(''))
  return path
}

/** Lines of zoo.cfg; `prefix` is `ssl.` or `ssl.quorum.`. */
export function pemStores(
  prefix: string,
  name: string,
  own: Certificate,
  trusted: Authority = AUTHORITY,
): Readonly<Record<string, string>> {
  return {
    [`${prefix}keyStore.location`]: tlsFile(`${name}.pem`, own.key, own.certificate),
    [`${prefix}trustStore.location`]: tlsFile(`${name}-trusts.pem`, trusted.certificate),
  }
}
