/** The dashboard says nothing false, not even for a moment, and its lists can be searched. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import type { BrowserContextOptions, Locator, Page } from 'playwright-core'
import { member as fakeMember } from '../../../dashboard/testing/members.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { AddWatchMode, CreateMode } from '../../../lib/wire/opcodes.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { checkDiskSupport } from '../faults/small-disk.ts'
import { type Client, ok } from '../harness/client.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { startServer } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { IncidentSite } from '../incidents/site.ts'
import { Scene, TIMEOUT_MS } from './browser-setup.ts'

/** Reports every statement that enters the page, also one that is replaced before it is drawn. */
const RECORD = `
  const STATEMENTS = '.advice, .alert, .link-state, .quorum, .member.none, .notice, .pager span'
  const seen = new Set()
  new MutationObserver(() => {
    for (const element of document.querySelectorAll(STATEMENTS)) {
      const text = element.textContent
      if (seen.has(text) || element.closest('[hidden]')) continue
      seen.add(text)
      window.recordStatement(text)
    }
  }).observe(document, { subtree: true, childList: true, characterData: true })`

const NO_QUORUM = /No quorum|No leader|cannot write|zk recover|\d missing|electing/
/** No session of these tests expires while the test needs it. */
const PATIENT = { timeOut: 60_000 }

let scene: Scene
let leader: Member
let follower: Member
let observer: Member
let startedAtMs: number

before(async () => {
  scene = await Scene.open()
  leader = await scene.ensemble.leader()
  follower = scene.ensemble.members.find(member => member !== leader)!
  observer = scene.ensemble.member(4)
  startedAtMs = performance.now()
})
after(() => scene?.close())

interface Recorded {
  readonly page: Page
  /** All statements so far, one on each line. */
  readonly said: () => string
}

async function record(t: TestContext, options: BrowserContextOptions = {}): Promise<Recorded> {
  const page = await scene.browser.newPage(options)
  t.after(() => page.close())
  page.setDefaultTimeout(TIMEOUT_MS)
  const statements: string[] = []
  await page.exposeFunction('recordStatement', (text: string) => statements.push(text))
  await page.addInitScript(RECORD)
  return { page, said: () => statements.join('\n') }
}

async function open(t: TestContext, member: Member, view: string = ''): Promise<Recorded> {
  const recorded = await record(t)
  await recorded.page.goto(`${scene.urlOf(member)}/dashboard/#/${view}`)
  return recorded
}

async function session(t: TestContext, member: Member): Promise<Client> {
  const client = await member.connect(PATIENT)
  t.after(() => client.close().catch(() => undefined))
  return client
}

const panel = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true })
const card = (page: Page, { id }: Member): Locator =>
  page.getByRole('article', { name: `Member ${id}` })

async function hasRows(list: Locator, expected: readonly RegExp[]): Promise<void> {
  const isSo = async (): Promise<boolean> => {
    const rows = await list.locator('tbody tr').allInnerTexts()
    return (
      rows.length === expected.length && expected.every(each => rows.some(row => each.test(row)))
    )
  }
  await until(`the rows are ${expected.join()}`, isSo, TIMEOUT_MS)
}

void test('a page on a follower waits for all members before it judges', async t => {
  const { page, said } = await open(t, follower)
  await page.getByText('3 of 3 voters active').waitFor()
  doesNotMatch(said(), NO_QUORUM)
  match(said(), /Waiting for/)
})

