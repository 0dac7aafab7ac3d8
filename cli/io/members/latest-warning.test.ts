import { doesNotMatch, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { LineLog } from '../../../lib/base/line-log.ts'
import { judgeEnsembleStatus } from '../../status/status.ts'
import { statusText } from '../../status/status-text.ts'
import { quoteLatestWarning, withLeaderWarnings } from './latest-warning.ts'

test('a member that is out for an unknown reason is quoted, and no suspects are listed', () => {
  const lines: string[] = []
  const write = (line: string): void => void lines.push(line)
  const facts = { myid: 3 }
  const log = new LineLog({ level: 'info', isTerminal: false, write, wallMs: () => 0, facts })
  log.warn('an older one')
  log.error('the epoch cannot be stored', { error: 'EIO' })
  log.warn('SASL failed', { client: '10.0.0.1:5' })
  log.warn('configuration', { warning: 'purging is off' })
  log.info('looking')
  equal(quoteLatestWarning(lines, 3_600_000), undefined)

  const joinTrouble = 'it has no connection to the election port of member 1'
  const out = {
    srvr: 'This ZooKeeper instance is not currently serving requests\n',
    troubles: { joinTrouble, joinTroubleKind: 'electionPort' } as const,
    warning: quoteLatestWarning(lines, 5000),
  }
  const answers = [{ srvr: 'Mode: leader\n' }, { srvr: 'Mode: follower\n' }, out]
  const rows = answers.map((each, i) => ({ id: i + 1, server: `zk${i}:1`, isVoter: true, ...each }))
  match(
    statusText(judgeEnsembleStatus(rows)),
    /cannot join: .*latest warning of member 3 was 5 s.* ago: "the epoch cannot be stored \(error: EIO\)".*Test that port/s,
  )
})

test('the leader is quoted only about the member that is out', async () => {
  const lines: string[] = []
  const write = (line: string): void => void lines.push(line)
  const log = new LineLog({ level: 'info', isTerminal: false, write, wallMs: Date.now, facts: {} })
  log.warn('a member is refused', { member: 3, reason: 'it lacks the secret' })
  log.info('quorum link down', { member: 3 })
  log.warn('a member is slow', { member: 2 })
  const send = async () => ({ status: 200, text: JSON.stringify({ lines }) })
  const admin = { address: 'zk0:8080', ask: async () => undefined, send }
  const out = 'This ZooKeeper instance is not currently serving requests\n'
  const answers = [{ srvr: 'Mode: leader\n', admin }, { srvr: 'Mode: follower\n' }, { srvr: out }]
  const rows = answers.map((each, i) => ({ id: i + 1, server: `zk${i}:1`, isVoter: true, ...each }))
  const text = statusText(await withLeaderWarnings(judgeEnsembleStatus(rows), 'digest a:b'))
  match(text, /leader's latest warning about member 3 was .*refused .*it lacks the secret/)
  doesNotMatch(text, /is slow/)
})
