/** Makes the system calls of real processes fail (`failing-calls.c`). */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { cLibrary } from '../peers/compiled.ts'

export const NEEDS_LINUX: string | false =
  process.platform !== 'linux' && 'LD_PRELOAD and /proc need Linux'

/** Groups of calls, by the letters that `failing-calls.c` explains. */
export const Calls = {
  all: 'rcwstu',
  changes: 'cwstu',
  /** What fails without space. */
  growth: 'cw',
  /** What fails when only a few bytes are left. */
  longWrites: 'm',
  /** Writes seem to succeed, but can't be made durable. */
  syncs: 'ds',
} as const

/** Linux's numbers of the errors that `os.constants.errno` lacks. */
const MORE_NUMBERS = { ESHUTDOWN: 108, EHOSTDOWN: 112, EUCLEAN: 117, EREMOTEIO: 121 }
const NUMBERS: Readonly<Record<string, number>> = { ...constants.errno, ...MORE_NUMBERS }

export function errorNumberOf(code: string): number {
  const number = NUMBERS[code]
  if (number === undefined) throw new Error(`${code} has no number`)
  return number
}

export class FailingCalls {
  /** The variables with which a process obeys `fail`. */
  readonly env: { readonly LD_PRELOAD: string; readonly FAILING_CALLS: string }

  private constructor(library: string, folder: string) {
    this.env = { LD_PRELOAD: library, FAILING_CALLS: join(folder, 'rule') }
  }

  static async during(t: TestContext): Promise<FailingCalls> {
    const library = await cLibrary(join(import.meta.dirname, 'failing-calls.c'))
    const folder = mkdtempSync(join(tmpdir(), 'zkcluster-failing-'))
    t.after(() => rmSync(folder, { recursive: true }))
    return new FailingCalls(library, folder)
  }

  /** The arguments before a command that is to obey `fail`. */
  get prefix(): readonly string[] {
    return ['env', ...Object.entries(this.env).map(([name, value]) => `${name}=${value}`)]
  }

  fail(code: string, calls: string, folder: string): void {
    const rule = this.env.FAILING_CALLS
    writeFileSync(`${rule}.new`, `${errorNumberOf(code)} ${calls} ${folder}`)
    renameSync(`${rule}.new`, rule)
  }

  heal(): void {
    rmSync(this.env.FAILING_CALLS, { force: true })
  }
}
