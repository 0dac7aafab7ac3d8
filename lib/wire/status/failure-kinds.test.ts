import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { linkFailureOfError } from './failure-kinds.ts'
import { readMemberReport } from './member-report.ts'

test('a kind outranks the sentence, even a kind of a later release', () => {
  const { troubles: state } = readMemberReport({
    disk_trouble: 'writes are refused until voters have free disk space',
    disk_trouble_kind: 'melted',
    memory_trouble: 'the tree needs 1 B',
    memory_trouble_kinds: ['watches'],
    refusals: [{ kind: 'future', count: 1, for_ms: 0, ago_ms: 0 }, { kind: 'login' }, null],
  })
  deepEqual([state.diskTroubleKind, state.memoryShortages], ['other', ['watches']])
  deepEqual(state.refusals, [{ kind: 'other', count: 1, forMs: 0, agoMs: 0 }])
})

test('a failed connection gets its kind from the code of its error', () => {
  for (const [code, kind] of [
    ['ECONNREFUSED', 'refused'],
    ['EHOSTUNREACH', 'unreachable'],
    ['ETIMEDOUT', 'timedOut'],
    ['ENOTFOUND', 'unresolved'],
    ['CERT_HAS_EXPIRED', 'tls'],
  ] as const) {
    equal(linkFailureOfError({ code }), kind, code)
  }
})
