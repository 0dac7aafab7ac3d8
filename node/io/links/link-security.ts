/**
 * Opens and accepts connections between members, and hands each one over when it is ready for the
 * members' own protocol.
 */
import { connect, type Socket } from 'node:net'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import type { OnRefusal } from '../../../lib/wire/status/refusals.ts'
import { lookupMember } from '../net/member-lookup.ts'

/** An address to connect to. Without `ip`, Node.js tries the host's addresses in turn. */
export type LinkAddress = HostPort & { readonly ip?: string }

export interface LinkSecurity {
  /**
   * Opens a connection and calls `onReady` when it is ready for use. The socket emits 'error' if
   * it fails, before or after that.
   */
  readonly open: (address: LinkAddress, keepAlive: boolean, onReady: () => void) => Socket
  /**
   * Handles incoming connections: each goes to `onReady` when it is ready for use, or is closed.
   */
  readonly receiver: (
    onReady: (socket: Socket) => void,
    onRefusal?: OnRefusal,
  ) => (socket: Socket) => void
}

export const PLAINTEXT: LinkSecurity = {
  open: ({ host, ip = host, port }, keepAlive, onReady) =>
    connect({ host: ip, port, lookup: lookupMember, noDelay: true, keepAlive }, onReady),
  receiver: onReady => onReady,
}
