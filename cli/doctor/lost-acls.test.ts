import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { type AclEntry, OPEN } from '../../client/znodes.ts'
import { LOST_ACL_ENTRY } from '../../lib/wire/lost-acl.ts'
import { checkReportedAcls, LostAclCheck } from './lost-acls.ts'

function textsFor(acl: readonly AclEntry[]) {
  const check = new LostAclCheck()
  for (let i = 0; i < 12; i++) check.znode({ path: `/${i}`, acl })
  return check.findings().map(({ text }) => text)
}

test('lost ACLs are named, with a warning if the server grants access to them', () => {
  match(
    textsFor([LOST_ACL_ENTRY]).join(),
    /12 znodes \(\/0, .*\/9 and 2 more\) is lost, so only the super/,
  )
  match(textsFor([]).join(), /every client full access.*before you switch/)
  match(
    checkReportedAcls({ count: 1, paths: ['/a'] }, 'member 2')!.text,
    /member 2.*1 znode \(\/a\)/,
  )
})

test('intact and repaired ACLs are no finding', () => {
  for (const acl of [OPEN, [LOST_ACL_ENTRY, ...OPEN]]) deepEqual(textsFor(acl), [])
  for (const reported of [undefined, null, { count: 0, paths: [] }]) {
    equal(checkReportedAcls(reported, 'member 2'), undefined)
  }
})
