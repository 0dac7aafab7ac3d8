/** Large and compressed values in the dashboard, in a browser. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { gunzipSync, gzipSync, inflateSync } from 'node:zlib'
import type { Page } from 'playwright-core'
import { solrCompressed } from '../../../cli/io/testing/solr.ts'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { DECOMPRESSED_MAX_BYTES } from '../../../client/values/compression.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { type Server, startServer } from '../harness/server.ts'
import { openBrowser } from '../peers/chromium.ts'
import { buildDashboard, TIMEOUT_MS } from './browser-setup.ts'
import { save, typeOver } from './editing.ts'

const LIMIT = 4 << 20

/** An ideal state in the layout that Helix writes. */
function idealState(segments: number): string {
  const entries = Array.from(
    { length: segments },
    (_, i) => `    "segment_${i}" : {\n      "Server_1" : "ONLINE"\n    }`,
  )
  return `{\n  "mapFields" : {\n${entries.join(',\n')}\n  }\n}`
}

void describe('the editor of the dashboard', () => {
  let server: Server
  let zk: ZkClient
  let page: Page
  let url: string
  const loaded: string[] = []
  const errors: string[] = []

  const button = (name: string) => page.getByRole('button', { name, exact: true })
  const stored = async (path: string) => Buffer.from((await zk.getData(path)).data ?? [])
  const open = async (path: string, data: string | Uint8Array) => {
    await zk.create(path, data)
    await page.goto(`${url}#/znodes${path}`)
    await page.getByRole('heading', { name: path }).waitFor()
  }
  const edit = async (path: string, data: string | Uint8Array) => {
    await open(path, data)
    await button('Edit').click()
  }

  before(async () => {
    const [port = 0] = await freePorts(1)
    url = `http://127.0.0.1:${port}/dashboard/`
    const cfg = {
      'admin.enableServer': true,
      'admin.serverAddress': '127.0.0.1',
      'admin.serverPort': port,
      'dashboard.enabled': true,
      'dashboard.writable': true,
      maxSessionTimeout: 60_000,
    }
    const [started, browser] = await Promise.all([
      startServer('ours', { cfg, jvm: { 'jute.maxbuffer': LIMIT } }),
      openBrowser(),
      buildDashboard(),
    ])
    server = started
    zk = await connect(server.connectString, { requestMaxBytes: LIMIT, sessionTimeoutMs: 60_000 })
    page = await browser.newPage()
    page.setDefaultTimeout(TIMEOUT_MS)
    page.on('request', request => loaded.push(request.url()))
    page.on('pageerror', error => errors.push(String(error)))
    page.on('console', message => void (message.type() === 'error' && errors.push(message.text())))
  })
  after(async () => {
    await page?.context().browser()?.close()
    await zk?.close()
    await server?.stop()
  })

  void test('a compressed value and its changes are shown as text, without loading the editor', async () => {
    await open('/shown', gzipSync('{"state":"ONLINE"}'))
    await page.locator('pre', { hasText: '"state": "ONLINE"' }).waitFor()
    await page.getByText('Compressed with gzip').waitFor()
    await zk.setData('/shown', gzipSync('{"state":"OFFLINE"}'))
    await page.getByLabel('What changed').getByText('+   "state": "OFFLINE"').waitFor()
    doesNotMatch(loaded.join(), /code-editor/)
  })

  void test("saving keeps the compression, and Solr's header and trailer", async () => {
    const text = '{ "a":1.0,\r\n\t"state" : "down" }\n'
    const expected = text.replace('down', 'active')
    for (const [path, data] of [
      ['/gzip', gzipSync(text)],
      ['/solr', solrCompressed(text)],
    ] as const) {
      await edit(path, data)
      await typeOver(page, 'down', 'active')
      await save(page)
    }
    equal(String(gunzipSync(await stored('/gzip'))), expected)
    const [solr, model] = [await stored('/solr'), solrCompressed(expected)]
    equal(String(inflateSync(solr)), expected)
    deepEqual([solr.subarray(0, 2), solr.subarray(-8)], [model.subarray(0, 2), model.subarray(-8)])
    match(loaded.join(), /code-editor/)
    ok(
      loaded.every(each => each.startsWith(url)),
      'everything comes from the member',
    )
  })

  void test('JSON on one line can be indented and folded for editing, and is saved on one line', async () => {
    await edit('/compact', '{"id":12345678901234567890,"list":[1.0,"old"]}')
    await button('Indent').click()
    await page.getByText('saved without indentation').waitFor()
    await typeOver(page, 'old', 'a b')
    await page.getByTitle('Fold line').filter({ visible: true }).first().click()
    await page.getByLabel('folded code').waitFor()
    await save(page)
    equal(String(await stored('/compact')), '{"id":12345678901234567890,"list":[1.0,"a b"]}')
  })

  void test('there is a warning before valid JSON or XML becomes invalid, and only then', async () => {
    for (const [path, text, format] of [
      ['/security.json', '{"blockUnknown": true}', 'JSON'],
      ['/solr.xml', '<solr><str name="a">true</str></solr>', 'XML'],
    ] as const) {
      await edit(path, text)
      await typeOver(page, 'true', 'a & b')
      await page.getByRole('button', { name: /^Save as/ }).click()
      await page.getByText(`your text is not valid ${format}`).waitFor()
      equal(String(await stored(path)), text)
      await save(page, /^Save anyway/)
      equal(String(await stored(path)), text.replace('true', 'a & b'))

      await button('Edit').click()
      await typeOver(page, 'a & b', 'b & c')
      await save(page)
    }
  })

  void test('a value of 4 MB is edited, and one above the limit is refused before it is sent', async t => {
    const text = idealState(70_000)
    await edit('/large', text)
    await typeOver(page, 'segment_69999', 'last')
    ok((await page.locator('.cm-line').count()) < 500, 'only the visible lines are drawn')
    const startedMs = performance.now()
    await page.keyboard.type('x'.repeat(20))
    t.diagnostic(
      `${text.length} bytes: ${Math.round((performance.now() - startedMs) / 20)} ms per key`,
    )
    await save(page)
    const expected = text.replace('segment_69999', `last${'x'.repeat(20)}`)
    ok(String(await stored('/large')) === expected)
    await button('Show what changed').click()
    await page.getByLabel('What changed').getByText('-     "segment_69999": {').waitFor()

    await page.getByRole('button', { name: /^Show all/ }).click()
    await typeOver(page, 'segment_55555', '')
    await page.getByLabel('Data', { exact: true }).getByText('segment_55555').waitFor()

    await edit('/full', 'a'.padEnd(LIMIT - 52, '-'))
    await typeOver(page, 'a', 'b'.repeat(40))
    await page.getByRole('button', { name: /^Save as/ }).click()
    await page
      .getByText(/was not saved.*jute.maxbuffer of the members leaves room for 4,194,279/)
      .waitFor()
    await button('Cancel').click()
  })

  void test('the ensemble view shows the largest value as a share of the limit', async () => {
    await page.getByRole('link', { name: 'Ensemble' }).click()
    await page.getByLabel('Largest znodes').getByText('4.0 MiB, 99 % of 4.0 MiB').waitFor()
  })

  void test('a value that expands too much stays compressed', async () => {
    await open('/bomb', gzipSync(Buffer.alloc(DECOMPRESSED_MAX_BYTES + 1), { level: 1 }))
    await page.getByText('expands to more than 64 MiB').waitFor()
  })

  void test('the browser reports no error, and no violation of the security policy', () => {
    deepEqual(errors, [])
  })
})
