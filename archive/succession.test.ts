import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { judgeSuccession, type SuccessionEvidence, type TimelineSuccession } from './succession.ts'

const SAME: SuccessionEvidence = {
  descent: 'identity',
  seemsWriter: true,
  isElsewhere: false,
  hasAllTransactions: true,
  hasSeenEnd: false,
  isParentNew: false,
  isOutlived: false,
}
const RESTORED = { descent: 'witness', seemsWriter: false } as const
const GAP = { kind: 'follows', isGap: true } as const
const IF_SILENT = { kind: 'follows-if-silent', isGap: false, mayBeClone: false } as const

const CASES: Record<string, [Partial<SuccessionEvidence>, TimelineSuccession]> = {
  'the same ensemble after a gap': [{}, GAP],
  'a second archiver that began at the same time': [{ isParentNew: true }, { kind: 'collision' }],
  'an Apache ensemble after a gap': [{ descent: 'witness' }, { ...IF_SILENT, isGap: true }],
  'the same ensemble on older disks': [{ hasAllTransactions: false }, IF_SILENT],
  'a clone of its disks': [{ isElsewhere: true }, { ...IF_SILENT, mayBeClone: true }],
  'an ensemble that moved under this archiver': [{ isElsewhere: true, hasSeenEnd: true }, GAP],
  'a restored ensemble': [RESTORED, IF_SILENT],
  'a copy that was restored beside the original': [
    { ...RESTORED, isOutlived: true },
    { kind: 'outlived' },
  ],
  'a restored ensemble that replaced the original under this archiver': [
    { ...RESTORED, isOutlived: true, hasSeenEnd: true },
    { kind: 'follows', isGap: false },
  ],
  'an unrelated ensemble': [{ descent: 'none', hasSeenEnd: true }, { kind: 'lacks-data' }],
  'an unrelated ensemble after an empty one': [{ descent: 'no-data', isOutlived: true }, IF_SILENT],
}

for (const [name, [evidence, expected]] of Object.entries(CASES)) {
  test(`${name}: ${expected.kind}`, () =>
    deepEqual(judgeSuccession({ ...SAME, ...evidence }), expected))
}
