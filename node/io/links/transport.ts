/** Real sockets and DNS for the dialer (`node/links/dialer.ts`). */
import type { Socket } from 'node:net'
import type { QuorumConfig } from '../../config/config.ts'
import type { Transport } from '../../links/ports.ts'
import type { ProbeOptions } from '../../links/reachability.ts'
import { systemTimers } from '../clock.ts'
import { resolveHost } from '../net/member-lookup.ts'
import { type LinkSecurity, PLAINTEXT } from './link-security.ts'

/** How to reach other members. */
export interface AddressOptions {
  readonly security: LinkSecurity
  readonly connectTimeoutMs: number
  readonly multiAddress: QuorumConfig['multiAddress']
}

export function socketTransport(security: LinkSecurity, keepAlive = false): Transport<Socket> {
  return (target, events) => {
    let isWanted = true
    const onError = (error: Error): void => {
      if (!isWanted) return
      isWanted = false
      events.onFailed(error)
    }
    const socket = security.open(target, keepAlive, () => {
      if (!isWanted) return
      socket.off('error', onError)
      events.onReady(socket)
    })
    // Prepend this listener, so that `onAccepted` is called before `onReady`. On a plaintext
    // socket, another listener calls `onReady` on the same `connect` event.
    socket.prependOnceListener('connect', () => events.onAccepted()).on('error', onError)
    return () => {
      isWanted = false
      socket.destroy()
    }
  }
}

export const SYSTEM_DIALER: Pick<ProbeOptions, 'resolve' | 'timers' | 'probe'> = {
  resolve: resolveHost,
  timers: systemTimers,
  probe: socketTransport(PLAINTEXT),
}
