/**
 * Thrown when an invariant is violated. The member stops instead of continuing with a wrong state.
 */
export class InvariantError extends Error {
  readonly facts: object | undefined

  constructor(what: string, facts?: object) {
    super(facts === undefined ? what : `${what} ${describe(facts)}`)
    this.name = 'InvariantError'
    this.facts = facts
  }
}

/**
 * Asserts an invariant, in production too. `what` is a constant text that states the fact that must
 * hold. On hot paths, test the condition yourself and call `failInvariant` if it fails, which
 * avoids creating the `facts` closure on every call.
 */
export function invariant(ok: boolean, what: string, facts?: () => object): asserts ok {
  if (!ok) failInvariant(what, facts?.())
}

/** Throws InvariantError. */
export function failInvariant(what: string, facts?: object): never {
  throw new InvariantError(what, facts)
}

/** Exhaustiveness check: the compiler has proved that no value arrives here. */
export function unreachable(value: never): never {
  throw new InvariantError(`unreachable value ${String(value)}`)
}

function describe(facts: object): string {
  return JSON.stringify(facts, (_key, value: unknown) =>
    typeof value === 'bigint' ? `0x${BigInt.asUintN(64, value).toString(16)}` : value,
  )
}
