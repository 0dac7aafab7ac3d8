import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chartOf } from './chart.ts'

test('bars are proportional to their values, also where Apache is better', () => {
  const chart = chartOf([
    { title: 'Reads & writes', ratio: 0.5 },
    { title: 'Writes', ratio: 1.5 },
  ])
  const bars = [...chart.matchAll(/class="zkcluster" x="360".* width="(\d+)"/g)]
  assert.deepEqual(
    bars.map(([, width]) => width),
    ['130', '390'],
  )
  assert.match(chart, /class="Apache" d="M620 /)
  assert.match(chart, />Reads &amp; writes</)
})
