/**
 * esbuild turns the top-level constants and classes of modules into `var`. This file turns them
 * back into `const`. V8 inlines the values of constants, but has to load and check a variable each
 * time it is used.
 */
import { transform } from 'esbuild'

const VARIABLE = /^var ([\w$]+) = /gm

/** Returns the bundle with `const` for all module variables that are never assigned again. */
export async function withConstants(bundle: string): Promise<string> {
  const strict = bundle.replace(VARIABLE, 'const $1 = ')
  // esbuild warns about every assignment that would now fail.
  const { warnings } = await transform(strict, { logLevel: 'silent', logLimit: 0 })
  const lines = strict.split('\n')
  const assigned = new Set<string | undefined>()
  for (const { id, location } of warnings) {
    if (id !== 'assign-to-constant' || location === null) continue
    const { line, column, length } = location
    // The column is counted in bytes.
    const text = Buffer.from(lines[line - 1] ?? '').subarray(column, column + length)
    assigned.add(text.toString())
  }
  return bundle.replace(VARIABLE, (declaration, name: string) =>
    assigned.has(name) ? declaration : `const ${name} = `,
  )
}
