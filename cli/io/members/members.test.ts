import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { memberAddressesOf } from './members.ts'

function portsOf(suffixes: readonly string[], given: number, isSecure: boolean): number[] {
  const lines = suffixes.map((suffix, i) => `server.${i + 1}=zk${i + 1}:2888:3888;${suffix}`)
  const membership = parseMembership(lines.join('\n'), true)
  return memberAddressesOf(membership, given, isSecure).map(({ place }) => place.port)
}

test('without TLS, the members are asked on the ports of the server lines', () => {
  deepEqual(portsOf(['2181', '2182'], 30_181, false), [2181, 2182])
})

test('with TLS, the members are asked on secureClientPort, which no server line has', () => {
  deepEqual(portsOf(['2181', '2181'], 2281, true), [2281, 2281])
})

test('a port of a server line that accepts TLS shows that the other lines do too', () => {
  deepEqual(portsOf(['2181', '2182'], 2182, true), [2181, 2182])
})
