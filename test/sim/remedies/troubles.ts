/** Faults that leave a member working, but badly. Unlike a crash, they tempt the remedies. */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { Ensemble } from '../ensemble.ts'
import type { SeededRandom } from '../event-scheduler.ts'
import { addRules, flap, freeze, type Repair, troubleDisk } from '../liveness/lasting-faults.ts'
import type { Machine } from '../machine/machine.ts'
import type { Impairment } from '../net/rules.ts'

export interface Trouble {
  readonly name: string
  readonly isOfDisk?: boolean
  readonly impairment?: Impairment
  strike(victim: Machine, ensemble: Ensemble, durationMs: number): Repair
}

function describe({ delayMs, lossPercent }: Impairment): string {
  const delay = delayMs === undefined ? [] : [`adds ${2 * delayMs} ms`]
  const loss = lossPercent === undefined ? [] : [`loses ${lossPercent}%`]
  return [...delay, ...loss].join(' and ')
}

/** The fault is at the machine, so it also affects the machine's clients. */
export function badInterface(effect: Impairment): Trouble {
  return {
    name: `network interface ${describe(effect)}`,
    impairment: effect,
    strike: ({ id }, ensemble) =>
      addRules(ensemble, [
        { from: id, effect },
        { to: id, effect },
      ]),
  }
}

/** The line out of the victim's site is congested. Clients at that site still reach it quickly. */
export function congestedLine(effect: Impairment): Trouble {
  return {
    name: `line ${describe(effect)}`,
    impairment: effect,
    strike: (victim, ensemble) => {
      const { hosts } = ensemble.net.environment
      const isInside = (id: PeerId): boolean => hosts.get(id)?.site === hosts.get(victim.id)?.site
      const ids = [...hosts.keys()]
      const rules = ids.flatMap(from =>
        ids.filter(to => isInside(from) !== isInside(to)).map(to => ({ from, to, effect })),
      )
      return addRules(ensemble, rules)
    },
  }
}

function pausing(pauseMs: number, runMs: number): Trouble {
  return {
    name: `pauses for ${pauseMs} ms and runs for ${runMs} ms`,
    strike: (victim, ensemble) => flap(ensemble, pauseMs, runMs, () => freeze(victim)),
  }
}

/** Unlike `pausing`, this has no occasional longer pause, after which a leader is deposed. */
export function pausingSteadily(pauseMs: number, runMs: number): Trouble {
  return {
    name: `pauses for exactly ${pauseMs} ms and runs for ${runMs} ms`,
    strike: (victim, { world }) => {
      let isOver = false
      const next = (): void => {
        if (isOver) return
        world.after(pauseMs, freeze(victim))
        world.after(pauseMs + runMs, next)
      }
      next()
      return () => {
        isOver = true
      }
    },
  }
}

const NEARLY_FULL_DISK: Trouble = {
  name: 'nearly full disk',
  strike: victim => troubleDisk(victim, { isNearlyFull: true }),
}

const SLOW_DISK: Trouble = {
  name: 'slow disk',
  strike: victim => troubleDisk(victim, { logMs: 300 }),
}

/** One write takes as long as the whole episode. */
export const HANGING_DISK: Trouble = {
  name: 'hanging disk',
  isOfDisk: true,
  strike: (victim, { world }, durationMs) => {
    const repair = troubleDisk(victim, { logMs: durationMs })
    world.after(2000, repair)
    return () => undefined
  },
}

const CRASH: Trouble = {
  name: 'crash',
  strike: victim => {
    victim.keepOff(false)
    return () => victim.start()
  },
}

const IMPAIRMENTS: readonly Impairment[] = [
  { lossPercent: 10 },
  { lossPercent: 30 },
  { delayMs: 50 },
  { delayMs: 150 },
  { delayMs: 750 },
]

export function drawTrouble(random: SeededRandom): Trouble {
  const kind = random.int(4)
  if (kind === 0) return badInterface(random.pick(IMPAIRMENTS))
  if (kind === 1) return congestedLine(random.pick(IMPAIRMENTS))
  const pauses = random.pick([pausing, pausingSteadily])
  if (kind === 2) return pauses(random.pick([400, 1000, 1700]), random.pick([20, 200, 1000]))
  return random.pick([NEARLY_FULL_DISK, NEARLY_FULL_DISK, SLOW_DISK, HANGING_DISK, CRASH])
}
