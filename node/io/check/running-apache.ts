/** Finds a running Apache ZooKeeper, and the settings that it has only on its command line. */
import { existsSync, readdirSync, realpathSync } from 'node:fs'
import { isAbsolute } from 'node:path'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { Config } from '../../config/config.ts'
import { findKey } from '../../config/keys.ts'
import { mergeConfigSources } from '../../config/merge-sources.ts'
import { ConfigFindings } from '../../config/problems.ts'
import { parseProperties } from '../../config/properties.ts'
import { checkUnusedKeys } from '../../config/settings.ts'
import { PROPERTY_PREFIX } from '../../config/unread-keys.ts'

const MAIN_CLASS = /^org\.apache\.zookeeper\.server\.(quorum\.QuorumPeer|ZooKeeperServer)Main$/

interface Apache {
  readonly pid: number
  /** Whether the server was started with the zoo.cfg that is being checked. */
  readonly hasSameConfig: boolean
  /** Its system properties. */
  readonly flags: ReadonlyMap<string, string>
}

/**
 * Warns about -D flags that the running Apache server has, but that this member wouldn't have.
 * Secrets are neither shown nor compared.
 */
export function compareWithApache(config: Config, findings: ConfigFindings): void {
  const flags = runningApaches(config).find(({ hasSameConfig }) => hasSameConfig)?.flags
  if (flags === undefined) return
  const { given, properties } = mergeConfigSources(new Map(), flags, new ConfigFindings())
  const unused = new ConfigFindings()
  checkUnusedKeys(given, unused)
  for (const text of unused.problems) findings.warn(`The running Apache server has ${text}`)
  const inZooCfg = parseProperties(config.configText).entries
  for (const name of given.keys()) {
    const key = findKey(name)
    const flag = key?.source === 'jvm' ? name : PROPERTY_PREFIX + name
    const isOverridden = flag !== name && inZooCfg.has(name)
    const value = properties.get(flag)
    if (key?.use !== 'honoured' || isOverridden || value === config.properties.get(flag)) continue
    const own = config.properties.get(flag)
    const advice = own === undefined ? 'Add it to SERVER_JVMFLAGS' : `This member would use ${own}`
    findings.warn(`The running Apache server has -D${flag}=${value}. ${advice}.`)
  }
}

/** The Apache servers that are visible on this machine. */
export function runningApaches({ configPath }: Config): readonly Apache[] {
  const pids = existsSync('/proc') ? readdirSync('/proc').filter(name => /^\d+$/.test(name)) : []
  return pids.flatMap(pid => {
    const words = readSystemFile(`/proc/${pid}/cmdline`).split('\0')
    const main = words.findIndex(word => MAIN_CLASS.test(word))
    if (main === -1) return []
    const named = words[main + 1] ?? ''
    const path = isAbsolute(named) ? named : `/proc/${pid}/cwd/${named}`
    const hasSameConfig =
      configPath !== undefined &&
      existsSync(path) &&
      realpathSync.native(path) === realpathSync.native(configPath)
    const flags = new Map(
      words.slice(0, main).flatMap(word => {
        const [, name, value = ''] = /^-D([^=]+)(?:=(.*))?$/s.exec(word) ?? []
        return name === undefined ? [] : [[name, value] as const]
      }),
    )
    return [{ pid: Number(pid), hasSameConfig, flags }]
  })
}
