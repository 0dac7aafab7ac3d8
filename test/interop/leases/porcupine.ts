/** Checks histories of versions and of locks with Porcupine, an independent checker. */
import { run } from '../peers/command.ts'
import { goProgram } from '../peers/compiled.ts'
import { PROGRAMS } from './libraries.ts'

export interface Operation {
  readonly path: string
  readonly kind: 'read' | 'write' | 'acquire' | 'release'
  /** The version in the answer. Negative for a write whose result is unknown. */
  readonly version?: number
  readonly callMs: number
  readonly returnMs: number
}

/** One line for each path whose history is not linearizable (Illegal), or too hard (Unknown). */
export async function checkHistories(operations: readonly Operation[]): Promise<string[]> {
  const program = await goProgram(PROGRAMS, 'histories')
  const output = await run(program, [], { input: JSON.stringify(operations) })
  return output.split('\n').filter(Boolean).sort()
}
