/** What can be wrong with a member for good. `Ensemble.heal` ends none of these faults. */
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import type { NetRule, Port } from '../net/rules.ts'
import type { SeededRandom } from '../world.ts'

export interface LastingFault {
  readonly name: string
  /** A leader with this fault sends nothing more, so the shorter bound applies. */
  readonly silences?: boolean
  strike(victim: Machine, ensemble: Ensemble, random: SeededRandom): void
}

function addRule({ net, world }: Ensemble, rule: NetRule): () => void {
  world.trace(`lasting rule: ${JSON.stringify(rule)}`)
  return net.add({ ...rule, isLasting: true })
}

/** All other members, or some of them. */
function peersOf(
  victim: Machine,
  { machines }: Ensemble,
  random: SeededRandom,
): readonly Machine[] {
  const others = machines.filter(each => each !== victim)
  return random.chance(60) ? others : random.subset(others)
}

/** Alternates between a fault and its end, with these average durations. */
function flap({ world }: Ensemble, badMs: number, goodMs: number, begin: () => () => void): void {
  const around = (ms: number): number => ms / 2 + world.random.int(ms)
  const next = (): void => {
    const end = begin()
    world.after(around(badMs), () => {
      end()
      world.after(around(goodMs), next)
    })
  }
  next()
}

function isolate(ensemble: Ensemble, { id }: Machine): () => void {
  const ends = [{ from: id }, { to: id }].map(way => addRule(ensemble, { ...way, effect: 'drop' }))
  return () => {
    for (const end of ends) end()
  }
}

function freeze(victim: Machine): () => void {
  return victim.process?.freeze() ?? (() => undefined)
}

function closedPort(port: Port): LastingFault {
  return {
    name: `closed ${port} port`,
    strike: (victim, ensemble, random) => {
      const effect = random.pick(['drop', 'drop', 'reject', 'acceptAndClose'] as const)
      const directions = random.pick([['in'], ['in'], ['out'], ['in', 'out']])
      for (const { id } of peersOf(victim, ensemble, random)) {
        if (directions.includes('in')) addRule(ensemble, { from: id, to: victim.id, port, effect })
        if (directions.includes('out')) addRule(ensemble, { from: victim.id, to: id, port, effect })
      }
    },
  }
}

export const LASTING_FAULTS: readonly LastingFault[] = [
  { name: 'frozen', silences: true, strike: victim => void freeze(victim) },
  {
    name: 'vanished',
    silences: true,
    strike: (victim, ensemble) => void isolate(ensemble, victim),
  },
  closedPort('quorum'),
  closedPort('election'),
  {
    name: 'one-way links',
    strike: (victim, ensemble, random) => {
      const effect = random.pick(['drop', 'cut'] as const)
      const isDeaf = random.chance(50)
      for (const { id } of peersOf(victim, ensemble, random)) {
        const way = isDeaf ? { from: id, to: victim.id } : { from: victim.id, to: id }
        addRule(ensemble, { ...way, effect })
      }
    },
  },
  {
    name: 'cut off from some members',
    strike: (victim, ensemble, random) => {
      for (const { id } of random.subset(ensemble.machines.filter(each => each !== victim))) {
        addRule(ensemble, { from: id, to: victim.id, effect: 'drop' })
        addRule(ensemble, { from: victim.id, to: id, effect: 'drop' })
      }
    },
  },
  {
    name: 'hung disk',
    strike: ({ device }, _, random) => {
      device.hangs = random.pick(['log', 'everything', 'everything'] as const)
    },
  },
  {
    name: 'starved',
    strike: (victim, ensemble, random) => {
      flap(ensemble, random.pick([300, 1500, 5000]), random.pick([4, 100]), () => freeze(victim))
    },
  },
  {
    name: 'crash loop',
    strike: (victim, ensemble, random) => {
      flap(ensemble, 2, random.pick([700, 1500, 4000]), () => {
        victim.end(false)
        return () => undefined
      })
    },
  },
  {
    name: 'flapping network',
    strike: (victim, ensemble, random) => {
      const [badMs, goodMs] = [random.pick([500, 3000, 6000]), random.pick([200, 1000, 3000])]
      flap(ensemble, badMs, goodMs, () => isolate(ensemble, victim))
    },
  },
]
