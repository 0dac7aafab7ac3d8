/** Helpers that set up scenario tests and check their results. */
import { BudgetError } from '../../../lib/kubernetes/errors.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { TestWorld } from './simulated-cluster.ts'

export const SEED = 7

/** A settled cluster. */
export function settled(spec: JsonObject = {}, seed: number = SEED): Promise<TestWorld> {
  return whenSettled(new TestWorld(seed, spec))
}

/** A settled cluster without the defaults of a new one, so its members start with plaintext. */
export function existing(spec: JsonObject = {}, seed: number = SEED): Promise<TestWorld> {
  return whenSettled(new TestWorld(seed, spec).withoutCreationDefaults())
}

async function whenSettled(world: TestWorld): Promise<TestWorld> {
  if (!(await world.settle())) throw new Error(`not settled: ${world.log.join('\n')}`)
  return world
}

/** Throws unless the cluster is ready and the model has seen no violation. */
export function assertHealthy(world: TestWorld): void {
  const { violations } = world.ensemble
  if (violations.length > 0) throw new Error([...violations, ...world.log].join('\n'))
  const ready = world.condition('Ready')
  if (ready['status'] !== 'True') throw new Error(JSON.stringify(ready))
}

/** Returns every decision so far, in the form `rule: step`. */
export function steps(world: TestWorld): string[] {
  return world.log.map(line => line.slice(0, line.indexOf(' ', line.indexOf(' ') + 1)))
}

/** Ids of the voters. */
export function voters(world: TestWorld): number[] {
  const config = world.ensemble.leader?.disk.config
  return (config?.members ?? []).filter(each => each.role === 'participant').map(each => each.id)
}

/** Asks for an eviction as a drain does. Returns false if the budget refuses it. */
export async function evicts(world: TestWorld, name: string): Promise<boolean> {
  const { uid } = world.kube.find('Pod', name)!.metadata
  try {
    await world.kube.evict({ ...KINDS.pod, namespace: 'apps', name }, { uid })
    return true
  } catch (error) {
    if (error instanceof BudgetError) return false
    throw error
  }
}
