/** Checks on every single member, because a Service would hide the one that behaves differently. */
import assert from 'node:assert/strict'
import { ZkError } from '../../../client/errors.ts'
import { type ConnectOptions, connect } from '../../../client/io/connect.ts'
import type { ZkClient } from '../../../client/io/index.ts'
import { until } from '../../interop/harness/wait.ts'
import { kubectl, pods } from '../harness/kube.ts'

export const MEMBERS = 'zkcluster.dev/cluster=zk,zkcluster.dev/role in (voter,observer)'
export const SERVICE = 'zk.default.svc.cluster.local'

/** A mounted Secret reaches a pod within this time. */
const DELIVERY_MS = 90_000

export interface Member {
  readonly name: string
  readonly address: string
}

export async function allMembers(): Promise<readonly Member[]> {
  const found = await pods(MEMBERS)
  assert.ok(found.length >= 5, 'there are three voters and two observers')
  return found.map(({ metadata, status }) => ({ name: metadata.name, address: status.podIP ?? '' }))
}

/** Runs `check` for all members at once. The error names each member on which it failed. */
export async function onEachMember(check: (member: Member) => Promise<unknown>): Promise<void> {
  const failures = await Promise.all(
    (await allMembers()).map(member =>
      check(member).then(
        () => [],
        (error: unknown) => [`${member.name}: ${String(error)}`],
      ),
    ),
  )
  assert.deepEqual(failures.flat(), [])
}

export function untilEachMember(
  what: string,
  isSo: (member: Member) => Promise<boolean>,
): Promise<void> {
  return onEachMember(member => until(what, () => isSo(member), DELIVERY_MS, 1000))
}

export function connectTo({ address }: Member, options: ConnectOptions): Promise<ZkClient> {
  return connect(`${address}:${options.tls === undefined ? 2181 : 2281}`, options)
}

/** False only if the member refuses the credentials. Any other failure rejects. */
export async function accepts(member: Member, options: ConnectOptions): Promise<boolean> {
  try {
    await using zk = await connectTo(member, options)
    await zk.whoAmI()
    return true
  } catch (error) {
    const refusals = ['authFailed', 'sessionClosedRequireSaslAuth']
    if (error instanceof ZkError && refusals.includes(error.code)) return false
    throw error
  }
}

/** Changes when a pod is replaced or its container restarts. */
export function containerIds(): Promise<string> {
  const path = 'jsonpath={.items[*].status.containerStatuses[*].containerID}'
  return kubectl('get', 'pods', '-l', MEMBERS, '-o', path)
}
