import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { SessionAliases } from './session-aliases.ts'

test('a session has one alias in all files, and zxids stay', () => {
  const texts = [
    '{"session":"0x1008f3a2b4c0001","lastZxid":"0x1d905c000000021"}',
    'Session 0x2008f3a2b4c0007 has expired at 0x1d905c000000002, unlike 0x1008F3A2B4C0001 at 0x300000042',
    `{"session_id": ${BigInt('0x1008f3a2b4c0001')}} sessionid=${BigInt.asIntN(64, 0xff008f3a2b4c0001n)}`,
    '/election/117897921752531020-host:8983_solr-n_0000000000 /STATES/1a2db8901d1004c/db',
  ]
  const aliases = new SessionAliases(texts)
  deepEqual(
    texts.map(text => aliases.apply(text)),
    [
      '{"session":"session-1","lastZxid":"0x1d905c000000021"}',
      'Session session-2 has expired at 0x1d905c000000002, unlike session-1 at 0x300000042',
      '{"session_id": "session-1"} sessionid=session-3',
      '/election/session-4-host:8983_solr-n_0000000000 /STATES/session-4/db',
    ],
  )
})
