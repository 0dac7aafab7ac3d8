/** The editor stores the bytes that the user meant, and changes only what the user has seen. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { after, afterEach, beforeEach, test } from 'node:test'
import { gunzipSync, gzipSync, inflateSync } from 'node:zlib'
import type { Page } from 'playwright-core'
import { connect, digestAcl, OPEN, op, Perms } from '../../../client/io/index.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { openBrowser } from '../peers/chromium.ts'
import { buildDashboard, TIMEOUT_MS } from './browser-setup.ts'
import { save } from './editing.ts'
import { PageLink } from './page-link.ts'

const cfg = {
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  'dashboard.enabled': true,
  'dashboard.writable': true,
  maxSessionTimeout: 60_000,
}
const [server, browser] = await Promise.all([
  startServer('ours', { cfg }),
  openBrowser(),
  buildDashboard(),
])
const auth = [{ scheme: 'digest', auth: 'ann:secret' }]
const zk = await connect(server.connectString, { auth, sessionTimeoutMs: 60_000 })
const context = await browser.newContext({ permissions: ['clipboard-read', 'clipboard-write'] })
context.setDefaultTimeout(TIMEOUT_MS)
const ANN = [digestAcl('ann', 'secret')]
let page: Page
let link: PageLink
let errors: string[]

beforeEach(async () => {
  ;[page, link, errors] = [await context.newPage(), new PageLink(), []]
  page.on('pageerror', error => errors.push(String(error)))
  page.on('console', message => void (message.type() === 'error' && errors.push(message.text())))
  await link.attach(page)
})
afterEach(async () => {
  await page.close()
  deepEqual(errors, [])
})
after(async () => {
  await browser.close()
  await zk.close()
  await server.stop()
})

const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true })
const shows = (text: string | RegExp) => page.getByText(text).first().waitFor()
const field = (label = 'Data') => page.getByLabel(label, { exact: true })
const dialog = () => page.getByRole('dialog')
const stored = async (path: string) => Buffer.from((await zk.getData(path)).data ?? [])
const childCount = async (path: string) => (await zk.exists(path))?.numChildren

async function open(path: string): Promise<void> {
  await page.goto(`http://127.0.0.1:${server.adminPort}/dashboard/#/znodes${path}`)
  await page.getByRole('heading', { name: path, exact: true }).waitFor()
}

async function edit(path: string, data: string | Uint8Array): Promise<void> {
  await zk.create(path, data)
  await open(path)
  await button('Edit').click()
  await page.locator('.cm-content').click()
}

async function submitLogin(): Promise<void> {
  await button('Log in').click()
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('secret')
  await page.getByLabel('Password').press('Enter')
}

async function logIn(): Promise<void> {
  await submitLogin()
  await shows('Logged in as')
}

async function press(...keys: readonly string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key)
}

async function paste(text: string): Promise<void> {
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`)
  await press('Control+v')
}

async function startCreating(name: string): Promise<void> {
  await button('New znode').click()
  await field('Name').fill(name)
}

async function create(path: string): Promise<void> {
  await button('Create').click()
  await page.getByRole('heading', { name: path, exact: true }).waitFor()
}

test('nothing of a login stays on the page after the logout', async () => {
  await zk.create('/private', 'first secret', { acl: ANN })
  await zk.create('/private/hidden-name')
  await open('/private')
  await logIn()
  await shows('first secret')
  await zk.setData('/private', 'second secret')
  await shows('Changes since you opened it')
  await button('Edit').click()
  await field().fill('third secret')
  await shows(ANN[0]!.id)
  await button('Log out').click()
  await button('Discard').click()
  await shows('does not let you read it')
  equal(await page.locator('.cm-editor').count(), 0)
  doesNotMatch(await page.content(), /\w secret|digest:ann|hidden-name|Changes since/)
})

test('a cancelled login does not log in', async () => {
  await zk.create('/login', null, { acl: ANN })
  await open('/login')
  const held = link.hold(OpCode.whoAmI)
  await submitLogin()
  const { pass, isClosed } = await held
  await button('Cancel').click()
  await dialog().waitFor({ state: 'detached' })
  pass()
  await until('the session of the login is closed', isClosed)
  await open('/')
  await button('Log in').waitFor()
  equal(await page.getByText('Logged in as').count(), 0)
})

test('a deletion shows its progress, and Cancel stops it and says how far it got', async () => {
  // Only eight of these long names fit into one request, so a small subtree needs several.
  await zk.create('/many')
  await zk.multi(Array.from({ length: 12 }, (_, i) => op.create(`/many/${i}`.padEnd(20_000, '-'))))
  await open('/many')
  await button('Delete').click()
  const held = link.hold(OpCode.multi, '/many/9')
  await button('Delete 13 znodes').click()
  const { pass } = await held
  await shows('Deleting: 0 of 13 znodes')
  await press('Escape', 'Escape')
  await button('Cancel').click()
  pass()
  await shows('Cancelled. 8 of 13 znodes are deleted.')
  equal(await childCount('/many'), 4)
  await button('Delete 5 znodes').click()
  await page.getByRole('heading', { name: '/', exact: true }).waitFor()
  equal(await childCount('/many'), undefined)
})

test('only the znodes that were listed are deleted', async () => {
  await zk.create('/listed/first', null, { parents: true })
  await open('/listed')
  await button('Delete').click()
  for (const [old, next] of [
    ['first', 'other'],
    ['other', 'other'],
  ]) {
    await dialog().getByRole('listitem').getByText(`/listed/${old}`).waitFor()
    await zk.multi([op.delete(`/listed/${old}`), op.create(`/listed/${next}`)])
    const held = link.hold(OpCode.sync)
    await button('Delete 2 znodes').click()
    ;(await held).pass()
    await shows('Another client has created /listed/other in the meantime. Nothing was deleted.')
    equal(await childCount('/listed'), 1)
  }
})

test('no save waits for a reconnect, and a recreated znode is a conflict', async () => {
  await edit('/recreated', 'old')
  await field().fill('mine')
  link.isDown = true
  await link.cut()
  await shows(/This znode was last read at .* and may be outdated/)
  await button(/^Save as/).click()
  await shows('Nothing was changed. The page is not connected')
  await zk.multi([op.delete('/recreated'), op.create('/recreated', 'theirs')])
  link.isDown = false
  await shows('Another client has changed this znode')
  equal(String(await stored('/recreated')), 'theirs')

  // This time the page hears of the new znode only after the user has saved.
  await button('Keep mine').click()
  const held = link.hold(OpCode.sync)
  await button(/^Save as/).click()
  const { pass } = await held
  ok(await button('Cancel').isDisabled())
  await zk.multi([op.delete('/recreated'), op.create('/recreated', 'again')])
  pass()
  await shows('The value was not saved.')
  equal(String(await stored('/recreated')), 'again')

  await button('Take theirs').click()
  await dialog().getByRole('button', { name: 'Cancel' }).click()
  equal(await field().textContent(), 'mine')
})

test('a write whose reply is lost is recognised, and is no conflict', async () => {
  await edit('/lost', 'old')
  await field().fill('new')
  const applied = (check: () => Promise<boolean>) => () => until('the write is applied', check)
  const isSaved = applied(async () => String(await stored('/lost')) === 'new')
  await Promise.all([link.loseReply(OpCode.setData, isSaved), save(page)])

  await startCreating('child')
  const isCreated = applied(async () => (await childCount('/lost')) === 1)
  await Promise.all([link.loseReply(OpCode.create2, isCreated), create('/lost/child')])

  await button('Change ACL').click()
  await page.getByLabel('write').uncheck()
  const isChanged = applied(async () => (await zk.exists('/lost/child'))?.aversion === 1)
  await Promise.all([link.loseReply(OpCode.setAcl, isChanged), button('Save').click()])
  await dialog().waitFor({ state: 'detached' })
})

test('a save whose request is lost says so, and is not sent again', async () => {
  await edit('/unsent', 'old')
  await field().fill('new')
  await Promise.all([link.hold(OpCode.setData), button(/^Save as/).click()])
  await link.cut()
  await shows('your change is not stored')
  equal(String(await stored('/unsent')), 'old')
  await save(page)
})

test('line ends are kept', async () => {
  await edit('/pasted', 'a\n')
  await press('Control+End')
  await paste('b\r\nc\r\n')
  await save(page)
  equal(String(await stored('/pasted')), 'a\nb\r\nc\r\n')

  await edit('/mixed', 'a\r\nb\nc\r\nd\r\ne\r\nf')
  await press('Control+Home', 'End', '1', 'Enter', '2', 'ArrowDown', '3', 'Enter', '4')
  await press('ArrowDown', 'ArrowRight', 'Backspace', 'End', 'Delete', 'End', 'ArrowRight')
  await press('ArrowLeft', '5', 'Control+End', 'Enter')
  await page.locator('.cm-line').first().click()
  await press('6')
  await save(page)
  equal(String(await stored('/mixed')), 'a16\r\n2\r\nb3\n4\ncde5\r\nf\r\n')

  await startCreating('child')
  await field().click()
  await paste('a\r\nb\n')
  await create('/mixed/child')
  equal(String(await stored('/mixed/child')), 'a\r\nb\n')
})

test('the user chooses text, hex or a file, and the compression', async () => {
  await edit('/counter', Uint8Array.of(0, 0, 0, 5))
  equal(await field('Data as hex digits').textContent(), '00 00 00 05')
  await field('Data as hex digits').fill('00 00 00 c8')
  await button('Text').click()
  await shows('These bytes are not UTF-8 text')
  await save(page)
  equal((await stored('/counter')).toString('hex'), '000000c8')

  await startCreating('gzip')
  await field().fill('ab')
  await dialog().getByRole('button', { name: 'Hex' }).click()
  await field('Data as hex digits').getByText('61 62').waitFor()
  await field('Compression').selectOption('gzip')
  await create('/counter/gzip')
  equal(String(gunzipSync(await stored('/counter/gzip'))), 'ab')

  const upload = async (buffer: Buffer) => {
    await button('Edit').click()
    const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button('File…').click()])
    await chooser.setFiles({ name: 'value.bin', mimeType: 'application/octet-stream', buffer })
    await shows('The value is the file value.bin')
  }
  const [packed, binary] = [gzipSync('packed'), Buffer.of(255, 13, 10, 0)]
  await upload(packed)
  await save(page)
  deepEqual(await stored('/counter/gzip'), packed)
  await shows('version 1')
  await upload(binary)
  await field('Compression').selectOption('zlib')
  await save(page)
  deepEqual(inflateSync(await stored('/counter/gzip')), binary)
})

test('an ACL protects a whole subtree on request, and is proposed for a new child', async () => {
  await zk.create('/team/a/b', null, { parents: true })
  await zk.create('/team/foreign', null, { acl: [digestAcl('eve', 'other')] })
  await zk.create('/proof', null, { acl: ANN })
  await open('/team')
  await logIn()
  await button('Change ACL').click()
  await page.getByLabel('Scheme').selectOption('auth')
  await page.getByLabel('Apply to the whole subtree').check()
  await button('Save').click()
  await shows('3 ACLs are changed, but not all at and below /team/foreign.')
  for (const path of ['/team', '/team/a', '/team/a/b']) deepEqual((await zk.getAcl(path)).acl, ANN)
  await zk.delete('/team/foreign')
  await button('Save').click()
  await dialog().waitFor({ state: 'detached' })
  await shows(ANN[0]!.id)
  await startCreating('new')
  await create('/team/new')
  deepEqual((await zk.getAcl('/team/new')).acl, ANN)

  const acl = [digestAcl('ann', 'secret', Perms.read | Perms.create), digestAcl('eve', 'other')]
  await zk.create('/hidden-hashes', null, { acl })
  await open('/hidden-hashes')
  await startCreating('new')
  equal(await page.getByLabel('Scheme').inputValue(), 'auth')
  await create('/hidden-hashes/new')
  deepEqual((await zk.getAcl('/hidden-hashes/new')).acl, ANN)
})

test('the pane follows the ACL and the children, and admin alone can change the ACL', async () => {
  await zk.create('/facts', 'visible value')
  await open('/facts')
  await shows('world:anyone may do everything')
  await zk.create('/facts/child')
  await shows('0, children 1, ACL 0')
  await zk.setAcl('/facts', [{ ...OPEN[0]!, perms: Perms.admin }, ...ANN])
  await shows('world:anyone may admin')
  equal(await page.getByText('visible value').count(), 0)
  await button('Change ACL').click()
  await page.getByRole('group', { name: 'Entry 1' }).getByLabel('read').check()
  await button('Save').click()
  await shows('visible value')
  await zk.setAcl('/facts', ANN)
  await shows('does not let you read it')
  doesNotMatch(await page.content(), /visible value|digest:ann/)
})

test('Back asks before it drops the draft of a value or of a new znode', async () => {
  await open('/')
  await edit('/back', 'old')
  await field().fill('draft')
  await page.evaluate('history.back()')
  const question = page.getByRole('dialog', { name: 'Discard your changes?' })
  await question.getByRole('button', { name: 'Cancel' }).click()
  await save(page)
  await open('/')
  await startCreating('draft')
  await page.evaluate('history.back()')
  await question.getByRole('button', { name: 'Cancel' }).click()
  equal(await field('Name').inputValue(), 'draft')
})

test('a stopped search says so, Go takes a trailing slash, and errors name a remedy', async () => {
  await zk.create('/small/things', null, { parents: true })
  await open('/')
  const search = page.getByRole('searchbox')
  await search.fill('things')
  const held = link.hold(OpCode.getChildren2, '/small')
  await button('Search all').click()
  const { pass } = await held
  await button('Stop').click()
  await shows('You have stopped the search')
  pass()
  await search.fill('/small//things')
  await button('Go').click()
  await shows('This is not a valid path')
  await search.fill('/small/')
  await button('Go').click()
  await page.getByRole('heading', { name: '/small', exact: true }).waitFor()

  await startCreating('things')
  await button('Create').click()
  await shows('/small/things already exists. Choose another name.')
  await field('Name').fill('mine')
  await page.getByLabel('Scheme').selectOption('auth')
  await button('Create').click()
  await shows('The auth scheme needs a login')
  match(await dialog().getByRole('alert').innerText(), /^The server rejected this ACL[^(]*$/)
})
