import { deepEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8')

/** A reason is the first argument of these calls. */
const REASON =
  /\b(?:refusedStep|waitStep|conditionTrue|conditionFalse|conditionUnknown|StepError)\(\s*'([A-Z]\w+)'/g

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
  const reasons = new Set([...steps, ...[...source.matchAll(REASON)].map(([, reason]) => reason)])
  ok(reasons.size > 60, 'the check found nothing to check')
  const page = read('../../docs/reference/conditions.md')
  deepEqual(
    [...reasons].filter(reason => !page.includes(`\`${reason}\``)),
    [],
  )
})
