/** The behaviour tests start about fifty servers, and a bundle starts much faster than sources. */
import { rmSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

/**
 * The path of the bundle. It is as deep as node/io, because a member looks for package.json
 * relative to its code.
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
