/**
 * Keeps a container from serving alone although ZOO_SERVERS lists several servers. That happens if
 * a mounted zoo.cfg has no server lines, and each container would then have its own tree.
 */
import type { Config } from '../config.ts'
import type { ConfigFindings } from '../problems.ts'
import type { BitnamiVariables } from './bitnami-variables.ts'
import type { ListFolder } from './known-places.ts'

export function checkIgnoredServers(
  { configPath, dataDir, features, quorum }: Config,
  variables: BitnamiVariables,
  list: ListFolder,
  findings: ConfigFindings,
): void {
  if (quorum !== undefined || features.allowSingleServer) return
  const count = variables.list('ZOO_SERVERS').filter(entry => /:\d+:\d+/.test(entry)).length
  if (count < 2 || hasRunStandalone(list(`${dataDir}/version-2`))) return
  findings.problem(
    `ZOO_SERVERS lists ${count} servers, but ${configPath ?? 'the configuration'} overrides it, and this server ` +
      'would serve alone: expected the server lines in that file. For a standalone server, remove ' +
      'ZOO_SERVERS, or set SERVER_JVMFLAGS=-Dzookeeper.allowSingleServer=true',
  )
}

/** Apache's standalone server leaves no mark, but it writes no epoch files either. */
function hasRunStandalone(files: readonly string[]): boolean {
  if (files.includes('lastLogged')) return true
  return files.some(name => name.startsWith('snapshot.')) && !files.includes('currentEpoch')
}
