import { deepEqual, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { ZkClient } from '../../client/client.ts'
import { parseAcl } from '../acl-text.ts'
import { checkRoot } from './root.ts'

const OPEN = 'world:anyone:cdrwa'
const ADMIN = 'digest:admin:hash:cdrwa'

/** The report for a tree of a root and top znodes with these ACLs. */
async function reportOf(root: string, tops: Record<string, string> = {}) {
  const zk = {
    withChroot: () => zk,
    getAcl: async (path: string) => ({ acl: parseAcl(tops[path.slice(1)] ?? root) }),
    getChildren: async () => ({ children: Object.keys(tops) }),
  }
  return checkRoot(zk as unknown as ZkClient)
}

async function findingsOf(root: string, tops: Record<string, string> = {}) {
  return (await reportOf(root, tops)).findings
}

test("a root for SASL users is reported as unchecked if the application's user is unknown", async () => {
  const { unchecked } = await reportOf('sasl:kafka:cdrwa,world:anyone:r', { hbase: OPEN })
  match(unchecked.join(), /^whether HBase's masters may create \/hbase at their next start/)
  deepEqual((await reportOf('sasl:hbase:c', { hbase: 'sasl:hbase:cdrwa' })).unchecked, [])
})

test('the remedy for an open root ends the warning, and lets applications create and delete', async () => {
  const [finding] = await findingsOf(OPEN)
  const [, acl = ''] = /`zk setAcl \/ (\S+)`/.exec(finding?.remedy ?? '') ?? []
  match(acl, /world:anyone:cd/)
  deepEqual(await findingsOf(acl, { hbase: OPEN, 'yarn-leader-election': OPEN }), [])
})

test('a root that would stop HBase or YARN at their next start is named', async () => {
  const cases = [
    [`${ADMIN},world:anyone:r`, { hbase: OPEN }, true],
    [`${ADMIN},world:anyone:r`, { 'yarn-leader-election': OPEN }, true],
    [`${ADMIN},world:anyone:r`, { solr: OPEN, 'hadoop-ha': OPEN }, false],
    ['sasl:authenticated:r', { 'hbase-secure': 'sasl:hbase:cdrwa' }, true],
    ['sasl:hbase:r,sasl:kafka:cdrwa', { hbase: 'sasl:hbase:cdrwa,world:anyone:r' }, true],
    ['sasl:authenticated:r,sasl:hbase:c', { hbase: 'sasl:hbase:cdrwa' }, false],
    ['sasl:authenticated:cr', { hbase: 'sasl:hbase:cdrwa' }, false],
    ['sasl:yarn:cdrwa', { 'yarn-leader-election': OPEN }, false],
    ['ip:10.0.0.0/8:c', { hbase: 'sasl:hbase:cdrwa' }, false],
  ] as const
  for (const [root, tops, isNamed] of cases) {
    const checks = (await findingsOf(root, tops)).map(({ check }) => check)
    deepEqual(checks, isNamed ? ['root-create'] : [], `${root} above ${JSON.stringify(tops)}`)
  }
})
