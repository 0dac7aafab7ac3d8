/** Processes and machines that end, hang or jump in time. */
import type { Fault } from './fault.ts'

const crash: Fault = {
  name: 'crash',
  everyMs: 1500,
  strike: ({ machines }, random) => random.pick(machines).end(false),
}

const powerLoss: Fault = {
  name: 'power loss',
  everyMs: 2000,
  strike: ({ machines, net }, random) => {
    const machine = random.pick(machines)
    // If the machine is back quickly, the others see its connections reset instead.
    if (random.chance(50)) net.forgetConnections(machine.id)
    machine.end(true)
  },
}

/** One power supply for several machines. */
const blackout: Fault = {
  name: 'blackout',
  everyMs: 5000,
  strike: ({ machines }, random) => {
    for (const machine of machines) if (random.chance(70)) machine.end(true)
  },
}

const orderlyStop: Fault = {
  name: 'orderly stop',
  everyMs: 3000,
  strike: ({ machines }, random) => random.pick(machines).stop(),
}

const pause: Fault = {
  name: 'pause',
  everyMs: 2500,
  strike: ({ machines, world }, random) => {
    const { process } = random.pick(machines)
    process?.pause()
    world.after(random.pick([50, 500, 3000]), () => process?.resume())
  },
}

/** Only the wall clock jumps. The monotonic clock never does. */
const clockJump: Fault = {
  name: 'clock jump',
  everyMs: 2000,
  strike: ({ machines }, random) => {
    random.pick(machines).wallOffMs = random.pick([-3_600_000, -1000, 0, 1000, 3_600_000])
  },
}

export const PROCESS_FAULTS: readonly Fault[] = [
  crash,
  powerLoss,
  blackout,
  orderlyStop,
  pause,
  clockJump,
]
