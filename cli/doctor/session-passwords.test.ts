import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { ExaminedMember } from './members.ts'
import { checkSessionPasswords } from './session-passwords.ts'

function adviceFor(...stages: (string | undefined)[]) {
  const members = stages.map(stage => ({
    status: { isServing: true },
    outlook: { session_passwords: stage },
  }))
  const { findings } = checkSessionPasswords(members as unknown as ExaminedMember[])
  return findings.map(({ text, remedy }) => `${text} ${remedy}`)
}

test('the secret is recommended only to an ensemble that can use it', () => {
  match(adviceFor('public', 'public').join(), /are public.*session\.passwords=secret/)
  match(adviceFor('changing', 'secret').join(), /is changing/)
  deepEqual(
    [adviceFor('secret', 'secret'), adviceFor('public', undefined), adviceFor()],
    [[], [], []],
  )
})
