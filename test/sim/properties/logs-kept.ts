/**
 * A purge removes no log that a start from a snapshot on the same disk needs. Members would repair
 * the gap with a snapshot of the leader, which hides the mistake until most disks have it.
 */

import { counterOf, hex, type Zxid } from '../../../lib/wire/ids.ts'
import { PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import { zxidOfName } from '../../../node/storage/file-names.ts'
import { isLogged } from '../machine/durable-history.ts'
import { type Machine, VERSION_DIR } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

export class LogsKept implements Property {
  readonly name = 'a purge keeps the log behind each snapshot'
  checks = 0
  /** What each member has acknowledged since it began to follow its leader. */
  readonly #acked = new Map<Machine, Zxid[]>()
  readonly #purged = new Set<Machine>()

  onSend(machine: Machine, { type, zxid }: QuorumPacket): void {
    if (type !== PacketType.ack) return
    if (counterOf(zxid) === 0) this.#acked.set(machine, [])
    else this.#acked.get(machine)?.push(zxid)
  }

  onLog(machine: Machine, event: string): void {
    if (event === 'old files purged') this.#purged.add(machine)
  }

  forget(): void {
    this.#acked.clear()
  }

  afterEvent(): void {
    if (this.#purged.size === 0) return
    for (const machine of this.#purged) this.#judge(machine)
    this.#purged.clear()
  }

  #judge(machine: Machine): void {
    const { hasRot, id, isHarmed, volume } = machine
    const acked = this.#acked.get(machine)
    if (acked === undefined || hasRot || isHarmed) return
    this.checks++
    const names = [...volume.files.keys()].map(path => path.slice(VERSION_DIR.length + 1))
    const snapshots = names.map(zxidOfName).filter(zxid => zxid !== null)
    const oldest = snapshots.reduce((least, zxid) => (zxid < least ? zxid : least))
    const needed = acked.filter(zxid => zxid > oldest)
    this.#acked.set(machine, needed)
    const logs = [...volume.files].filter(([path]) => path.startsWith(`${VERSION_DIR}/log.`))
    const lost = needed.find(zxid => !logs.some(([, file]) => isLogged(file, zxid)))
    if (lost === undefined) return
    throw new Violation(this.name, `member ${id} has ${hex(oldest)}, and lacks ${hex(lost)}`)
  }
}
