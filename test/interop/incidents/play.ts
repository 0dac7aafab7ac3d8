/** Plants an incident, and compares the first finding of every tool with its cause. */
import assert from 'node:assert/strict'
import { WebSocket } from 'ws'
import { mostUrgentAdvice } from '../../../dashboard/state/ensemble.ts'
import {
  addChartSample,
  applyLiveMessage,
  INITIAL_LIVE_STATE,
} from '../../../dashboard/state/live.ts'
import type { Diagnosis } from '../../../lib/verdicts/findings/finding.ts'
import type { LiveMessage } from '../../../lib/wire/status/live.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { pause } from '../harness/wait.ts'
import { INCIDENTS } from './incidents.ts'
import { IncidentSite, PAGE_LOGIN } from './site.ts'

/** Lost packets take longest to show. */
const NOTICED_MS = 120_000
/** The members' figures change from moment to moment, so the other tools get a few tries. */
const AGREED_MS = 40_000
/** `zk doctor` gives this advice to every ensemble whose root is open. */
const ADVICE = /^root-/

/** Rejects unless all tools name the cause first. Returns what `zk status` has said. */
export async function play(name: string, isSecured: boolean): Promise<string> {
  const incident = INCIDENTS[name]!
  const cause = (isSecured ? incident.firstIfSecured : undefined) ?? incident.first
  await using site = new IncidentSite(isSecured)
  await site.start(incident.settings, incident.observerJvm)
  const page = openPage(site, site[incident.pageOf ?? 'leader'])
  await incident.plant(site)
  const expect = async (
    tool: string,
    ask: () => Promise<string>,
    limitMs: number,
    first = cause,
  ) => {
    const ids = (_: string, role: 'sick' | 'other' | 'leader'): string => String(site[role].id)
    const pattern = new RegExp(first?.replace(/\$(sick|other|leader)/g, ids) ?? '^$', 's')
    // A healthy ensemble must look healthy at once.
    const endMs = performance.now() + (first === undefined ? 0 : limitMs)
    let said = await ask()
    while (!pattern.test(said) && performance.now() < endMs) said = await pause(4000).then(ask)
    assert.ok(pattern.test(said), `${tool} says "${said}" instead of ${pattern}`)
    return said
  }
  const firstOf = async (...args: readonly string[]): Promise<string> => {
    const { out } = await site.zk('--json', ...args)
    const { findings } = JSON.parse(out) as Partial<Diagnosis>
    if (findings === undefined) return out
    const found = findings.find(({ check }) => !ADVICE.test(check))
    return found === undefined ? '' : `${found.text} ${found.remedy}`
  }
  const said = await expect('zk status', () => firstOf('status'), NOTICED_MS)
  const status = await site.zk('status')
  assert.equal(status.exitCode, incident.fails === true ? 1 : 0, status.out)
  assert.doesNotMatch(status.out, /needs zkcluster 0\.8\.0/, 'all members run this release')
  await expect('zk doctor', () => firstOf('doctor', '--quick'), AGREED_MS)
  if (incident.isHarmless === true) {
    for (const args of [
      ['doctor', '--quick'],
      ['ok-to-stop', '1'],
      ['status', '--wait', '20'],
    ]) {
      const { out, exitCode } = await site.zk(...args)
      assert.equal(exitCode, 0, out)
    }
  }
  let reports = 0
  const report = async (): Promise<string> => {
    const { out } = await site.zk('report', '--output', site.file(`report-${++reports}`))
    assert.doesNotMatch(out, /password-of/)
    if (isSecured) assert.doesNotMatch(out, /need a login/)
    const first = /What is wrong:\n- (.*(?:\n {2}.*)*)/.exec(out)?.[1] ?? out
    return first.startsWith('Nothing was found') ? '' : first
  }
  await expect('zk report', report, AGREED_MS)
  await expect('the dashboard', page, AGREED_MS, incident.onPage ?? cause)
  return status.out.split('\n\n').slice(1).join('\n').trim() || said
}

/** Follows a member's live state as the page does. The result returns the heading, unless it's good. */
function openPage(site: IncidentSite, { ports }: Member): () => Promise<string> {
  let live = INITIAL_LIVE_STATE
  const url = `${site.isSecured ? 'wss' : 'ws'}://127.0.0.1:${ports.admin}/live`
  const socket = new WebSocket(url, site.isSecured ? { ...site.tls, auth: PAGE_LOGIN } : {})
  let failure: string | undefined
  socket.on('error', error => (failure = error.message))
  socket.on('message', (data: Buffer) => {
    live = applyLiveMessage(live, JSON.parse(data.toString()) as LiveMessage)
  })
  const timer = setInterval(() => (live = addChartSample(live, Date.now())), 1000)
  site.cleanups.defer(() => {
    clearInterval(timer)
    socket.terminate()
  })
  return () => {
    const { tone, text, action = '' } = mostUrgentAdvice(live)
    return Promise.resolve(failure ?? (tone === 'good' ? '' : `${text} ${action}`))
  }
}
