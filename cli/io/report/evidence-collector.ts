/** Runs the steps of `zk report`, so that a step that fails or hangs loses only its own part. */
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import { ReportEvidence } from '../../report/evidence.ts'

export class EvidenceCollector extends ReportEvidence {
  readonly #running = new Set<{ readonly what: string }>()

  /** Runs a step. `what` names its result, in case that is missing in the end. */
  async step(what: string, work: () => Promise<void>): Promise<void> {
    const step = { what }
    this.#running.add(step)
    try {
      await work()
    } catch (error) {
      this.gaps.push(`${what}: ${errorMessageOf(error)}`)
    } finally {
      this.#running.delete(step)
    }
  }

  /** Waits for `work`, but not beyond the time limit. Returns whether it has ended. */
  async within(limitMs: number, work: Promise<void>): Promise<boolean> {
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<false>(done => (timer = setTimeout(done, limitMs, false)))
    const hasEnded = await Promise.race([work.then(() => true), late]).finally(() =>
      clearTimeout(timer),
    )
    this.isLate = !hasEnded
    if (!hasEnded && this.#running.size === 0)
      this.gaps.push('Everything: the time limit was reached')
    for (const { what } of this.#running) this.gaps.push(`${what}: the time limit was reached`)
    return hasEnded
  }
}
