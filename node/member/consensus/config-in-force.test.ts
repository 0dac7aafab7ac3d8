import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { TestMember } from '../../pipeline/testing/member.ts'
import { applyEnsembleConfig } from './config-in-force.ts'

/** The last member is an observer. */
function membersOf(count: number) {
  const lines = Array.from({ length: count }, (_, i) => {
    const role = i + 1 === count ? 'observer' : 'participant'
    return `server.${i + 1}=h${i + 1}:1:2:${role};3`
  })
  return parseMembership(lines.join('\n'), false)
}

test('the present voters share the limit of outstanding requests', () => {
  const { pipeline } = new TestMember({ config: { globalOutstandingLimit: 1000 } })
  assert.equal(pipeline.limits.outstandingLimit, 1000)
  const limits = [3, 4, 6, 3].map(count => {
    applyEnsembleConfig(pipeline, membersOf(count), false)
    return pipeline.limits.outstandingLimit
  })
  assert.deepEqual(limits, [1000, 500, 250, 1000])
  applyEnsembleConfig(pipeline, membersOf(6), true)
  assert.equal(pipeline.limits.outstandingLimit, 1000, 'an observer has the whole limit')
})

test('a share is never 0', () => {
  const { pipeline } = new TestMember({ config: { globalOutstandingLimit: 2 } })
  applyEnsembleConfig(pipeline, membersOf(9), false)
  assert.equal(pipeline.limits.outstandingLimit, 1)
})
