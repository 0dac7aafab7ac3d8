/** A write that cannot succeed in any state is refused, and the error names the obstacle. */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { Answer, Obstacle } from '../clients/history.ts'
import { Violation } from '../violation.ts'
import type { Property } from './property.ts'

const ERRORS: Readonly<Record<Obstacle, ErrorCode>> = {
  'the znode is missing': ErrorCode.noNode,
  'no znode has this version': ErrorCode.badVersion,
  'the znode has children': ErrorCode.notEmpty,
  'the znode exists': ErrorCode.nodeExists,
}
/** Errors that a write gets because of the state of znodes. */
const OF_ZNODES: readonly number[] = [ErrorCode.ok, ...Object.values(ERRORS)]

export class Refusals implements Property {
  readonly name = 'a write that cannot succeed is refused'
  checks = 0

  onAnswer({ client, error, kind, mustFail, path }: Answer): void {
    if (mustFail === undefined || error === undefined) return
    this.checks++
    if (error === ERRORS[mustFail] || !OF_ZNODES.includes(error)) return
    throw new Violation(this.name, `${kind} ${path} of ${client} got ${error}: ${mustFail}`)
  }
}
