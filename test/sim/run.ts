/** One seed: it decides the size of the ensemble, its settings, its load and its faults. */

import { invariant } from '../../lib/base/invariant.ts'
import { COMMIT_PIECE_MS } from '../../node/pipeline/writes/commit-backlog.ts'
import { administer } from './administrator/administer.ts'
import { PROCEDURES } from './administrator/procedures.ts'
import { CHURN_SETTINGS, startChurn } from './clients/churn.ts'
import { TIMEOUT_MS } from './clients/client.ts'
import { Crowd, smallMemory } from './clients/crowd.ts'
import { Ensemble, type Soon } from './ensemble.ts'
import { SeededRandom } from './event-scheduler.ts'
import { strikeFor } from './faults/strike.ts'
import { FAULTS } from './faults/table.ts'
import { WRONG_DISKS } from './faults/wrong-disks.ts'
import { drawSmallLimits, withLimits } from './limits/small-limits.ts'
import type { Volume } from './machine/volume.ts'
import type { Plan } from './plan.ts'
import type { Scene } from './scenes/scene-definition.ts'
import { THEMES, type Theme } from './themes.ts'
import { Violation } from './violation.ts'

const ROUNDS = 2
const ROUND_MS = 6000
/** One seed in this many has small limits. It has no divisor in common with the themes' period. */
const SMALL_LIMITS_EVERY = 5
/** Like a real snapshot, a simulated one then lasts for many writes. */
const SLOW_CHUNK_MS = 8

/** `themeName` chooses a theme. Otherwise the even seeds take the themes in turn. */
export function planOf(seed: number, isTracing: boolean, themeName: string = ''): Plan {
  const plan = usualPlanOf(seed, isTracing, themeName)
  return seed % SMALL_LIMITS_EVERY === 2 ? withSmallLimits(plan) : plan
}

/** Like `planOf`, but with the limits that real members have. */
export function usualPlanOf(seed: number, isTracing: boolean, themeName: string = ''): Plan {
  const theme =
    themeName === ''
      ? THEMES[(seed / 2) % THEMES.length]
      : THEMES.find(({ name }) => name === themeName)
  invariant(theme !== undefined || themeName === '', 'the theme is in the table')
  const mixed = mixedPlanOf(seed, isTracing)
  return theme === undefined ? mixed : withTheme(mixed, theme)
}

export function withSmallLimits(plan: Plan): Plan {
  if (plan.smallLimits !== undefined) return plan
  const random = new SeededRandom(plan.seed ^ 0x5a11)
  const settings = [
    ...CHURN_SETTINGS,
    `snapCount=${random.pick([20, 60])}`,
    `closeSessionTxn.enabled=${random.chance(70)}`,
  ]
  // The crowd writes large values.
  const maxBufferBytes = random.chance(70) && !plan.hasCrowd ? 1024 : undefined
  const smallLimits = drawSmallLimits(random)
  // A member with a torn log is one without a vote, so all other disks must be sound.
  const hasWrongDisks = plan.faults.some(({ name }) => WRONG_DISKS.some(each => each.name === name))
  const mayTear = plan.voters > 2 && !plan.hasApache && !hasWrongDisks
  const tornMember = mayTear ? random.between(1, plan.voters) : undefined
  return {
    ...plan,
    smallLimits,
    maxBufferBytes,
    tornMember,
    settings: [...plan.settings, ...settings],
  }
}

function withTheme(mixed: Plan, { name, draw }: Theme): Plan {
  const own = draw(new SeededRandom(mixed.seed ^ 0x7e3e))
  const ungrouped = mixed.settings.filter(line => !line.startsWith('group.'))
  return {
    ...mixed,
    theme: name,
    hasApache: false,
    hasCrowd: false,
    isCalmAtEnd: false,
    procedure: undefined,
    askEveryMs: Math.max(60, mixed.askEveryMs),
    crashPointShare: 0.15,
    ...own,
    settings: [...ungrouped, ...(own.settings ?? [])],
  }
}

