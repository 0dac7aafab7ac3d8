/**
 * The dashboard with many znodes and many clients: it asks for and draws what it shows. It has a
 * port of its own and a log-in, as on Kubernetes.
 */
import { equal, ok } from 'node:assert/strict'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import type { Page } from 'playwright-core'
import { connect, op, type ZkClient } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { type Server, startServer } from '../harness/server.ts'
import { openBrowser } from '../peers/chromium.ts'
import { buildDashboard, TIMEOUT_MS } from './browser-setup.ts'

const CHILDREN = 100_000
const SESSIONS = 1000
const BATCH = 5000
/** The longest that the server grants: a busy machine ends no session. */
const PATIENT = { sessionTimeoutMs: 40_000 }
const SIZE_MAX_BYTES = 150_000

/** In the page: from outside the search might end before the button is found. */
const SEARCH_AND_STOP = `new Promise(resolve => {
  const button = text =>
    [...document.querySelectorAll('button')].find(each => each.textContent === text)
  const observer = new MutationObserver(() => {
    const stop = button('Stop')
    if (stop === undefined) return
    observer.disconnect()
    stop.click()
    resolve()
  })
  observer.observe(document.body, { subtree: true, childList: true })
  button('Search all').click()
})`

void describe('the dashboard with many znodes and clients', () => {
  let server: Server
  let page: Page
  let url = ''
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-page-'))
  const clients: ZkClient[] = []
  /** How long the page was busy at a time. */
  const longest = (): Promise<number> => page.evaluate<number>('Math.max(0, ...globalThis.busyMs)')

  before(async () => {
    const httpCredentials = { username: 'ann', password: 'secret' }
    for (const [name, text] of Object.entries(httpCredentials)) {
      writeFileSync(join(folder, name), text)
    }
    const [port] = await freePorts(1)
    url = `http://127.0.0.1:${port}/dashboard/`
    const cfg = {
      'admin.enableServer': true,
      'admin.serverAddress': '127.0.0.1',
      'dashboard.enabled': true,
      'dashboard.port': port ?? 0,
      'dashboard.credentials': folder,
      maxClientCnxns: 0,
      'jute.maxbuffer': 8 << 20,
    }
    const [started, browser] = await Promise.all([
      startServer('ours', { cfg }),
      openBrowser(),
      buildDashboard(),
    ])
    server = started
    const zk = await connect(server.connectString, PATIENT)
    clients.push(zk)
    await zk.create('/many', null)
    for (let at = 0; at < CHILDREN; at += BATCH) {
      const names = Array.from({ length: BATCH }, (_, i) => String(at + i).padStart(6, '0'))
      await zk.multi(names.map(name => op.create(`/many/n${name}`)))
    }
    clients.push(
      ...(await Promise.all(
        Array.from({ length: SESSIONS - 1 }, () => connect(server.connectString, PATIENT)),
      )),
    )
    page = await browser.newPage({ httpCredentials })
    page.setDefaultTimeout(TIMEOUT_MS)
    await page.addInitScript(`
      globalThis.busyMs = []
      new PerformanceObserver(list => {
        for (const { duration } of list.getEntries()) busyMs.push(duration)
      }).observe({ entryTypes: ['longtask'] })`)
  })
  after(async () => {
    await page?.context().browser()?.close()
    await Promise.all(clients.map(client => client.close()))
    await server?.stop()
    rmSync(folder, { recursive: true })
  })

  void test('of 100,000 children, only the visible ones are in the page', async t => {
    await page.goto(`${url}#/znodes/many/n050000`)
    await page.getByRole('treeitem', { name: 'n050000' }).waitFor()
    const lines = await page.getByRole('treeitem').count()
    ok(lines > 5 && lines < 100, `${lines} lines`)
    const tree = page.getByRole('tree')
    await tree.press('ArrowDown')
    await tree.press('Enter')
    await page.getByRole('heading', { name: '/many/n050001' }).waitFor()
    await tree.press('End')
    await page.getByRole('treeitem', { name: 'zookeeper' }).waitFor()
    await page.getByRole('searchbox').fill('99999')
    await page.getByRole('treeitem', { name: 'n099999' }).waitFor()
    t.diagnostic(`busy for ${Math.round(await longest())} ms at a time at most`)
  })

  void test('a search in all of them can be stopped', async () => {
    await page.getByRole('searchbox').fill('n0')
    await page.getByRole('button', { name: 'Search all' }).click()
    await page.getByText('Showing the first 1000').waitFor()
    await page.getByRole('searchbox').fill('no such name')
    await page.evaluate(SEARCH_AND_STOP)
    await page.getByRole('button', { name: 'Back to the tree' }).click()
    await page.getByRole('tree').waitFor()
  })

  void test('of 1,000 sessions one page is shown, and any can be found', async t => {
    await page.goto(`${url}#/sessions`)
    await page.getByText(/^1,0\d\d$/).waitFor()
    // With the head, and the table of watches.
    const rows = await page.getByRole('row').count()
    ok(rows <= 202, `${rows} rows`)
    const last = `0x${clients.at(-1)?.session?.id.toString(16)}`
    await page.getByLabel('Session, address or user').fill(last)
    await page.getByRole('cell', { name: last }).waitFor()
    await page.getByRole('heading', { name: 'Sessions 1', exact: true }).waitFor()
    t.diagnostic(`busy for ${Math.round(await longest())} ms at a time at most`)
  })

  void test('the page loads less than 150 KB', () => {
    // The editor is loaded only when it is needed, which editor.test.ts checks.
    const files = globSync('dist/dashboard/**/*.{html,js,css,svg}').filter(
      file => !file.includes('code-editor'),
    )
    const bytes = files.reduce((sum, file) => sum + gzipSync(readFileSync(file)).length, 0)
    equal(files.length, 4)
    ok(bytes < SIZE_MAX_BYTES, `${bytes} bytes`)
  })
})
