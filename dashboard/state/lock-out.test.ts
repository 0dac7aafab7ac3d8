import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { parseAcl } from '../../cli/acl-text.ts'
import { lockOutQuestion } from './lock-out.ts'

function asked(before: string, after: string): string {
  return (
    lockOutQuestion(parseAcl(before), parseAcl(after), [{ scheme: 'digest', user: 'ann' }]) ?? ''
  )
}

test('an ACL is saved without a question only if the user certainly keeps access', () => {
  equal(asked('world:anyone:ra', 'auth::ra'), '')
  equal(asked('digest:ann:h:ra', 'digest:ann:h:a,world:anyone:r'), '')
  match(asked('digest:ann:h:ra', 'digest:ann:other:ra'), /read this znode or change/)
  match(asked('digest:ann:h:ra,world:anyone:a', 'digest:ann:h:ra'), /lock you out/)
  match(asked('world:anyone:ra', 'sasl:ann:ra,world:anyone:r'), /you change its ACL again/)
  match(asked('world:anyone:ra', 'world:anyone:a'), /you read this znode\./)
})
