/** Remembers where the ports for other members are bound, to explain why connections fail. */
import {
  ANY_HOST,
  findMember,
  type HostPort,
  isAnyHost,
  isLoopback,
  type Membership,
  printHostPort,
} from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { AddressTroubleKind, Failure } from '../../../lib/wire/status/failure-kinds.ts'
import { systemClock } from '../clock.ts'
import { resolveHost } from '../net/member-lookup.ts'

/** A port that is taken for a moment, as while a role changes, is no problem. */
const LASTING_MS = 3000
/** A port that is still wanted is tried again well within this time. */
const RETRIED_MS = 3000

type Binding =
  | { readonly ip: string | undefined }
  | { readonly error: string; readonly firstMs: number; readonly lastMs: number }

/** The latest attempt at each address, as the `server.N` line spells it. */
const BINDINGS = new Map<string, Binding>()
/** Whether the name of another member leads to another machine, according to its last lookup. */
const IS_REMOTE = new Map<string, boolean>()

export function noteBound(address: HostPort, ip: string | undefined): void {
  BINDINGS.set(printHostPort(address), { ip })
}

export function noteBindFailure(address: HostPort, error: unknown): void {
  const lastMs = systemClock.monotonicMs()
  const former = BINDINGS.get(printHostPort(address))
  const isRetry = former !== undefined && 'error' in former && lastMs - former.lastMs < RETRIED_MS
  const { message } = error as Error
  BINDINGS.set(printHostPort(address), {
    error: message,
    firstMs: isRetry ? former.firstMs : lastMs,
    lastMs,
  })
}

export function addressProblemOf(
  me: PeerId,
  membership: Membership,
  isOnAllIps: boolean,
): Failure<AddressTroubleKind> | undefined {
  const own = (findMember(membership, me)?.addresses ?? []).flatMap(address =>
    (['election', 'quorum'] as const).flatMap(name => {
      const place = { host: isOnAllIps ? ANY_HOST : address.host, port: address[`${name}Port`] }
      const binding = BINDINGS.get(printHostPort(place))
      return binding === undefined ? [] : [{ name, place, binding }]
    }),
  )
  for (const { name, place, binding } of own) {
    if ('error' in binding) {
      const isLasting = binding.lastMs - binding.firstMs >= LASTING_MS
      if (!isLasting || systemClock.monotonicMs() - binding.lastMs >= RETRIED_MS) continue
      const text = `it cannot listen on its ${name} port ${printHostPort(place)} (${binding.error})`
      return { kind: 'ownPort', text }
    }
    const { ip } = binding
    if (ip === undefined || !isLoopback(ip) || !hasRemoteMember(me, membership)) continue
    const text = isLoopback(place.host)
      ? `its own line server.${me} has the address ${place.host}, so it listens only on loopback`
      : `its own name ${place.host} resolves to ${ip} on its machine, so it listens only on loopback`
    return { kind: 'loopback', text }
  }
  return undefined
}

/** Loopback addresses are fine if all members share one machine. */
function hasRemoteMember(me: PeerId, { members }: Membership): boolean {
  const hosts = members
    .flatMap(({ id, addresses }) => (id === me ? [] : addresses.map(({ host }) => host)))
    .filter(host => !isAnyHost(host))
  for (const host of hosts.filter(each => !IS_REMOTE.has(each))) {
    IS_REMOTE.set(host, false)
    resolveHost(host, found => {
      if ('message' in found) IS_REMOTE.delete(host)
      else IS_REMOTE.set(host, !found.some(ip => isLoopback(ip)))
    })
  }
  return hosts.some(host => IS_REMOTE.get(host) === true)
}
