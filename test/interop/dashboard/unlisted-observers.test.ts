/**
 * The dashboard and `zk` with observers that no configuration lists. Like pods, the members have
 * their own addresses and equal ports.
 */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { LeaderLink, newServerId } from '../../../archive/io/leader-link.ts'
import { serverSource } from '../../../cli/io/members/top-sources.ts'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect } from '../../../client/io/index.ts'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import { readObservers } from '../../../lib/wire/status/admin-answers.ts'
import { readMemberReport } from '../../../lib/wire/status/member-report.ts'
import { PLAINTEXT } from '../../../node/io/links/link-security.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { Server } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { openBrowser } from '../peers/chromium.ts'
import { buildDashboard, TIMEOUT_MS } from './browser-setup.ts'

const VOTERS = [1, 2, 3]
/** Connections on loopback come from 127.0.0.1, so only the observer there can be found. */
const REACHABLE = 20
/** It follows an observer master, and another member answers at the address that it comes from. */
const HIDDEN = 21
const ALL = [...VOTERS, REACHABLE, HIDDEN]
const [client = 0, admin = 0, quorum = 0, election = 0, master = 0] = await freePorts(5)

function hostOf(id: number): string {
  return id === REACHABLE ? '127.0.0.1' : `127.0.0.${id + 1}`
}

function serverOf(myid: number): Server {
  const lines = [...VOTERS, myid].map(id => {
    const role = VOTERS.includes(id) ? 'participant' : 'observer'
    const line = `${hostOf(id)}:${quorum}:${election}:${role};${hostOf(id)}:${client}`
    return [`server.${id}`, line] as const
  })
  const cfg = {
    initLimit: 20,
    syncLimit: 15,
    clientPortAddress: hostOf(myid),
    'admin.enableServer': true,
    'admin.serverAddress': hostOf(myid),
    'dashboard.enabled': true,
    reconfigEnabled: true,
    observerMasterPort: myid === REACHABLE ? null : master,
    ...(!VOTERS.includes(myid) && { peerType: 'observer', 'observer.pinned': true }),
    ...Object.fromEntries(lines),
  }
  return new Server('ours', { cfg, myid }, client, admin)
}

async function printed(command: string, at: number = 1): Promise<string> {
  const line = `${command} --admin-port ${admin}`
  const { out, err, exitCode } = await typed(`${hostOf(at)}:${client}`, [line])
  equal(exitCode, 0, out + err)
  return out
}

function idsIn(table: string): readonly number[] {
  return (table.match(/^-?\d+(?= +127\.)/gm) ?? []).map(Number)
}

async function awaitCards(page: Page, ids: readonly number[]): Promise<void> {
  const areShown = async (): Promise<boolean> => {
    const titles = await page.locator('article h2').allTextContents()
    const shown = titles.map(title => Number.parseInt(title, 10))
    return shown.sort((a, b) => a - b).join() === ids.join()
  }
  await until(`the page shows members ${ids.join()}`, areShown, TIMEOUT_MS, 200)
}

void describe('observers without a server line', () => {
  const servers = new Map(ALL.map(id => [id, serverOf(id)]))
  let archiver: LeaderLink
  let browser: Browser
  let page: Page

  before(async () => {
    const ask = async (id: number, command: string) =>
      (await new AdminClient(`${hostOf(id)}:${admin}`).ask(command)) ?? {}
    await buildDashboard()
    for (const server of servers.values()) await server.launch()
    browser = await openBrowser()
    page = await browser.newPage()
    for (const id of ALL) {
      const isServing = async () => readMemberReport(await ask(id, 'zabstate')).isBroadcasting
      await until(`member ${id} serves`, isServing, 2 * TIMEOUT_MS, 200)
    }
    const leader = Number((await ask(1, 'leader'))['leader_id'])
    archiver = new LeaderLink(
      { host: hostOf(leader), port: quorum },
      { addresses: () => [], security: PLAINTEXT, silentMs: TIMEOUT_MS },
      { serverId: newServerId(), tip: undefined },
      { transaction: () => {}, upToDate: () => {}, heard: () => {} },
    )
    await until('the leader lists the archiver', async () =>
      readObservers(await ask(leader, 'observers')).some(({ id }) => !ALL.includes(id)),
    )
  })
  after(async () => {
    archiver?.close(new Error('the test has ended'))
    await browser?.close()
    for (const server of servers.values()) await server.stop()
  })

  void test('status and doctor include them, and name the one that cannot be asked', async () => {
    const status = await printed('status')
    deepEqual(idsIn(status), ALL)
    match(status, /^20 +127.0.0.1 +observer +\d+ +0x\w+ +0 +-$/m)
    match(status, /^21 +127.0.0.1 +observer +- +- +- +-$/m)
    match(status, /^Not checked: observer 21\. .*\nQuorum: 3 of 3 voters serve; 1 of them/m)
    deepEqual(idsIn(await printed('status', REACHABLE)), ALL)
    const doctor = await printed('doctor --quick')
    match(doctor, /forceSync is off on .* and 20\./)
    match(doctor, /^Not checked: observer 21\./m)
  })

  void test('top finds a busy client of an observer', async () => {
    const zk = await connect(`${hostOf(REACHABLE)}:${client}`)
    const top = printed('top --once')
    try {
      while ((await Promise.race([top, pause(10)])) === undefined) await zk.exists('/hot')
    } finally {
      await zk.close()
    }
    const out = await top
    deepEqual(idsIn(out), ALL)
    match(out, /^20 +127.0.0.1 +observer +\d+ +1 +[1-9]/m)
    match(out, / 20 +0x14\w+ [^]*\/hot$/m)
    match(out, /^No clients and paths of member 21: /m)
  })

  void test('the pages of an observer and a voter show them, without links', async () => {
    for (const id of [REACHABLE, 1]) {
      await page.goto(`http://${hostOf(id)}:${admin}/dashboard/`)
      await awaitCards(page, ALL)
      await page.getByText('No metrics from member 21').waitFor()
      const card = page.getByRole('article', { name: 'Member 20' })
      await card.getByText('Utilization').waitFor()
      equal(await card.getByRole('link').count(), 0)
    }
  })

  void test('observers that stop disappear, and are not reported as failures', async () => {
    const settings = { server: `${hostOf(1)}:${client}`, options: {} }
    const top = await serverSource(settings, undefined, [admin])
    equal((await top.loads()).length, ALL.length)
    for (const id of [HIDDEN, REACHABLE]) await servers.get(id)!.terminate()
    await awaitCards(page, VOTERS)
    doesNotMatch(await page.getByRole('region', { name: 'Events' }).innerText(), /member 2[01]/)
    deepEqual(idsIn(await printed('status')), VOTERS)
    equal((await top.loads()).length, VOTERS.length)
  })
})
