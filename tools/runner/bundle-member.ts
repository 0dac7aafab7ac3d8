/**
 * Bundles the member for the behaviour tests. They start about fifty servers, and a bundle starts
 * much faster than the sources.
 */
import { rmSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * The path of the bundle. It must be as many levels deep as node/io, because a member finds
 * package.json by a relative path.
 */
export const BUNDLED_MEMBER: string = resolve('build', 'test-member', 'main.js')

export async function bundleMember(): Promise<void> {
  const { build } = await import('esbuild')
  const outdir = dirname(BUNDLED_MEMBER)
  rmSync(outdir, { recursive: true, force: true })
  await build({
    entryPoints: ['node/main.ts'],
    outdir,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
  })
}
