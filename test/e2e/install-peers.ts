/**
 * `install-peers.ts SCENARIO...`: installs the programs that these scenarios use, directly or
 * through a helper. Scenarios run in the cluster's network, which reaches no package registry.
 */
import { basename, dirname } from 'node:path'
import { buildSync } from 'esbuild'
import { apachePeer } from '../interop/peers/apache.ts'
import { azuriteEntry } from '../interop/peers/azurite.ts'
import { kazooPython } from '../interop/peers/kazoo.ts'
import { kerberosPeer } from '../interop/peers/kerberos.ts'
import { s3Programs } from '../interop/peers/s3.ts'

const PEERS_FOLDER = 'test/interop/peers'
/** These files of the folder install nothing themselves. */
const HELPERS: readonly string[] = ['cache.ts', 'command.ts', 'maven.ts']

export const INSTALLERS: Readonly<Record<string, () => Promise<unknown>>> = {
  'apache.ts': apachePeer,
  'azurite.ts': azuriteEntry,
  'kazoo.ts': kazooPython,
  'kerberos.ts': kerberosPeer,
  's3.ts': s3Programs,
}

/** The files of test/interop/peers that the scenarios import. */
export function peersOf(scenarios: readonly string[]): readonly string[] {
  const { metafile } = buildSync({
    entryPoints: [...scenarios],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    splitting: true,
    outdir: 'unused',
    write: false,
    metafile: true,
  })
  return Object.keys(metafile.inputs)
    .filter(path => dirname(path) === PEERS_FOLDER)
    .map(path => basename(path))
    .filter(name => !HELPERS.includes(name))
    .sort()
}

if (import.meta.main) {
  for (const peer of peersOf(process.argv.slice(2))) {
    const install = INSTALLERS[peer]
    if (install === undefined)
      throw new Error(`Add ${peer} to INSTALLERS in ${import.meta.filename}.`)
    await install()
  }
}
