/**
 * Names and content of the files that a reconfiguration leaves beside zoo.cfg
 * (disk.md "Configuration files"). Storage writes them atomically.
 */
import { hexDigits } from '../../lib/wire/ids.ts'
import { parseProperties, printProperty } from './properties.ts'

/** The backup of zoo.cfg, which is made before it is rewritten for the first time. */
export function backupConfigPath(configPath: string): string {
  return `${configPath}.bak`
}

/** The file of a committed configuration. */
export function dynamicConfigPath(configPath: string, version: bigint): string {
  return `${configPath}.dynamic.${hexDigits(version)}`
}

/**
 * The file that holds a proposed configuration until it is committed. It includes a `version` line.
 */
export function nextConfigPath(configPath: string): string {
  return `${configPath}.dynamic.next`
}

/**
 * Returns the new text of zoo.cfg after the `server.N` lines have moved to a dynamic file. The
 * server, group, weight and peerType lines are removed. The keys for a client address are removed
 * too, if this member's `server.N` line contains that address. Comments are lost, but the order of
 * keys is kept. `text` must be the content of the file, not Config.configText, which lacks the
 * secrets.
 */
export function rewriteZooCfg(
  text: string,
  dynamicPath: string,
  hasClientAddressInLine: boolean,
  hasSecureAddressInLine: boolean = false,
): string {
  const lines: string[] = []
  for (const [key, value] of parseProperties(text).entries) {
    if (/^(server\.|group|weight)/.test(key)) continue
    if (key === 'peerType' || key === 'dynamicConfigFile' || key === 'version') continue
    if (hasClientAddressInLine && /^clientPort(Address)?$/.test(key)) continue
    if (hasSecureAddressInLine && /^secureClientPort(Address)?$/.test(key)) continue
    lines.push(printProperty(key, value))
  }
  lines.push(printProperty('dynamicConfigFile', dynamicPath))
  return `${lines.join('\n')}\n`
}