function mixedPlanOf(seed: number, isTracing: boolean): Plan {
  const random = new SeededRandom(seed ^ 0x5eed)
  const speed = random.pick([0.5, 1, 2])
  const hasApache = random.chance(15)
  const isCalmAtEnd = random.chance(25)
  const voters = random.pick([2, 3, 3, 3, 3, 3, 4, 5])
  const isGrouped = voters > 3 && random.chance(30)
  // Apache's members vote with whatever disk they find, so nothing is promised with a wrong one.
  // With groups, two quorums may have only one member in common.
  const mayHarm = !hasApache && !isGrouped
  const faults = mayHarm ? FAULTS : FAULTS.filter(fault => !WRONG_DISKS.includes(fault))
  // The lease then ends before a silent link does.
  const longSyncLimit = random.chance(25) ? ['syncLimit=12'] : []
  return {
    seed,
    isTracing,
    hasApache,
    isCalmAtEnd,
    voters,
    observers: random.pick([0, 0, 1]),
    clients: random.between(2, 5),
    settings: [...settingsOf(random), ...longSyncLimit, ...(isGrouped ? groupsOf(voters) : [])],
    historyCount: random.pick([undefined, 3, 20]),
    askEveryMs: random.pick([20, 60, 200]),
    faults: faults
      .filter(() => random.chance(35))
      .map(fault => ({
        ...fault,
        everyMs: fault.everyMs * speed,
      })),
    procedure: mayHarm && random.chance(25) ? random.pick(PROCEDURES) : undefined,
    timeoutsMs: [TIMEOUT_MS, ...[0, 1, 2].map(() => random.pick([400, 600, 1000, TIMEOUT_MS]))],
    hasCrowd: random.chance(10),
    hasSlowCommits: random.chance(20),
    configPlace: hasApache ? 'with the data' : random.pick(['with the data', 'apart']),
    crashPointShare: 0.02,
  }
}

/** A hierarchical quorum: the last two voters are groups of their own. */
function groupsOf(voters: number): readonly string[] {
  const first = Array.from({ length: voters - 2 }, (_, i) => i + 1)
  return [`group.1=${first.join(':')}`, `group.2=${voters - 1}`, `group.3=${voters}`]
}

/** The disk of a member of another ensemble, which ran for a moment. The same each time. */
async function foreignDisk(soon: Soon): Promise<Volume> {
  const settings = settingsOf(new SeededRandom(0))
  const size = { voters: 3, observers: 0, clients: 1 }
  const other = new Ensemble({ seed: 0, isTracing: false, settings, ...size }, soon)
  other.start()
  await other.until('the other ensemble has data', () => other.writes > 10)
  for (const machine of other.machines) machine.keepOff(false)
  return other.machines[0]!.volume
}

/** Rejects with Violation or InvariantError. `see` gets the ensemble before the run. */
export function runSeed(
  plan: Plan,
  soon: Soon,
  see: (ensemble: Ensemble) => void = () => undefined,
): Promise<Ensemble> {
  return withLimits(plan.smallLimits ?? new Map(), () => playPlan(plan, soon, see))
}

