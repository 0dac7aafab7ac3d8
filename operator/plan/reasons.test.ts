import { deepEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')

/** A reason is the first argument of these calls. */
const REASON =
  /\b(?:refusedStep|waitStep|conditionTrue|conditionFalse|conditionUnknown|StepError|problem)\(\s*'([A-Z]\w+)'/g

test('conditions.md explains every reason', () => {
  const files = globSync(
    fileURLToPath(
      new URL('../{plan,act,controller,applications,migration}/**/*.ts', import.meta.url),
    ),
  )
  const source = files
    .filter(file => !/\.test\.ts$|\/(io|testing)\/[^/]+$/.test(file))
    .map(read)
    .join('\n')
  const steps = [...read('steps.ts').matchAll(/step: '(\w)(\w+)'/g)]
    .map(([, first = '', rest]) => first.toUpperCase() + rest)
    .filter(name => name !== 'Wait' && name !== 'Refused')
  const problems = read('status/health.ts') + read('status/outages.ts')
  const found = [...source.matchAll(REASON), ...problems.matchAll(/reason: '(\w+)'/g)].map(
    ([, name]) => name,
  )
  const reasons = new Set([...steps, ...found])
  ok(reasons.size > 60, 'the check found nothing to check')
  const page = read('../../docs/reference/conditions.md')
  deepEqual(
    [...reasons].filter(reason => !page.includes(`\`${reason}\``)),
    [],
  )
})
