/** Notices that one of a member's networks has failed while another one works (multiAddress). */
import type { Alarm } from '../../lib/base/ports.ts'
import type { MemberAddresses } from './addresses.ts'
import { type DialerOptions, dial } from './dialer.ts'
import type { Transport } from './ports.ts'

export interface ProbeOptions extends DialerOptions {
  /** Opens connections without any handshake. */
  readonly probe: Transport<{ destroy(): void }>
}

/**
 * Whether a member has another address to switch to, so that it is worth checking the address in
 * use.
 */
export function hasSpareAddress(
  addresses: MemberAddresses,
  { multiAddress }: DialerOptions,
): boolean {
  return multiAddress.reachabilityCheckEnabled && addresses.length > 1
}

/** Whether a machine responds at one of its addresses. A refusal counts as a response. */
function answers(
  options: ProbeOptions,
  addresses: MemberAddresses,
  done: (is: boolean) => void,
): void {
  let left = addresses.length
  const onOutcome = (hasAnswered: boolean): void => {
    if (left === 0) return
    left = hasAnswered ? 0 : left - 1
    if (left === 0) done(hasAnswered)
  }
  for (const address of addresses) {
    dial(options, {
      candidates: [[address]],
      transport: options.probe,
      timeoutMs: options.multiAddress.reachabilityCheckTimeoutMs,
      onConnected: socket => {
        socket.destroy()
        onOutcome(true)
      },
      onFailed: ({ code }) => onOutcome(code === 'ECONNREFUSED'),
    })
  }
}

/**
 * Whether a member still responds at `host`, the remote address of a connection. The port is taken
 * from `addresses`, the member's listening addresses, because an incoming connection can come from
 * any port.
 */
export function stillAnswers(
  options: ProbeOptions,
  host: string,
  addresses: MemberAddresses,
  done: (isThere: boolean) => void,
): void {
  const { port = 0 } = addresses.find(address => address.host === host) ?? addresses[0] ?? {}
  answers(options, [{ host, port }], done)
}

interface WatchedSocket {
  readonly remoteAddress?: string | undefined
  readonly bytesRead: number
  readonly destroyed: boolean
}

/**
 * Watches a connection, and probes its remote address whenever nothing has arrived for `silentMs`.
 * Calls `onGone` if that address doesn't respond but another one in `addresses` does. This can
 * happen more than once. If none of the addresses responds, `onGone` isn't called, and the caller's
 * own timeouts apply.
 */
export function watchAddress(
  options: ProbeOptions & { readonly silentMs: number },
  socket: WatchedSocket,
  addresses: MemberAddresses,
  onGone: () => void,
): Alarm {
  let receivedBytes = socket.bytesRead
  let isChecking = false
  const isSilent = (): boolean => !socket.destroyed && socket.bytesRead === receivedBytes
  const finish = (isElsewhere: boolean): void => {
    isChecking = false
    if (isElsewhere && isSilent()) onGone()
  }
  return options.timers.every(options.silentMs, () => {
    if (!isSilent()) receivedBytes = socket.bytesRead
    else if (!isChecking) {
      isChecking = true
      stillAnswers(options, socket.remoteAddress ?? '', addresses, isThere => {
        if (isThere) finish(false)
        else answers(options, addresses, finish)
      })
    }
  })
}
