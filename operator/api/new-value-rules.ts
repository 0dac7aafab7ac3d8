/** Rules that apply only to new values: see `NewValueRule` in schema.ts. */
import type { NewValueRule, Schema, ValidationRule } from './schema.ts'

/**
 * Turns each NewValueRule into two CEL rules, one for new objects and one for updates. Both CEL
 * rules are attached to the root of the resource rather than to the field, for two reasons:
 * - An object counts as new if it has no status, and only a rule at the root can see the status.
 * - The API server skips a rule that uses `oldSelf` if there is no old value. So a rule on the
 *   field wouldn't check the update that first adds the field.
 */
export function newValueRulesOf(spec: Schema): readonly ValidationRule[] {
  return [...withPaths(spec, ['spec'])].flatMap(([rule, names]) => {
    const [now, before] = [holdsIn('self', names, rule), holdsIn('oldSelf', names, rule)]
    const about = { message: rule.message, fieldPath: `.${names.join('.')}` }
    return [
      { rule: `has(self.status) || ${now}`, ...about },
      // This rule is for updates. It accepts an invalid value if the old value was invalid too.
      { rule: `!has(self.status) || ${now} || !(${before})`, ...about },
    ]
  })
}

/** Returns a CEL expression that is true if the field is absent or valid. */
function holdsIn(root: string, names: readonly string[], { holds }: NewValueRule): string {
  const pathTo = (depth: number): string => [root, ...names.slice(0, depth)].join('.')
  const absent = names.map((_, index) => `!has(${pathTo(index + 1)}) || `)
  return absent.slice(1).join('') + holds(pathTo(names.length))
}

function* withPaths(
  schema: Schema,
  names: readonly string[],
): Generator<readonly [NewValueRule, readonly string[]]> {
  for (const rule of schema.newValueRules ?? []) yield [rule, names]
  if (schema.kind !== 'object' && schema.kind !== 'foreign') return
  for (const [name, field] of Object.entries(schema.fields ?? {}))
    yield* withPaths(field, [...names, name])
}
