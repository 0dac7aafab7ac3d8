/** Rules that apply only to new values: see `LateRule` in schema.ts. */
import type { LateRule, Schema, ValidationRule } from './schema.ts'

/**
 * Two rules for each late rule, both for the root of a resource. Only there can a rule see the
 * status, which new objects lack. And the API server skips a rule with `oldSelf` on a new field.
 */
export function lateRulesOf(spec: Schema): readonly ValidationRule[] {
  return [...withPaths(spec, ['spec'])].flatMap(([late, names]) => {
    const [now, before] = [holdsIn('self', names, late), holdsIn('oldSelf', names, late)]
    const about = { message: late.message, fieldPath: `.${names.join('.')}` }
    return [
      { rule: `has(self.status) || ${now}`, ...about },
      // A value that was already invalid may stay.
      { rule: `!has(self.status) || ${now} || !(${before})`, ...about },
    ]
  })
}

/** CEL that is true if the field is absent or valid. */
function holdsIn(root: string, names: readonly string[], { holds }: LateRule): string {
  const pathTo = (depth: number): string => [root, ...names.slice(0, depth)].join('.')
  const absent = names.map((_, index) => `!has(${pathTo(index + 1)}) || `)
  return absent.slice(1).join('') + holds(pathTo(names.length))
}

function* withPaths(
  schema: Schema,
  names: readonly string[],
): Generator<readonly [LateRule, readonly string[]]> {
  for (const late of schema.lateRules ?? []) yield [late, names]
  if (schema.kind !== 'object' && schema.kind !== 'foreign') return
  for (const [name, field] of Object.entries(schema.fields ?? {}))
    yield* withPaths(field, [...names, name])
}
