/** The production client in a simulation, with the faults that strike it alone. */
import { ZkClient } from '../../../client/client.ts'
import { type LinkEvents, SessionDriver, type Transport } from '../../../client/driver.ts'
import { Socket } from '../clients/socket.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Fault } from '../faults/fault.ts'
import type { Machine } from '../machine/machine.ts'

export class Program implements Transport {
  readonly zk: ZkClient
  /** The member that was dialed last. */
  machine: Machine | undefined = undefined
  socket: Socket | undefined = undefined
  /** Until this time no member can be reached with a new connection. */
  isolatedUntilMs = 0
  readonly #ensemble: Ensemble

  constructor(ensemble: Ensemble, timeoutMs: number) {
    this.#ensemble = ensemble
    const { world } = ensemble
    const driver = new SessionDriver(
      {
        timeoutMs,
        readOnly: false,
        renew: true,
        requestMaxBytes: 0xfffff,
        sasl: undefined,
        auth: [],
      },
      {
        clock: world,
        timers: { after: (ms, run) => world.after(ms, run), soon: run => void world.after(0, run) },
        random: world.random,
        hash: { digest: () => new Uint8Array(16) },
        transport: this,
      },
    )
    this.zk = new ZkClient(driver)
    driver.start()
  }

  get server(): string | undefined {
    return this.machine === undefined ? undefined : `host${this.machine.id}:2181`
  }

  dial(link: LinkEvents): void {
    const { world, machines } = this.#ensemble
    if (world.nowMs < this.isolatedUntilMs) {
      world.after(1, () => link.lost('no route'))
      return
    }
    this.machine = world.random.pick(machines)
    this.socket = new Socket(world, this.machine, {
      onBytes: bytes => link.received(bytes),
      onClosed: () => link.lost('the connection broke'),
    })
    world.after(0, () => link.opened())
  }

  hangUp(): void {
    this.socket?.close()
    this.socket = undefined
  }

  send(bytes: Uint8Array): void {
    this.socket?.write(bytes)
  }

  /** Resolves after this much simulated time. */
  pause(ms: number): Promise<void> {
    return new Promise(resolve => void this.#ensemble.world.after(ms, resolve))
  }
}

/** `targets` are the programs that have most to lose at the moment. */
export function programFaults(targets: () => readonly Program[]): readonly Fault[] {
  const fault = (name: string, harm: (program: Program, ensemble: Ensemble) => void): Fault => ({
    name,
    everyMs: 4000,
    strike: (ensemble, random) => harm(random.pick(targets()), ensemble),
  })
  const isolate = (program: Program, { world }: Ensemble): void => {
    program.isolatedUntilMs = world.nowMs + 2 * program.zk.sessionTimeoutMs
  }
  return [
    fault('reset of a program', ({ socket }) => socket?.break()),
    fault('silent program', ({ socket }) => socket?.silence()),
    fault('the only member of a program crashes', (program, ensemble) => {
      isolate(program, ensemble)
      program.machine?.end(false)
    }),
    fault('the only member of a program loses the others', (program, ensemble) => {
      const { machines, net, world } = ensemble
      const own = program.machine?.id ?? 1
      isolate(program, ensemble)
      for (const { id } of machines) {
        net.cut(own, id)
        net.cut(id, own)
      }
      world.after(2 * program.zk.sessionTimeoutMs, () => net.heal())
    }),
  ]
}
