/**
 * Every member is a machine of its own, with a cable to one or more networks. When a cable is
 * pulled, neither end gets a signal: packets are lost, and the kernel retransmits them.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import type { Place, Route } from '../ensemble/ensemble.ts'
import { Namespace } from '../harness/namespace.ts'
import { within } from '../harness/wait.ts'
import { needProgram } from '../peers/command.ts'

export class Cables implements Route {
  readonly isSameForAll = true
  readonly #networks: readonly number[]
  readonly #machines = new Map<number, Namespace>()
  readonly #delayMsOf: (id: number) => number
  readonly #longCables: { readonly id: number; readonly line: ChildProcess }[] = []
  #switches: Namespace | undefined

  /** `delayMsOf`: how long a packet takes from a machine to the switch, or the other way. */
  constructor(networks: number, delayMsOf: (id: number) => number = () => 0) {
    this.#delayMsOf = delayMsOf
    this.#networks = Array.from({ length: networks }, (_, i) => i + 1)
  }

  async prepare(places: readonly Place[]): Promise<void> {
    const switches = await Namespace.make()
    this.#switches = switches
    for (const network of this.#networks) {
      await switches.ip(`link add net${network} type bridge`, `link set net${network} up`)
    }
    for (const { id, ports } of places) {
      const member = await this.attach(id, places)
      await member.open(ports.client)
      await member.open(ports.admin)
    }
  }

  /** Adds a machine with a cable to each network. */
  async attach(id: number, places: readonly Place[]): Promise<Namespace> {
    assert.ok(this.#switches !== undefined, 'the networks are prepared')
    const machine = await Namespace.make()
    this.#machines.set(id, machine)
    await machine.ip('link set lo up')
    for (const network of this.#networks) {
      const name = `net${network}`
      if (this.#delayMsOf(id) > 0) await this.#layLongCable(this.#switches, id, network)
      await machine.connect(this.#switches, cable(id, network), this.#bridge(id, network), name)
      // Static neighbour entries never expire. So the kernel does not notice a pulled cable, as
      // behind a router.
      const neighbours = places.map(
        ({ id: other }) => `neigh add ${hostOf(other, network)} lladdr ${mac(other)} dev ${name}`,
      )
      await machine.ip(
        `link set ${name} address ${mac(id)} up`,
        `addr add ${hostOf(id, network)}/24 dev ${name}`,
        ...neighbours,
      )
    }
    return machine
  }

  /** A distant machine has a switch of its own, which `long-cable.py` connects to the network. */
  async #layLongCable(switches: Namespace, id: number, network: number): Promise<void> {
    await needProgram('python3', ['python3'])
    const bridge = this.#bridge(id, network)
    const [near, far] = [`${bridge}-a`, `${bridge}-b`]
    const script = join(import.meta.dirname, 'long-cable.py')
    const [program, ...args] = [...switches.prefix, 'python3', script, near, far]
    const line = spawn(program, [...args, String(this.#delayMsOf(id))], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#longCables.push({ id, line })
    await within(once(line.stdout, 'data'), 'a long cable')
    await switches.ip(
      `link add ${bridge} type bridge`,
      `link set ${bridge} up`,
      `link set ${near} master ${bridge} up`,
      `link set ${far} master net${network} up`,
    )
  }

  #bridge(id: number, network: number): string {
    return this.#delayMsOf(id) > 0 ? `site${id}-${network}` : `net${network}`
  }

  machine(id: number): Namespace {
    const machine = this.#machines.get(id)
    assert.ok(machine !== undefined, `machine ${id} exists`)
    return machine
  }

  addressesOf(_from: number, { id, ports }: Place): readonly QuorumAddress[] {
    const { quorum: quorumPort, election: electionPort } = ports
    return this.#networks.map(network => ({ host: hostOf(id, network), quorumPort, electionPort }))
  }

  prefixOf(id: number): readonly string[] {
    return this.#machines.get(id)?.prefix ?? []
  }

  /** Changes the delay of a machine that had one from the start. */
  setDelay(id: number, delayMs: number): void {
    for (const each of this.#longCables) if (each.id === id) each.line.stdin?.write(`${delayMs}\n`)
  }

  /** Pulls a member's cable out of one network. */
  async pull(id: number, network: number = 1): Promise<void> {
    await this.#switches?.ip(`link set ${cable(id, network)} nomaster`)
  }

  async plug(id: number, network: number = 1): Promise<void> {
    await this.#switches?.ip(`link set ${cable(id, network)} master ${this.#bridge(id, network)}`)
  }

  stop(): void {
    for (const { line } of this.#longCables) line.kill()
    for (const machine of this.#machines.values()) machine.stop()
    this.#switches?.stop()
  }
}

function cable(id: number, network: number): string {
  return `m${id}-net${network}`
}

function mac(id: number): string {
  return `02:00:00:00:00:${id.toString(16).padStart(2, '0')}`
}

/** Address of a member in a network. */
export function hostOf(id: number, network: number): string {
  return `10.0.${network}.${id}`
}
