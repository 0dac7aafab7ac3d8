import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chartOf } from './chart.ts'

test('bars are proportional to their values, also where Apache is better', () => {
  const chart = chartOf([
    { title: 'Reads & writes', better: 'higher', ours: 2000, apache: 1000, print: String },
    { title: 'Writes', better: 'higher', ours: 1, apache: 10, print: String },
  ])
  const bars = [...chart.matchAll(/class="(zkcluster|Apache)".* width="(\d+)"/g)]
  assert.deepEqual(
    bars.map(([, name, width]) => `${name} ${width}`),
    ['zkcluster 190', 'Apache 95', 'zkcluster 19', 'Apache 190'],
  )
  assert.match(chart, />Reads &amp; writes</)
})
