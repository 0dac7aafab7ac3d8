/** The dashboard of a member with the operator's `auth.required` and `auth.closeRoot`. */
import { test } from 'node:test'
import { until } from '../harness/wait.ts'
import { Scene } from '../operator/operator-setup.ts'
import { openBrowser } from '../peers/chromium.ts'
import { buildDashboard, TIMEOUT_MS } from './browser-setup.ts'

void test('the page asks for a log-in, and shows the znodes after it', async t => {
  const cfg = { 'admin.enableServer': true, 'dashboard.enabled': true }
  const auth = { required: true, closeRoot: true }
  const [scene, browser] = await Promise.all([
    Scene.open({ auth }, cfg),
    openBrowser(),
    buildDashboard(),
  ])
  t.after(() => Promise.all([browser.close(), scene.close()]))
  scene.user('apps/shop')
  scene.node('apps/shop', '/shop', { acl: [{ user: 'shop' }] })
  await scene.pass()
  const page = await browser.newPage()
  page.setDefaultTimeout(TIMEOUT_MS)
  await page.goto(`http://127.0.0.1:${scene.server.adminPort}/dashboard/#/znodes/`)
  await page
    .getByText(/require clients to authenticate/)
    .first()
    .waitFor()
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByLabel('User').fill('shop')
  await page.getByLabel('Use SASL').check()
  await page.getByLabel('Password').fill('wrong')
  await page.getByLabel('Password').press('Enter')
  await page.getByRole('dialog').getByText('Wrong user or password.').waitFor()
  await until('the member has the user', () => /SASL users changed/.test(scene.server.logTail()))
  await page.getByLabel('Password').fill(scene.loginOf('apps/shop').password)
  await page.getByLabel('Password').press('Enter')
  await page.getByRole('treeitem', { name: 'shop' }).waitFor()
})