async function playPlan(
  plan: Plan,
  soon: Soon,
  see: (ensemble: Ensemble) => void,
): Promise<Ensemble> {
  const ensemble = new Ensemble(plan, soon)
  see(ensemble)
  if (plan.faults.some(({ name }) => name === 'disk of another ensemble')) {
    ensemble.foreign = await foreignDisk(soon)
  }
  const { workload, world } = ensemble
  if (plan.hasCrowd)
    for (const machine of ensemble.machines) machine.memory = smallMemory(plan.seed)
  if (plan.hasSlowCommits)
    for (const machine of ensemble.machines) machine.commitMs = COMMIT_PIECE_MS
  if (plan.hasOracle === true)
    for (const machine of ensemble.machines) machine.mayLeadAlone = () => machine.id === 1
  for (const { id, config } of ensemble.machines) {
    if (plan.maxBufferBytes !== undefined) {
      config.systemProperties.set('jute.maxbuffer', String(plan.maxBufferBytes))
    }
    if (plan.snapshotSenders?.includes(id) === true) config.add('forceSnapshotSync=true')
  }
  workload.everyMs = plan.askEveryMs
  world.trace(`faults: ${plan.faults.map(({ name }) => name).join(', ')}`)
  ensemble.start()
  await ensemble.until('the ensemble begins', () => workload.isReady)
  ensemble.crashPoints.share = plan.crashPointShare
  if (plan.procedure !== undefined) await administer(ensemble, plan, plan.procedure)
  const crowd = plan.hasCrowd ? await gatherCrowd(ensemble, plan) : undefined
  if (plan.smallLimits !== undefined) {
    for (const machine of ensemble.machines) {
      machine.device.chunkMs = SLOW_CHUNK_MS
      machine.tearsInAnyOrder = machine.id === plan.tornMember
    }
    startChurn(ensemble)
  }
  for (let round = 0; round < ROUNDS; round++) {
    workload.isOn = true
    await strikeFor(ensemble, plan.faults, ROUND_MS)
    crowd?.leave()
    await ensemble.rest()
  }
  if (plan.isCalmAtEnd) await ensemble.stayCalm()
  return ensemble
}

async function gatherCrowd(ensemble: Ensemble, { procedure }: Plan): Promise<Crowd> {
  const { machines, world } = ensemble
  await ensemble.rest()
  const crowd = new Crowd(world, world.random.pick(machines))
  await ensemble.until('slow readers get their replies', () => crowd.isServed)
  // Roles may still change shortly after a procedure.
  if (crowd.hasLostReaders && procedure === undefined) {
    throw new Violation('nothing breaks without a fault', 'a slow reader lost its connection')
  }
  return crowd
}

/** Plays a named scene. Rejects with Violation or InvariantError. */
export async function playScene(
  scene: Scene,
  seed: number,
  isTracing: boolean,
  soon: Soon,
  see: (ensemble: Ensemble) => void = () => undefined,
): Promise<Ensemble> {
  const settings = [...settingsOf(new SeededRandom(seed ^ 0x5eed)), ...(scene.settings ?? [])]
  const { size, historyCount, configPlace } = scene
  const ensemble = new Ensemble(
    { seed, isTracing, settings, historyCount, configPlace, ...size },
    soon,
  )
  see(ensemble)
  if (scene.hasForeign === true) ensemble.foreign = await foreignDisk(soon)
  ensemble.start()
  await ensemble.until('the ensemble begins', () => ensemble.workload.isReady)
  ensemble.crashPoints.share = scene.crashPointShare ?? 0
  await scene.play(ensemble)
  return ensemble
}

/** Lines of zoo.cfg that make other code paths run. */
function settingsOf(random: SeededRandom): readonly string[] {
  return [
    'tickTime=200',
    'initLimit=10',
    'syncLimit=5',
    'reconfigEnabled=true',
    // The simulated hash is the same for every password.
    'DigestAuthenticationProvider.superDigest=super:AAAAAAAAAAAAAAAAAAAAAAAAAAA=',
    `snapCount=${random.pick([10, 40, 1000])}`,
    'snapshot.logSizeFactor=0',
    `forceSnapshotSync=${random.chance(20)}`,
    `snapshotSizeFactor=${random.pick([-1, 0.33, 100])}`,
    `preAllocSize=${random.pick([0, 1, 64])}`,
    `txnLogSizeLimitInKb=${random.pick([0, 0, 2])}`,
    `fsync.quickms=${random.pick([0, 20])}`,
    `autopurge.purgeInterval=${random.pick([0, 1])}`,
    `observerMasterPort=${random.pick([0, 0, 2889])}`,
  ]
}
