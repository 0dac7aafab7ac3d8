/** A digest of the sources of the images. It tells whether staged files are still current. */
import { createHash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const ROOT = join(import.meta.dirname, '..')

/** The files that go into the digest. .dockerignore must not exclude any of them. */
const SOURCES = [
  'package*.json',
  '{lib,archive,node,client,cli,operator,dashboard}/**/*.{ts,tsx,css,html}',
  'tools/*.{ts,sh}',
  'tools/stand-ins/*',
]

export const STAGED_DIGEST: string = join(ROOT, 'build', 'images', 'sources.sha256')

export function sourceDigest(): string {
  const hash = createHash('sha256')
  const files = globSync(SOURCES, { cwd: ROOT }).filter(file => !file.endsWith('.test.ts'))
  for (const file of files.sort()) hash.update(`${file}\0`).update(readFileSync(join(ROOT, file)))
  return hash.digest('hex')
}

/** Members report this after their version, so that builds of one version can be told apart. */
export function buildId(): string {
  return sourceDigest().slice(0, 12)
}
