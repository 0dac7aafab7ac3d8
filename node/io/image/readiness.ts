/** Tells the tools around a container that the member's ports are open. */
import { readlinkSync } from 'node:fs'
import { isAnyHost } from '../../../lib/wire/config-string.ts'
import { imitatedImage } from '../../config/image/layout.ts'
import { configuredValue } from '../../config/image/protections.ts'
import { writeWholeFile } from '../disk/whole-file.ts'
import type { Listeners, OpenMember } from '../listening.ts'
import { environmentAsMap } from '../process/member-config.ts'

export function signalReadiness(member: OpenMember, listeners: Listeners): void {
  const environment = environmentAsMap(process.env)
  const folder = environment.get('ZK_HEALTH_DIR')
  if (folder) announceHealthPort(folder, member, listeners)
  if (imitatedImage(environment) !== undefined) logApacheLines(member, listeners)
}

/** Writes the file that tools/docker-healthcheck.sh reads. */
function announceHealthPort(
  folder: string,
  { config, log }: OpenMember,
  listeners: Listeners,
): void {
  const { admin, client } = config
  // Prefer the AdminServer for the health check, because its requests don't appear in the client
  // statistics.
  const hasHttp = listeners.adminPort !== undefined && !admin.forceHttps
  const address = hasHttp ? { ...admin.address, port: listeners.adminPort } : client.plain
  if (address === undefined) return
  const host = isAnyHost(address.host) ? '127.0.0.1' : address.host
  try {
    // Put the id of the mount namespace into the file name. Several containers can share /dev/shm,
    // but each has its own mount namespace.
    const file = `${folder}/zkcluster-${readlinkSync('/proc/self/ns/mnt')}`
    writeWholeFile(file, `${hasHttp ? 'http' : 'srvr'} ${host} ${address.port}\n`)
  } catch (error) {
    log.debug('the health check has to start Node.js', { error: String(error) })
  }
}

/**
 * Testcontainers and start scripts wait for these lines of Apache's log. Like Apache, a member of
 * an ensemble logs them before it has a quorum. A test may start the next member only after it has
 * seen these lines, so waiting for a quorum would block it forever.
 */
function logApacheLines({ config, log }: OpenMember, { adminPort }: Listeners): void {
  const { admin, client, quorum } = config
  for (const [key, address] of [
    ['clientPort', client.plain],
    ['secureClientPort', client.secure],
  ] as const) {
    if (address === undefined) continue
    // Imitate how Java prints an address, as `name/address`. If the configuration gives only a
    // port, the name is the wildcard address too.
    const name = isAnyHost(address.host) && configuredValue(config, key) ? address.host : ''
    log.info(`binding to port ${name}/${address.host}:${address.port}`)
  }
  if (adminPort !== undefined) {
    log.info(
      `Started AdminServer on address ${admin.address.host}, port ${adminPort} and command URL ${admin.commandUrl}`,
    )
  }
  if (quorum === undefined) {
    log.info(
      `PrepRequestProcessor (sid:0) started, reconfigEnabled=${config.features.reconfigEnabled}`,
    )
  }
}
