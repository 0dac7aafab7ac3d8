/** What the commands for logs and snapshots make of each kind of transaction and znode. */
import { deepEqual, equal, match, partialDeepStrictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { Ledger, z } from '../../archive/testing/ledger.ts'
import { sessionId } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { createRecord } from '../../lib/wire/records/create.ts'
import { setDataRecord } from '../../lib/wire/records/set-data.ts'
import type { Txn, TxnBody } from '../../lib/wire/records/txn.ts'
import { apacheSnapshotJson, apacheSnapshotLines, apacheTxnText } from './apache-text.ts'
import { parseClientLine, subtreeChangesInTxn } from './blame.ts'
import { compareTrees, differenceText, znodesForExport } from './snapshot-znodes.ts'
import { bytesPreview, txnJson, txnText } from './txn-text.ts'

const acl = [{ perms: 1, id: { scheme: 'ip', id: '::1' } }]
const DELETE = { type: OpCode.delete, path: '/a' } as const
const CHECK = { type: OpCode.check, path: '/a', version: 4 } as const
const FAILURE = { type: OpCode.error, err: -101 } as const
const bytes = (text: string) => new TextEncoder().encode(text)
const txn = (body: TxnBody): Txn => ({
  clientId: sessionId(7n),
  cxid: 8,
  zxid: z(9),
  timeMs: 6,
  body,
  digest: null,
})
const treeOf = (...bodies: TxnBody[]) => new Ledger(bodies, n => n).treeAt(bodies.length)

function create(path: string, more: Partial<Parameters<typeof createRecord>[0]> = {}): TxnBody {
  return createRecord({
    type: OpCode.create,
    path,
    data: bytes('x'),
    acl,
    ephemeral: false,
    parentCVersion: -1,
    ttlMs: 0,
    ...more,
  })
}

test("each transaction is printed with its fields, in our format and in Apache's", () => {
  const cases: [TxnBody, ours: string, apache: string][] = [
    [
      create('/a', { ephemeral: true }),
      'create /a "x" ip:::1:r ephemeral',
      "create /a,x,[1,s{'ip,'::1}\n],true,-1",
    ],
    [
      create('/a', { type: OpCode.createTtl, ttlMs: 5, data: null }),
      'createTTL /a ip:::1:r ttl 5 ms',
      "createTTL /a,,[1,s{'ip,'::1}\n],-1,5",
    ],
    [
      setDataRecord(OpCode.setData, '/a', Uint8Array.of(255), 2),
      'setData /a (1 bytes) version 2',
      'setData /a,\ufffd,2',
    ],
    [
      { type: OpCode.setAcl, path: '/a', acl, version: 3 },
      'setACL /a ip:::1:r version 3',
      "setACL '/a,v{s{1,s{'ip,'::1}}},3",
    ],
    [{ ...DELETE, path: '/a,%' }, 'delete /a,%', "delete '/a%2C%25"],
    [CHECK, 'check /a version 4', "check '/a,4"],
    [
      { type: OpCode.createSession, timeoutMs: 40 },
      'createSession timeout 40 ms',
      'createSession 40',
    ],
    [
      { type: OpCode.closeSession, paths: ['/a', '/b'] },
      'closeSession /a /b',
      "closeSession v{'/a,'/b}",
    ],
    [
      { type: OpCode.multi, txns: [DELETE, DELETE] },
      'multi delete /a delete /a',
      'multi delete:\0\0\0\x02/a;delete:\0\0\0\x02/a',
    ],
  ]
  for (const [body, ours, apache] of cases) {
    equal(
      txnText(txnJson(txn(body))).replaceAll(/\s+/g, ' '),
      `1970-01-01T00:00:00.006Z 0x100000009 0x7 ${ours}`,
    )
    equal(apacheTxnText(txn(body), String), `6 session 0x7 cxid 0x8 zxid 0x100000009 ${apache}`)
  }
  match(txnText(txnJson(txn(FAILURE))), /error -101 nonode$/i)
})

test('blame counts neither checks nor failed multis, but the end of a session', () => {
  const blamed = (body: TxnBody) =>
    subtreeChangesInTxn(txn(body), '/a', false).map(each => each.body)
  deepEqual(blamed({ type: OpCode.multi, txns: [CHECK, DELETE] }), [DELETE])
  deepEqual(blamed({ type: OpCode.multi, txns: [DELETE, FAILURE] }), [])
  deepEqual(blamed({ type: OpCode.closeSession, paths: ['/ab', '/a/b'] }), [
    { type: OpCode.closeSession, paths: ['/a/b'] },
  ])
})

test('the client of a session comes from an audit log or from cons', () => {
  const cases = {
    ' /[::1]:5[1](queued=0,sid=0x0a,lop=PING)': '0xa [::1]',
    'INFO session=0x0a\tuser=ada,::1,CN=b c\tip=::1\toperation=delete': '0xa ada,CN=b c@::1',
    'session=0xa\tuser=::1\tip=::1': '0xa ::1',
    'session=none\tip=::1': undefined,
    'user=zookeeper\toperation=serverStart': undefined,
  }
  for (const [line, expected] of Object.entries(cases))
    equal(parseClientLine(line)?.join(' '), expected)
})

test('snapshots are compared by data, ACL and owner', () => {
  const left = treeOf(...['/same', '/gone', '/d', '/a', '/o'].map(path => create(path)))
  const right = treeOf(
    create('/d', { data: bytes('y') }),
    create('/a', { acl: [{ ...acl[0]!, perms: 3 }] }),
    create('/o', { ephemeral: true }),
    create('/new'),
    create('/same'),
  )
  deepEqual(Array.from(compareTrees(left, right, '/'), differenceText).sort(), [
    '+ /new',
    '- /gone',
    '~ /a  acl',
    '~ /d  data',
    '~ /o  owner',
  ])
})

test('the export of a snapshot has TTLs, counters and quotas, but no ephemeral or system znodes', () => {
  const database = treeOf(
    create('/a', { type: OpCode.createTtl, ttlMs: 2 ** 33 + 5 }),
    create('/a/live', { ephemeral: true }),
    create('/zookeeper/quota/a'),
    create('/zookeeper/quota/a/zookeeper_limits', { data: bytes('count=-1,bytes=0') }),
  )
  deepEqual([...znodesForExport(database, '/')].flat().slice(1), [
    {
      path: '/a',
      data: bytes('x'),
      acl: [{ perms: 1, scheme: 'ip', id: '::1' }],
      mode: undefined,
      ttlMs: 2 ** 33 + 5,
      sequence: 1,
      quota: { bytes: 0 },
    },
  ])
  for (const top of ['/a/live', '/none'])
    throws(() => [...znodesForExport(database, top)], /has no/)
})

test("Apache's formats of a snapshot have the stat, the sessions and the nesting", () => {
  const bodies: TxnBody[] = [
    { type: OpCode.createSession, timeoutMs: 40 },
    create('/a'),
    create('/a/b', { ephemeral: true }),
    setDataRecord(OpCode.setData, '/a', bytes('yz'), 6),
  ]
  const text = (withData: boolean, ...more: TxnBody[]) =>
    [...apacheSnapshotLines(treeOf(...bodies, ...more), 0n, withData, String)]
      .join(' ')
      .replaceAll(/\s+/g, ' ')
  match(text(false), /\/a cZxid = 0x00000100000002 ctime = 2 mZxid = \w+4 mtime = 4 pZxid = \w+3 /)
  match(
    text(false),
    /3 cversion = 1 dataVersion = 6 aclVersion = 0 ephemeralOwner = 0x0+ dataLength = 2 /,
  )
  match(text(true), /data = eXo= .* 0x0+7, 40, 1 ---- Last zxid: 0x100000004$/)
  match(text(true, { ...DELETE, path: '/a/b' }), /Last zxid: 0x100000005$/)
  partialDeepStrictEqual(JSON.parse([...apacheSnapshotJson(treeOf(...bodies), 0)].join('')), [
    [
      { name: '/' },
      [
        { name: 'a', asize: 2 },
        { name: 'b', asize: 1 },
      ],
    ],
  ])
})

test('the preview of a long value is cut between characters, or gives the whole size', () => {
  for (const start of ['', 'a', 'ab', 'abc']) {
    const text = start + '😀€'.repeat(1000)
    equal(bytesPreview(bytes(text)), `"${text.slice(0, 60)}…"`)
  }
  equal(bytesPreview(bytes('short')), '"short"')
  equal(bytesPreview(new Uint8Array(5000).fill(0x80)), '(5000 bytes)')
  equal(bytesPreview(null), '')
})
