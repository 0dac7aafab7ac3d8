/** The types of a procedure and of its cases. */
import type { Circumstance } from './circumstances.ts'
import type { ProcedureSite } from './site.ts'

export interface Procedure {
  readonly name: string
  readonly title: string
  /** The combinations that run besides the plain procedure. */
  readonly variants?: readonly (readonly Circumstance[])[]
  /** Circumstances that the procedure always needs. */
  readonly needs?: readonly Circumstance[]
  /** How many machines it needs besides the voters. */
  readonly spares?: number
  readonly run: (site: ProcedureSite) => Promise<void>
}

/** A procedure in its circumstances. */
export interface Case {
  /** For example `fail-back+reconfig+five`. */
  readonly name: string
  readonly procedure: Procedure
  readonly circumstances: readonly Circumstance[]
}
