/** Sets up Kerberos for a member. This file is loaded only if a JAAS section asks for it. */
import { accessSync, constants } from 'node:fs'
import type { Log } from '../../../lib/base/ports.ts'
import { openAcceptor } from '../../../lib/kerberos/io/gss.ts'
import type { GssAcceptor, KerberosService } from '../../../lib/kerberos/ports.ts'
import type { Config } from '../../config/config.ts'
import { type LinkKerberos, MemberTickets } from './member-tickets.ts'

export interface MemberKerberos {
  /** Accepts the clients' tickets. Undefined if clients don't use Kerberos. */
  readonly clients: GssAcceptor | undefined
  /** Undefined if the members don't use Kerberos with each other. */
  readonly links: LinkKerberos | undefined
}

/** A folder in memory, which Linux and its containers provide. */
const MEMORY = '/dev/shm'

/**
 * Loads the library and the keys, without contacting the KDC. Throws if the library or krb5.conf is
 * missing, or a keytab lacks its principal.
 */
export function loadKerberos({ auth, quorum }: Config, log: Log): MemberKerberos {
  const { configPath } = auth.kerberos
  if (configPath !== undefined) {
    // Check that the file is readable, because the Kerberos library would silently skip an
    // unreadable file.
    accessSync(configPath, constants.R_OK)
    process.env['KRB5_CONFIG'] = configPath
  }
  // Keep Kerberos's replay cache in memory if possible. Each login writes to that cache, and its
  // default folder, /var/tmp, may be read-only or slow.
  if (isWritable(MEMORY)) process.env['KRB5RCACHEDIR'] ??= MEMORY
  const open = (service: KerberosService | undefined): GssAcceptor | undefined => {
    return service && openAcceptor(service)
  }
  const clients = open(auth.sasl.service)
  const { service, kerberosLogin: login } = quorum?.sasl ?? {}
  if (quorum === undefined || (service ?? login) === undefined) return { clients, links: undefined }
  // Open the keytab only to check it. With a wrong keytab, the member would run, but could never
  // join the ensemble.
  if (login?.keytab !== undefined) open({ ...login, keytab: login.keytab })
  return { clients, links: new MemberTickets(quorum, open(service), log) }
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK)
    return true
  } catch {
    return false
  }
}
