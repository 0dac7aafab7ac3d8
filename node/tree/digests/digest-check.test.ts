import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { type SessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { DIGEST_VERSION } from '../../../lib/wire/records/txn.ts'
import { createTxn, RecordingLog } from '../../storage/testing/fixtures.ts'
import { Database } from '../database.ts'
import { TREE_OPTIONS } from '../testing/model.ts'
import { DigestCheck, type ExactPoint } from './digest-check.ts'

const NO_LOG = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }

/** A tree and its check; `tell` gives the check a transaction with a right or a wrong digest. */
function checked(point: ExactPoint | null): {
  check: DigestCheck
  tell: (isRight: boolean, hasDigest?: boolean) => boolean
} {
  const database = new Database({ ...TREE_OPTIONS, digestEnabled: true })
  database.lastZxid = zxid(5n)
  const check = new DigestCheck(database, point, NO_LOG)
  let next = 6n
  const tell = (isRight: boolean, hasDigest = true): boolean => {
    const treeDigest = database.tree.digest + (isRight ? 0n : 1n)
    return check.after({
      clientId: 0n as SessionId,
      cxid: 0,
      zxid: zxid(next++),
      timeMs: 0,
      body: hasDigest ? { type: OpCode.createSession, timeoutMs: 1 } : REFUSED,
      digest: hasDigest ? { version: DIGEST_VERSION, treeDigest } : null,
    })
  }
  return { check, tell }
}

const REFUSED = { type: OpCode.error, err: -101 } as const

/** The results if the trees are compared after each transaction. */
function verdicts(point: ExactPoint | null, isRight: readonly boolean[]): boolean[] {
  const { check, tell } = checked(point)
  return isRight.map(right => tell(right) && check.compare())
}

test('a tree is compared only from the zxid at which it is exact', () => {
  const digests = [false, true, false]
  deepEqual(verdicts(null, digests), digests)
  deepEqual(verdicts({ zxid: zxid(7n), treeDigest: null }, digests), [true, true, false])
})

test('the tree of a SNAP is exact from its first right digest on', () => {
  const point = { zxid: zxid(0n), treeDigest: 0n }
  deepEqual(verdicts(point, [false, false, true, true, false]), [true, true, true, true, false])
})

test('one comparison covers many transactions, up to a limit', () => {
  const { check, tell } = checked(null)
  let told = 0
  while (tell(false)) told++
  equal(told, 127)
  equal(check.mismatches, 1)
  equal(check.compare(), true, 'this digest was compared already')
  tell(false)
  tell(false, false)
  equal(check.compare(), false, 'a refused write changes nothing')
  equal(check.mismatches, 2)
})

test('a snapshot that differs from its digest may contain a part of the next transaction', () => {
  const wrongAt = (at: bigint) => ({ zxid: zxid(at), treeDigest: 1n })
  deepEqual(verdicts(wrongAt(7n), [true, true, true, true]), [true, true, true, true])
  deepEqual(verdicts(wrongAt(7n), [true, true, false, true]), [true, true, false, true])
  equal(checked(wrongAt(5n)).tell(true, false), false, 'a refused write explains nothing')
  const mismatchesWithoutLog = (at: bigint): number => {
    const { check } = checked(wrongAt(at))
    check.end()
    return check.mismatches
  }
  deepEqual([4n, 5n].map(mismatchesWithoutLog), [0, 1])
})

test('the verdict is that of the newest comparison', () => {
  const wrongAtSeven = { zxid: zxid(7n), treeDigest: 1n }
  for (const [label, point, digests, expected] of [
    ['no digest', null, [], 'unknown'],
    ['a difference', null, [true, false], 'wrong'],
    ['a server has continued with this tree', null, [false, true], 'right'],
    ['the snapshot was restored without its log', wrongAtSeven, [true, true], 'right'],
    ['snapshot and log both differ', wrongAtSeven, [true, false], 'wrong'],
  ] as const) {
    const { check, tell } = checked(point)
    for (const isRight of digests) if (tell(isRight)) check.compare()
    check.end()
    equal(check.verdict, expected, label)
  }
})

test('the last digest of a log is compared at its end', () => {
  const { check, tell } = checked(null)
  tell(false)
  equal(check.hasCompared, false)
  check.end()
  deepEqual([check.hasCompared, check.mismatches], [true, 1])
})

test('the digest of an Apache without a locale matches the same tree, and no other', () => {
  const treeWith = (...paths: string[]): Database => {
    const database = new Database(TREE_OPTIONS)
    for (const [i, path] of paths.entries()) database.apply(createTxn(i + 1, path))
    return database
  }
  // Such a server hashes each of these characters as a question mark.
  const digest = { version: DIGEST_VERSION, treeDigest: treeWith('/gr??e', '/a').tree.digest }
  for (const [paths, isSame] of [
    [['/größe', '/a'], true],
    [['/größe', '/b'], false],
    [['/größi', '/a'], false],
    [['/a', '/größe'], false],
    [['/größe'], false],
  ] as const) {
    const log = new RecordingLog()
    const check = new DigestCheck(treeWith(...paths), null, log)
    for (const id of [2, 3]) {
      check.after({ ...createTxn(id, '/a'), digest })
      equal(check.compare(), isSame, paths.join())
    }
    equal(log.events.length, 1)
    match(log.events.join(), isSame ? /without a UTF-8 locale/ : /tree digest differs/)
  }
})

test('a digest is compared only if digests are enabled and its version is known', () => {
  for (const digestEnabled of [true, false])
    for (const version of [DIGEST_VERSION, DIGEST_VERSION + 1]) {
      const check = new DigestCheck(new Database({ ...TREE_OPTIONS, digestEnabled }), null, NO_LOG)
      check.after({ ...createTxn(1, '/a'), digest: { version, treeDigest: 1n } })
      equal(check.compare(), !digestEnabled || version !== DIGEST_VERSION)
    }
})
