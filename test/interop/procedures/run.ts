/** Runs one case on one kind of server. */
import { TestRandom } from '../../../lib/base/testing/random.ts'
import type { ServerKind } from '../harness/server.ts'
import type { View } from '../wrong-disks/ensemble-setup.ts'
import type { Case } from './procedure.ts'
import { ProcedureSite } from './site.ts'

export interface Outcome {
  readonly views: readonly View[]
  /** Where the members did not do what the administrator wanted. */
  readonly faults: readonly string[]
  readonly notes: readonly string[]
  /** The remedies that members named and the administrator followed. */
  readonly remedies: readonly string[]
  readonly seconds: number
}

/** If zkcluster has a fault, the logs and data of its members are kept. */
export async function runCase(which: Case, kind: ServerKind, seed: number): Promise<Outcome> {
  const startMs = performance.now()
  const plan = { circumstances: which.circumstances, spares: which.procedure.spares ?? 0 }
  const site = await ProcedureSite.prepare(plan, kind, new TestRandom(seed))
  const { views, faults, notes } = site.stage
  try {
    await which.procedure.run(site)
    await site.checkRemedies()
  } catch (error) {
    const [first, ...more] = String(error).split('\n')
    faults.push(`the procedure ended early: ${first}`)
    notes.push(...more)
  } finally {
    site.stage.ensemble.keep ||= kind === 'ours' && faults.length > 0
    await site.stage.close()
  }
  const seconds = Math.round((performance.now() - startMs) / 1000)
  return { views, faults, notes, remedies: site.remedies, seconds }
}