void test('a frozen member is not left out of a first, green headline', async t => {
  await observer.server.suspend()
  t.after(() => observer.server.resume())
  const { page, said } = await open(t, leader)
  await page.getByText('Member 4 does not answer.').waitFor()
  doesNotMatch(said(), /All \d members|The only voter/)
  doesNotMatch(said(), NO_QUORUM)
  await page.locator('code', { hasText: 'zk report' }).waitFor()
  doesNotMatch(said(), /`/)
})

void test('a session opens to its znodes and watches, also without a connection', async t => {
  const holder = await leader.connect(PATIENT)
  const id = hex(holder.session.sessionId)
  ok(await holder.create('/held', { flags: CreateMode.ephemeral }))
  ok(await holder.exists('/held', true))
  const { page } = await open(t, follower, 'znodes/held')
  await page.getByRole('link', { name: id }).click()
  await hasRows(panel(page, 'Ephemeral znodes'), [/^\/held$/])
  await hasRows(panel(page, 'Watches'), [new RegExp(`^/held\t${id}\t${leader.id}\tdata$`)])
  holder.destroy()
  await page.getByRole('link', { name: 'Sessions' }).click()
  await page.getByLabel('Session, address or user').fill('/held')
  await hasRows(panel(page, 'Sessions'), [new RegExp(`^${id}\tno connection found`)])
  await panel(page, 'Sessions').getByRole('link', { name: id }).click()
  await hasRows(panel(page, 'Ephemeral znodes'), [/^\/held$/])
  await page.goBack()
  equal(await page.getByLabel('Session, address or user').inputValue(), '/held')
})

void test('watches are found by a part of their path, and have their true kind', async t => {
  const [near, far] = [await session(t, follower), await session(t, leader)]
  for (const path of ['/locks', '/app']) ok(await near.create(path))
  ok(await near.getChildren('/locks', true))
  ok(await far.addWatch('/locks/a', AddWatchMode.persistent))
  for (const each of [near, far]) ok(await each.addWatch('/app', AddWatchMode.persistentRecursive))
  const { page, said } = await open(t, follower, 'sessions')
  const locks = [/^\/locks\t.*\tchildren$/, /^\/locks\/a\t.*\tpersistent$/]
  const above = [follower, leader].map(({ id }) => new RegExp(`^/app\t.*\t${id}\trecursive$`))
  const filter = page.getByLabel('Znode or subtree')
  for (const [text, rows] of [
    ['/lock', locks],
    ['/app/deep/below', above],
    ['/locks/', locks],
  ] as const) {
    await filter.fill(text)
    await hasRows(panel(page, 'Watches'), rows)
  }
  await filter.fill('/x'.repeat(5000))
  await page.getByText('the filter is too long').waitFor()
  await filter.fill('/app')
  await hasRows(panel(page, 'Watches'), above)
  doesNotMatch(said(), /Reconnecting|not responding/)
})

void test('a list that shrinks shows its last page', async t => {
  const watch = async (name: string, count: number): Promise<Client> => {
    const client = await session(t, follower)
    for (let i = 0; i < count; i++) await client.exists(`/many/${name}${i}`, true)
    return client
  }
  await watch('stays', 130)
  const leaving = await watch('leaves', 120)
  const { page, said } = await open(t, follower, 'sessions')
  const watches = panel(page, 'Watches')
  await page.getByLabel('Znode or subtree').fill('/many')
  await watches.getByRole('heading', { name: 'Watches 250' }).waitFor()
  for (const range of ['101–200', '201–250']) {
    await watches.getByRole('button', { name: 'Next' }).click()
    await watches.getByText(range).waitFor()
  }
  await leaving.close()
  await watches.getByText('101–130').waitFor()
  equal(await watches.locator('tbody tr').count(), 30)
  doesNotMatch(said(), /201–1/)
})

void test('Top says that the load of a member is missing', async t => {
  const { page } = await record(t)
  const rates = { requests: 9, writes: 0, bytes: 0, watches: 0, events: 0 }
  const clients = [{ member: 1, address: 'app:1', session: '0x1', ...rates }]
  await page.routeWebSocket(/live$/, socket => {
    const members = [fakeMember(1, 'leading'), fakeMember(2, 'following')]
    socket.send(JSON.stringify({ type: 'state', self: 1, members, events: [] }))
    socket.onMessage(text => {
      const answer = { type: 'answer', id: JSON.parse(String(text)).id, isMeasured: false }
      socket.send(JSON.stringify({ ...answer, clients, paths: [], missing: [] }))
    })
  })
  await page.goto(`${scene.urlOf(follower)}/dashboard/#/top`)
  await page.getByText('so its load is missing').waitFor()
  await page.getByRole('link', { name: '0x1' }).waitFor()
})

void test('Events says for how long no page was open', async t => {
  // No page has been open on the observer before, and a shorter time would count as a reload.
  await pause(Math.max(0, startedAtMs + 5000 - performance.now()))
  const { page } = await open(t, observer)
  await panel(page, 'Events').getByText('no page was open for').waitFor()
})

void test('failed leaders do not count against a member that has never failed', async t => {
  const { page, said } = await open(t, observer)
  let failed = leader
  for (let i = 0; i < 3; i++) {
    await page.getByText('3 of 3 voters active').waitFor()
    failed = await scene.ensemble.leader()
    await failed.server.kill()
    await page.getByText(`Member ${failed.id} is down.`).first().waitFor()
    await scene.ensemble.awaitLeader(failed)
    // Later on, it is true that a restarted member doesn't serve yet.
    if (i === 0) doesNotMatch(said(), /do(es)? not serve|behind the leader/)
    if (i === 2) {
      await page.getByText(/keeps losing its leader|dropping out/).waitFor()
      doesNotMatch(await page.getByRole('main').innerText(), /dropping out/)
    }
    await failed.server.launch()
    await scene.ensemble.awaitServing()
  }
  const crashes = page.getByText('Each new leader crashes.')
  await crashes.waitFor()
  await failed.server.kill()
  await card(page, failed).getByText('Down').waitFor()
  equal(await crashes.count(), 1)
  doesNotMatch(said(), /dropping out|accepts no new connections/)
})

void test('the last report is marked as outdated when all members are dead', async t => {
  const { page } = await open(t, observer)
  await card(page, observer).waitFor()
  await scene.ensemble.killAll()
  for (const member of scene.ensemble.members)
    await card(page, member).getByText('Outdated').waitFor()
  doesNotMatch(await panel(page, 'Members').innerText(), /in sync|voters active/)
  await page.getByRole('link', { name: 'Load', exact: true }).click()
  equal(await page.getByRole('columnheader').first().innerText(), 'Outdated')
})

void test('a member that comes back with another password asks for a login', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-page-login-'))
  writeFileSync(join(folder, 'username'), 'ops')
  writeFileSync(join(folder, 'password'), 'old')
  const cfg = { 'admin.enableServer': true, 'dashboard.enabled': true }
  const server = await startServer('ours', { cfg: { ...cfg, 'dashboard.credentials': folder } })
  t.after(async () => {
    await server.stop()
    rmSync(folder, { recursive: true })
  })
  await until('the AdminServer runs', () => server.log.includes('"event":"serving"'), TIMEOUT_MS)
  const { page } = await record(t, { httpCredentials: { username: 'ops', password: 'old' } })
  await page.goto(`http://127.0.0.1:${server.adminPort}/dashboard/`)
  const logins: number[] = []
  page.on('response', each => each.request().isNavigationRequest() && logins.push(each.status()))
  for (const password of ['old', 'new']) {
    await page.getByText('Live', { exact: true }).waitFor()
    deepEqual(logins, [])
    await server.kill()
    await page.getByText('Reconnecting').waitFor()
    writeFileSync(join(folder, 'password'), password)
    await server.start()
  }
  await until('the page asks for a login', () => logins.includes(401), TIMEOUT_MS)
})

const skip = checkNamespaceSupport() ?? checkDiskSupport() ?? false

void test('a leader that drops new connections is shown with a warning', { skip }, async t => {
  await using site = new IncidentSite(false)
  await site.start({ syncLimit: 15 })
  const zk = await site.session(site.other)
  const pages: Recorded[] = []
  await site.machineOf(site.leader).drop(['iifname != "lo" tcp flags & (syn | ack) == syn'])
  for (const { ports } of [site.other, site.observer]) {
    const recorded = await record(t)
    // The page would look for another member when its own stops.
    site.cleanups.defer(() => recorded.page.close())
    pages.push(recorded)
    await recorded.page.goto(`http://127.0.0.1:${ports.admin}/dashboard/`)
  }
  for (const { page } of pages) {
    const warning = `Member ${site.leader.id} is running, but accepts no new connections from here.`
    await page.getByText(warning).waitFor()
    await card(page, site.leader).getByText('Leader').waitFor()
  }
  // The page takes five seconds without a leader for the loss of the quorum.
  await pause(6000)
  await zk.create('/written')
  for (const { said } of pages) doesNotMatch(said(), NO_QUORUM)
})
