/** Incidents that no single server shows, so that the tools must compare the servers. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { WebSocket } from 'ws'
import { typed } from '../../../cli/io/testing/run.ts'
import { liveFindings } from '../../../dashboard/state/findings.ts'
import { applyLiveMessage, INITIAL_LIVE_STATE } from '../../../dashboard/state/live.ts'
import type { Diagnosis } from '../../../lib/verdicts/findings/finding.ts'
import type { LiveMessage } from '../../../lib/wire/status/live.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import type { ServerKind } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { VotersSite } from '../restarts/voters-site.ts'

const THREE = [1, 2, 3]
const FIVE = [1, 2, 3, 4, 5]
const NOTICED_MS = 40_000

function addresses(members: readonly Member[], host: string = '127.0.0.1'): string {
  return members.map(({ port }) => `${host}:${port}`).join()
}

/** Expects that all three commands name this problem first. */
async function expectProblem(
  servers: string,
  first: RegExp,
  statusExitCode: number,
): Promise<void> {
  for (const [line, code] of [
    ['status', statusExitCode],
    ['doctor --quick', 1],
  ] as const) {
    const { out, exitCode } = await typed(servers, [line], { isJson: true })
    const [found] = (JSON.parse(out) as Diagnosis).findings
    assert.doesNotMatch(out, /has two voters/)
    assert.match(found?.text ?? '', first, `${line}: ${out}`)
    assert.deepEqual([found?.level, exitCode], ['problem', code], `${line}: ${out}`)
  }
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-report-'))
  try {
    const { out, err } = await typed(servers, [`report --output ${join(folder, 'report')}`])
    assert.match(
      /What is wrong:\n- (.*)/.exec(out)?.[1] ?? out + err,
      /connect string names|need not overlap/,
      out + err,
    )
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function expectOneEnsemble(servers: string, voters: number): Promise<void> {
  const { out, exitCode } = await typed(servers, ['status'])
  assert.doesNotMatch(out, /^(Problem|Warning)|same ensemble|which voters/m)
  assert.match(out, new RegExp(`^Quorum: ${voters} of ${voters} voters serve`, 'm'))
  assert.equal(exitCode, 0, out)
}

async function expectOnPage({ ports }: Member, first: RegExp): Promise<void> {
  let live = INITIAL_LIVE_STATE
  const socket = new WebSocket(`ws://127.0.0.1:${ports.admin}/live`)
  socket.on('message', (data: Buffer) => {
    live = applyLiveMessage(live, JSON.parse(data.toString()) as LiveMessage)
  })
  try {
    const isShown = (): boolean => first.test(liveFindings(live).findings[0]?.text ?? '')
    await until(`the dashboard says ${first}`, isShown, NOTICED_MS, 200)
  } finally {
    socket.terminate()
  }
}

/** Each case runs with our servers and with Apache's, unless it needs what only ours have. */
export const COMPARISONS: Readonly<Record<string, (kind: ServerKind) => Promise<string>>> = {
  'three-standalone-servers': kind =>
    VotersSite.play(async site => {
      const servers = site.members(...THREE)
      site.list(THREE, [])
      await site.site.serve(servers)
      await expectOneEnsemble(
        `${addresses(site.members(1))},${addresses(site.members(1), 'localhost')}`,
        1,
      )
      // All three have the same zxid, apart from the sessions of the last command.
      await expectProblem(addresses(site.members(2, 3)), /names 2 standalone servers/, 1)
      await expectProblem(addresses(servers), /names 3 standalone servers/, 1)
      site.story.push((await typed(addresses(servers), ['status'])).out)
    }, kind),

  'two-ensembles': kind =>
    VotersSite.play(async one => {
      await VotersSite.play(async other => {
        await Promise.all([one, other].map(({ site }) => site.begin()))
        await expectOneEnsemble(addresses(one.members(...THREE), 'localhost'), 3)
        // The ids don't repeat, and so look like those of one ensemble.
        const servers = addresses([...one.members(1, 2), ...other.members(3)])
        const [a, b, c] = servers.split(',')
        const groups = new RegExp(
          `2 separate ensembles.* ${a} and ${b} belong to one ensemble. ${c} belongs to another`,
        )
        await expectProblem(servers, groups, 1)
        assert.equal((await typed(servers, ['ok-to-stop 1'])).exitCode, 2)
        one.story.push((await typed(servers, ['status'])).out)
      }, kind)
    }, kind),

  'three-and-five-voters': kind =>
    VotersSite.play(async site => {
      const [metricsPort = 0] = await freePorts(1)
      const watched = {
        'dashboard.enabled': true,
        'metricsProvider.className':
          'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
        'metricsProvider.httpPort': metricsPort,
      }
      site.list(THREE, THREE)
      site.list([4, 5], FIVE)
      if (kind === 'ours') site.site.settings = watched
      site.list([1], THREE)
      await site.site.serve(site.members(...THREE))
      const gauge = async (): Promise<string> =>
        /^zkcluster_voter_lists_differ\{quorums="disjoint",?\} (\d)/m.exec(
          (await http(metricsPort, '/metrics')).text,
        )?.[1] ?? 'none'
      if (kind === 'ours') assert.equal(await gauge(), '0')
      await site.site.serve(site.members(4, 5))
      const first = new RegExp(
        'need not overlap.* Members 1, 2 and 3 count the voters 1, 2 and 3. ' +
          'Members 4 and 5 count the voters 1, 2, 3, 4 and 5.',
      )
      await expectProblem(addresses(site.members(...FIVE)), first, 0)
      await expectProblem(addresses(site.members(5)), first, 0)
      site.story.push((await site.zk('status')).out)
      if (kind !== 'ours') return
      // Only the votes that member 1 has received show that there are other members.
      await expectProblem(addresses(site.members(1)), first, 0)
      await expectOnPage(site.site.member(1), first)
      assert.equal(await gauge(), '1')
      await site.site.stop(site.members(4, 5))
      await until('the metric is 0 again', async () => (await gauge()) === '0', NOTICED_MS, 200)
    }, kind),
}
