/**
 * A read shows the newest write up to its zxid. What was acknowledged stays, and so does what any
 * client has read. Members may also show writes whose answers were lost.
 */

import { ErrorCode } from '../../../lib/wire/errors.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { Field } from '../../../node/tree/memory/columns.ts'
import { type Answer, isWrite } from '../clients/history.ts'
import { REGISTERS } from '../clients/workload.ts'
import type { Machine } from '../machine/machine.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

interface Write {
  readonly zxid: bigint
  readonly value: string
}

export class Registers implements Property {
  readonly name = 'what was acknowledged stays'
  checks = 0
  /** Writes of each path that a client knows to have happened. */
  readonly #writes = new Map<string, Write[]>()
  readonly #reads: Answer[] = []
  #newest = 0n

  onAnswer(answer: Answer): void {
    const { kind, path, error, zxid, value = '' } = answer
    if (error !== ErrorCode.ok) return
    if (kind === 'read' && REGISTERS.includes(path)) {
      this.#reads.push(answer)
      this.#know(path, { zxid: answer.stat?.mzxid ?? 0n, value: answer.data ?? '' })
    }
    if (!isWrite(answer)) return
    if (zxid > this.#newest) this.#newest = zxid
    if (kind === 'set') this.#know(path, { zxid, value })
  }

  atRest(machines: readonly Machine[]): void {
    for (const writes of this.#writes.values()) {
      writes.sort((a, b) => (a.zxid < b.zxid ? -1 : 1))
    }
    for (const { client, path, zxid, stat, data = '' } of this.#reads.splice(0)) {
      const who = `client ${client} read ${path}`
      this.#compare(who, path, { at: zxid, mzxid: stat?.mzxid ?? 0n, value: data })
    }
    for (const { id, serving } of machines) {
      if (serving === undefined) continue
      const { tree, lastZxid } = serving.pipeline.database
      if (lastZxid < this.#newest) {
        throw new Violation(this.name, `${id} ends at ${hex(lastZxid)} < ${hex(this.#newest)}`)
      }
      for (const path of REGISTERS) {
        const znode = tree.find(path)
        if (znode < 0) throw new Violation(this.name, `member ${id} lacks ${path}`)
        const bytes = tree.data(znode) ?? new Uint8Array(0)
        const value = decodeUtf8(bytes, 0, bytes.length)
        const mzxid = tree.long(znode, Field.mzxid)
        this.#compare(`member ${id} has ${path}`, path, { at: lastZxid, mzxid, value })
      }
    }
  }

  forget(): void {
    this.#writes.clear()
    this.#reads.length = 0
    this.#newest = 0n
  }

  #know(path: string, write: Write): void {
    const writes = this.#writes.get(path)
    if (writes === undefined) this.#writes.set(path, [write])
    else if (!writes.some(({ zxid }) => zxid === write.zxid)) writes.push(write)
  }

  #compare(who: string, path: string, shown: { at: bigint; mzxid: bigint; value: string }): void {
    const { at, mzxid, value } = shown
    const newest = (this.#writes.get(path) ?? []).findLast(({ zxid }) => zxid <= at)
    if (newest === undefined) return
    this.checks++
    const isSame = newest.zxid === mzxid && newest.value === value
    if (isSame || newest.zxid < mzxid) return
    const wanted = `${newest.value} of ${hex(newest.zxid)}`
    throw new Violation(this.name, `${who}: ${value} of ${hex(mzxid)}, not ${wanted}`)
  }
}
