/** Where a member with several addresses listens. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import type { AddressListener } from '../net/moving-port.ts'
import { MovingPorts } from './moving-ports.ts'

const NOTHING = (): void => {}
const QUIET = { debug: NOTHING, info: NOTHING, warn: NOTHING, error: NOTHING } as never

/** Records what is bound. An address that is down cannot be bound. */
class Machine {
  readonly bound: string[] = []
  readonly away = new Set<string>()

  readonly open = async ({ host, port }: HostPort): Promise<AddressListener> => {
    const name = `${host}:${port}`
    if (this.away.has(host)) throw new Error(`${name} is not available`)
    equal(this.bound.includes(name), false, `${name} is bound once`)
    this.bound.push(name)
    const stopAccepting = (): void => void this.bound.splice(this.bound.indexOf(name), 1)
    return { port, stopAccepting, drained: () => Promise.resolve() }
  }

  get options() {
    return { name: 'test', open: this.open, retryMs: 1, log: QUIET }
  }
}

const [A, B, C] = ['a', 'b', 'c'].map(host => ({ host, port: 1 })) as [HostPort, HostPort, HostPort]

async function until(machine: Machine, expected: readonly string[]): Promise<void> {
  const endMs = performance.now() + 5000
  while (machine.bound.toSorted().join() !== expected.join() && performance.now() < endMs) {
    await new Promise(resolve => setImmediate(resolve))
  }
  deepEqual(machine.bound.toSorted(), expected)
}

test('a member listens once at each address, and follows added and removed ones', async () => {
  const machine = new Machine()
  const ports = await MovingPorts.open(machine.options, [A, B, A])
  await until(machine, ['a:1', 'b:1'])
  ports.follow([B, C])
  await until(machine, ['b:1', 'c:1'])
  ports.follow([A, B, C])
  await until(machine, ['a:1', 'b:1', 'c:1'])
  ports.follow([C])
  await until(machine, ['c:1'])
  ports.stopAccepting()
  ports.follow([A])
  await until(machine, [])
})

test('one address is enough to start, and the others are bound once they exist', async () => {
  const machine = new Machine()
  machine.away.add('a').add('b')
  await rejects(MovingPorts.open(machine.options, [A, B]), /a:1 is not available/)
  machine.away.delete('b')
  const ports = await MovingPorts.open(machine.options, [A, B])
  deepEqual(machine.bound, ['b:1'])
  machine.away.clear()
  await until(machine, ['a:1', 'b:1'])
  ports.stopAccepting()
})

test('a move to an address that cannot be bound can be taken back or replaced', async () => {
  const machine = new Machine()
  machine.away.add('b')
  const failed: unknown[] = []
  const log = { ...(QUIET as Log), error: (...told: unknown[]) => failed.push(told) }
  const open = (at: HostPort): Promise<AddressListener> => {
    // A wildcard is refused as long as one of its addresses is bound to the same port.
    if (at.host === '*' && machine.bound.length > 0) return Promise.reject(new Error('in use'))
    return machine.open(at)
  }
  const ports = await MovingPorts.open({ ...machine.options, open, log }, [A])
  const elsewhere = { host: 'b', port: 2 }
  ports.follow([elsewhere])
  ports.follow([A])
  await new Promise(resolve => setImmediate(resolve))
  deepEqual([machine.bound, failed], [['a:1'], []])
  ports.follow([elsewhere])
  ports.follow([{ host: '*', port: 1 }])
  await until(machine, ['*:1'])
  ports.stopAccepting()
})
