import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { openBrowser } from '../peers/chromium.ts'
import { buildDashboard, TIMEOUT_MS } from './browser-setup.ts'

void test("an open page asks for a login when the dashboard's password changes", async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-page-login-'))
  for (const [name, text] of Object.entries({ username: 'ops', password: 'old', next: 'new' })) {
    writeFileSync(join(folder, name), text)
  }
  const cfg = {
    'admin.enableServer': true,
    'dashboard.enabled': true,
    'dashboard.credentials': folder,
  }
  const [server, browser] = await Promise.all([
    startServer('ours', { cfg }),
    openBrowser(),
    buildDashboard(),
  ])
  t.after(async () => {
    await Promise.all([browser.close(), server.stop()])
    rmSync(folder, { recursive: true })
  })
  await until('the AdminServer runs', () => server.log.includes('"event":"serving"'), TIMEOUT_MS)
  const page = await browser.newPage({ httpCredentials: { username: 'ops', password: 'old' } })
  page.setDefaultTimeout(TIMEOUT_MS)
  await page.goto(`http://127.0.0.1:${server.adminPort}/dashboard/#/znodes/`)
  await page.getByRole('treeitem', { name: 'zookeeper' }).waitFor()
  const asked = page.waitForResponse(response => response.status() === 401)
  renameSync(join(folder, 'next'), join(folder, 'password'))
  await asked
  await page.getByRole('treeitem', { name: 'zookeeper' }).waitFor({ state: 'detached' })
})
