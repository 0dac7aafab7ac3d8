/** A reporter for node:test that writes one line of JSON per result, for the runner to add up. */
import { relative } from 'node:path'
import type { TestEvent } from 'node:test/reporters'

export interface Result {
  readonly outcome: 'passed' | 'failed' | 'skipped'
  readonly file: string
  readonly name: string
  readonly durationMs: number
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const { type, data } of events) {
    if (type !== 'test:pass' && type !== 'test:fail') continue
    const reason = data.skip ?? data.todo ?? false
    // node:test doesn't report the tests of a skipped suite, so report the suite itself instead.
    // Other suites are left out.
    if (data.details.type === 'suite' && reason === false) continue
    const verdict = type === 'test:pass' ? 'passed' : 'failed'
    const result: Result = {
      outcome: reason === false ? verdict : 'skipped',
      file: relative('.', data.file ?? '.'),
      name: typeof reason === 'string' ? `${data.name} (${reason})` : data.name,
      durationMs: data.details.duration_ms,
    }
    yield `${JSON.stringify(result)}\n`
  }
}
