/**
 * A long list of numbered children, in which a new child keeps replacing the oldest one. The Stat
 * of a reply therefore determines which names the reply must have.
 */
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { children2Response, type MultiOp } from '../../../lib/wire/records/proto.ts'
import { SHARED_CHILDREN_MIN } from '../../../node/tree/replies/reply-cache.ts'
import { Violation } from '../violation.ts'
import { operationOf } from './requests.ts'

export const REGISTRY = '/registry'
const COUNT = SHARED_CHILDREN_MIN

const nameOf = (number: number): string => `${number}-`.padEnd(600 + (number % 7), 'n')
const pathOf = (number: number): string => `${REGISTRY}/${nameOf(number)}`
const create = (path: string): MultiOp => operationOf({ kind: 'create', path })

export class Registrar {
  /** The number of the oldest child, or -1 before the list exists. */
  #oldest = -1

  /** The parts of the next multi. */
  nextChange(): MultiOp[] {
    const oldest = this.#oldest
    if (oldest < 0)
      return [REGISTRY, ...Array.from({ length: COUNT }, (_, i) => pathOf(i))].map(create)
    return [
      requestOf('delete', { path: pathOf(oldest), version: -1 }),
      create(pathOf(oldest + COUNT)),
    ]
  }

  answered(results: Reader): void {
    if (results.int() !== OpCode.error) this.#oldest++
  }
}

export function checkRegistry(reply: Reader): void {
  const { names, stat } = children2Response.read(reply)
  // Each creation and each deletion raises cversion.
  const oldest = (stat.cversion - COUNT) / 2
  const expected = Array.from({ length: COUNT }, (_, i) => nameOf(oldest + i))
  if (names?.toSorted().join() === expected.sort().join()) return
  throw new Violation('a reply shows one moment', `the names in ${REGISTRY} don't match its Stat`)
}
