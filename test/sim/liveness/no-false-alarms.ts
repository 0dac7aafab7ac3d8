/**
 * Checks the sources of the critical alerts that a member raises about itself, and the advice that
 * would make an administrator discard data. No run that uses this check has a second ensemble or a
 * wrong disk. `OwnAlarms` already checks the digests.
 */
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { Property } from '../properties/property.ts'
import { Violation } from '../violation.ts'

/** Like Prometheus, the check looks only now and then. It does so after this many events. */
const SCRAPE_EVERY_EVENTS = 50
/** The default threshold of the alert ZkDiskHangs. */
const DISK_HANGS_MS = 10_000

export class NoFalseAlarms implements Property {
  readonly name = 'no alarm without its cause'
  checks = 0
  /** The members whose disks really are slow or hang. */
  readonly badDisks: Set<Machine> = new Set()
  #events = 0
  #advice: string | undefined = undefined

  onLog({ id, isApache }: Machine, event: string, facts: LogFacts): void {
    const text = Object.values(facts).join(' ')
    if (!isApache && text.includes('zk recover --member')) {
      this.#advice ??= `member ${id} logs "${event}" ${text}`
    }
  }

  afterEvent(machines: readonly Machine[]): void {
    if (this.#advice !== undefined) throw new Violation(this.name, this.#advice)
    if (++this.#events % SCRAPE_EVERY_EVENTS !== 0) return
    for (const machine of machines) {
      const alert = this.#alertOf(machine)
      this.checks++
      if (alert !== undefined) throw new Violation(this.name, `member ${machine.id}: ${alert}`)
    }
  }

  #alertOf(machine: Machine): string | undefined {
    const { isApache, peer, process, server } = machine
    if (isApache || server === undefined || process?.isStopped !== false) return undefined
    if (peer?.split !== undefined) return `ZkSplit: ${peer.split}`
    if (peer?.question !== undefined) return `ZkWrongDisk: ${peer.question.text}`
    const hangs = server.view.disk().logWriteMs > DISK_HANGS_MS
    return hangs && !this.badDisks.has(machine) ? 'ZkDiskHangs' : undefined
  }
}
