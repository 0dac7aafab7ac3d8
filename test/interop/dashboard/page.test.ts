/** The dashboard in a browser, served by the members of an ensemble. */
import { equal, match, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, describe, test } from 'node:test'
import type { Page } from 'playwright-core'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect, digestAcl, Perms, type ZkClient } from '../../../client/io/index.ts'
import { member as fakeMember } from '../../../dashboard/testing/members.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { SmallDisks } from '../faults/disks.ts'
import { checkDiskSupport } from '../faults/small-disk.ts'
import { pause, until } from '../harness/wait.ts'
import { Scene } from './browser-setup.ts'
import { startProxy } from './proxy.ts'

const HOSTILE = '<img src=x onerror=alert(1)>'
const noDisks = checkDiskSupport()

void describe('the dashboard in a browser', () => {
  let scene: Scene
  const disks = new SmallDisks()
  let zk: ZkClient
  let page: Page
  /** Serves the page. */
  let own: Member
  const at = (path: string): string => `${scene.urlOf(own)}/dashboard/#/znodes${path}`

  /** Ignores warnings about slow disks, because the machine may be busy. */
  const allRun = async (): Promise<void> => {
    await page.getByText('3 of 3 voters active').waitFor()
    // A string would also match "Not responding (observer)".
    await page
      .getByRole('article', { name: 'Member 4' })
      .getByText(/Observer/)
      .waitFor()
  }

  before(async () => {
    scene = await Scene.open(
      // Only the observer has a small disk.
      noDisks === undefined
        ? { prepare: places => disks.prepare(places.slice(3)), stop: () => disks.stop() }
        : undefined,
    )
    const leader = await scene.ensemble.leader()
    own = scene.ensemble.members.find(member => member !== leader)!
    zk = await connect(`127.0.0.1:${own.port}`)
    await zk.create(`/${HOSTILE}`, HOSTILE)
    page = await scene.page(own)
  })
  after(async () => {
    await zk?.close()
    await scene?.close()
  })

  void test('the members are shown, and a hand-over is not shown as an election', async () => {
    await allRun()
    const leader = await scene.ensemble.leader()
    const next = scene.ensemble.members.find(each => each !== leader && each !== own)!
    await page
      .getByRole('article', { name: `Member ${leader.id}` })
      .getByText('Leader')
      .waitFor()
    const url = `${scene.urlOf(leader)}/commands/hand_over?to=${next.id}`
    const headers = { Authorization: 'digest ann:secret' }
    equal((await fetch(url, { method: 'POST', headers })).status, 200)
    await page.getByText(`leadership was handed over to member ${next.id}`).waitFor()
    await allRun()
  })

  void test('an edit is saved, and another window shows the difference', async () => {
    await page.goto(at(`/${encodeURIComponent(HOSTILE)}`))
    await page.locator('pre', { hasText: HOSTILE }).waitFor()
    const other = await scene.page(
      scene.ensemble.members.at(-1)!,
      `znodes/${encodeURIComponent(HOSTILE)}`,
    )
    await other.locator('pre', { hasText: HOSTILE }).waitFor()
    await page.getByRole('button', { name: 'Edit' }).click()
    // Typing over coloured text is what tempts Chrome to add an inline style.
    await page.locator('.cm-line span').first().waitFor()
    await page.getByLabel('Data', { exact: true }).fill('one')
    await page.getByRole('button', { name: 'Save as version 1' }).click()
    await page.locator('pre', { hasText: 'one' }).first().waitFor()
    equal((await zk.getData(`/${HOSTILE}`)).text, 'one')
    const diff = other.getByLabel('What changed')
    await diff.getByText(`- ${HOSTILE}`).waitFor()
    await diff.getByText('+ one').waitFor()
    await other.close()
  })

  void test('an edit does not overwrite that of another client', async () => {
    await page.getByRole('button', { name: 'Edit' }).click()
    await page.getByLabel('Data', { exact: true }).fill('mine')
    await zk.setData(`/${HOSTILE}`, 'theirs')
    await page.getByText('Another client has changed this znode').waitFor()
    equal(await page.getByRole('button', { name: /^Save/ }).isDisabled(), true)
    await page.getByRole('button', { name: 'Take theirs' }).click()
    await page.getByRole('button', { name: 'Discard' }).click()
    await page.getByLabel('Data', { exact: true }).getByText('theirs').waitFor()
    await page.getByRole('button', { name: 'Cancel' }).click()
  })

  void test('an edit outlives the znode, and does not overwrite its successor', async () => {
    await page.getByRole('button', { name: 'Edit' }).click()
    await page.getByLabel('Data', { exact: true }).fill('mine')
    await zk.delete(`/${HOSTILE}`)
    await page.getByText('There is no such znode.').waitFor()
    equal(await page.getByLabel('Data', { exact: true }).textContent(), 'mine')
    await zk.create(`/${HOSTILE}`, 'theirs')
    await page.getByText('Another client has changed this znode').waitFor()
    equal(await page.getByLabel('Data', { exact: true }).textContent(), 'mine')
    equal(await page.getByRole('button', { name: /^Save/ }).isDisabled(), true)
    await page.getByRole('button', { name: 'Cancel' }).click()
  })

  void test('znodes are created, found in closed folders, and deleted after a confirmation', async () => {
    await page.getByRole('button', { name: 'New znode' }).click()
    await page.getByLabel('Name', { exact: true }).fill('child')
    await page.getByRole('button', { name: 'Create' }).click()
    await page.getByRole('heading', { name: `/${HOSTILE}/child` }).waitFor()
    await zk.create(`/${HOSTILE}/child/needle`, null)
    await zk.create(`/${HOSTILE}/child/needle/below`, null)
    const search = page.getByRole('searchbox')
    await search.fill('NEEDLE')
    await page.getByRole('button', { name: 'Search all' }).click()
    await page.getByText(/^1 found in \d+ znodes\.$/).waitFor()
    await page.getByRole('link', { name: `/${HOSTILE}/child/needle` }).click()
    await page.getByRole('heading', { name: `/${HOSTILE}/child/needle` }).waitFor()
    await page.getByRole('button', { name: 'Delete all results' }).click()
    await page.getByRole('listitem').getByText('needle/below').waitFor()
    await page.getByRole('button', { name: 'Delete 2 znodes' }).click()
    await page.getByText('There is no such znode.').waitFor()
    equal((await zk.exists(`/${HOSTILE}/child`))?.numChildren, 0)
    await page.goto(at(`/${encodeURIComponent(HOSTILE)}`))
    await page.getByRole('button', { name: 'Delete' }).click()
    await page.getByRole('listitem').getByText(`/${HOSTILE}/child`).waitFor()
    await page.getByRole('button', { name: 'Delete 2 znodes' }).click()
    await page.getByRole('heading', { name: '/', exact: true }).waitFor()
    equal(await zk.exists(`/${HOSTILE}`), undefined)
  })

  void test('a znode with an ACL can be read after the log-in, with SASL too', async () => {
    await zk.create('/digest', 'for ann', { acl: [digestAcl('ann', 'pass', Perms.read)] })
    const acl = [{ scheme: 'sasl', id: 'bob', perms: Perms.read }]
    await zk.create('/sasl', 'for bob', { acl })
    const logIn = async (user: string, password: string): Promise<void> => {
      await page.getByRole('button', { name: 'Log in' }).click()
      await page.getByLabel('User').fill(user)
      await page.getByLabel('Password').fill(password)
    }
    await page.goto(at('/digest'))
    await page.getByText('ACL does not let you read it.').waitFor()
    await logIn('ann', 'wrong')
    await page.getByLabel('Password').press('Enter')
    await page
      .getByRole('dialog')
      .getByText(/^Wrong password.* \/digest is still unreadable/)
      .waitFor()
    await page.getByLabel('Password').fill('pass')
    await page.getByLabel('Password').press('Enter')
    await page.locator('pre', { hasText: 'for ann' }).waitFor()
    await page.getByRole('button', { name: 'Log out' }).click()
    await page.getByText('ACL does not let you read it.').waitFor()
    equal(await page.getByText('for ann').count(), 0)
    await page.goto(at('/sasl'))
    await logIn('bob', 'wrong')
    await page.getByLabel('Use SASL').check()
    await page.getByLabel('Password').press('Enter')
    await page.getByRole('dialog').getByText('Wrong user or password.').waitFor()
    await page.getByLabel('Password').fill('secret')
    await page.getByLabel('Password').press('Enter')
    await page.locator('pre', { hasText: 'for bob' }).waitFor()
  })

  void test('the page asks before it drops a draft', async () => {
    await zk.create('/draft', 'old')
    await page.goto(at('/draft'))
    await page.getByRole('button', { name: 'Edit' }).click()
    await page.getByLabel('Data', { exact: true }).fill('new')
    await page.getByRole('treeitem', { name: 'zookeeper' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click()
    equal(await page.getByLabel('Data', { exact: true }).textContent(), 'new')
    match(page.url(), /\/draft$/)
    await page.getByRole('link', { name: 'Load' }).click()
    await page.getByRole('button', { name: 'Discard' }).click()
    await page.getByRole('heading', { name: 'Requests' }).waitFor()
    match(page.url(), /#\/load$/)
  })

  void test('an ACL is changed, and a subtree is exported for zk import', async () => {
    await zk.create('/draft/child', Uint8Array.of(255))
    await zk.create('/draft/secret', 'x', { acl: [digestAcl('eve', 'pass', Perms.read)] })
    await page.goto(at('/draft'))
    await page.getByRole('button', { name: 'Change ACL' }).click()
    await page.getByRole('group', { name: 'Entry 1' }).getByLabel('write').uncheck()
    await page.getByRole('button', { name: 'Add entry' }).click()
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('sasl:bob may do everything').waitFor()
    equal((await zk.getAcl('/draft')).acl.map(({ perms }) => perms).join(), '29,31')
    await page.getByRole('button', { name: 'Export' }).click()
    await page.getByText('/draft/secret: you may not read it').waitFor()
    const download = page.waitForEvent('download')
    await page.getByRole('button', { name: 'Download' }).click()
    const file = await (await download).path()
    const { out, err } = await typed(`127.0.0.1:${own.port}`, [`import ${file} /again`])
    equal(out, '2 created, 0 changed, 0 as they are\n', err)
  })

  void test('an ACL that locks the user out is saved only after a question', async () => {
    await zk.create('/locked')
    await page.goto(at('/locked'))
    await page.getByRole('heading', { name: 'locked' }).waitFor()
    await page.getByRole('button', { name: 'Change ACL' }).click()
    await page.getByLabel('Scheme').selectOption('sasl')
    await page.getByLabel('Id', { exact: true }).fill('eve')
    page.once('dialog', dialog => void dialog.dismiss())
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('Nothing was changed.').waitFor()
    equal((await zk.getAcl('/locked')).stat.aversion, 0)
    page.once('dialog', dialog => void dialog.accept())
    await page.getByRole('button', { name: 'Save' }).click()
    await page.getByText('ACL does not let you read it.').waitFor()
  })

  void test('each member shows its memory against its limit', async () => {
    await page.getByRole('link', { name: 'Ensemble' }).click()
    for (const { id } of scene.ensemble.members) {
      await page
        .getByRole('article', { name: `Member ${id}` })
        .getByRole('meter', { name: /^Znodes [\d.]+ \w+ of [\d.]+ [MGT]iB/ })
        .waitFor()
    }
  })

  const logInAsSuperUser = async (at: Page): Promise<void> => {
    await at.getByRole('region', { name: 'Login needed' }).getByRole('button').click()
    await at.getByLabel('User', { exact: true }).fill('super')
    await at.getByLabel('Password').fill('secret')
    await at.getByLabel('Password').press('Enter')
  }

  void test('Top and Sessions ask for a login, now that some znodes are protected', async () => {
    for (const name of ['Sessions', 'Top']) {
      await page.getByRole('link', { name, exact: true }).click()
      await page.getByText('Your login as bob is not enough.').waitFor()
    }
    await logInAsSuperUser(page)
    await page.getByRole('region', { name: 'Paths' }).waitFor()
  })

  void test('sessions and watches of other members are found', async t => {
    const { id, port } = scene.ensemble.members.find(member => member !== own)!
    const other = await connect(`127.0.0.1:${port}`)
    t.after(() => other.close())
    await other.exists('/watched', { watch: () => {} })
    await other.getChildren('/zookeeper', { watch: () => {} })
    await zk.getChildren('/zookeeper', { watch: () => {} })
    const session = hex(other.session!.id)
    await page.getByRole('link', { name: 'Sessions' }).click()
    await page.getByLabel('Session, address or user').fill(session.toUpperCase())
    await page.getByRole('heading', { name: 'Sessions 1', exact: true }).waitFor()
    await page.getByRole('row', { name: `/watched ${session} ${id}` }).waitFor()
    for (const row of [`${session} ${id}`, `${hex(zk.session!.id)} ${own.id}`]) {
      await page.getByRole('row', { name: `/zookeeper ${row} children` }).waitFor()
    }
  })

  void test('Top ranks the clients and paths of all members', async () => {
    const { id, port } = scene.ensemble.members.find(member => member !== own)!
    await using other = await connect(`127.0.0.1:${port}`)
    await zk.create('/large', new Uint8Array(50_000))
    const end = new AbortController()
    const load = async (): Promise<void> => {
      while (!end.signal.aborted) {
        const reads = Array.from({ length: 5 }, () => other.exists(`/${HOSTILE}`))
        await Promise.all([...reads, zk.getData('/large'), pause(50)])
      }
    }
    const loading = load()
    try {
      await page.getByRole('link', { name: 'Top', exact: true }).click()
      const [clients, paths] = ['Clients', 'Paths'].map(name => page.getByRole('region', { name }))
      const first = 'tbody tr:first-child'
      await clients!.locator(first, { hasText: `${hex(other.session!.id)}${id}` }).waitFor()
      await paths!.locator(first, { hasText: `/${HOSTILE}` }).waitFor()
      await paths!.getByRole('button', { name: 'Bytes/s' }).click()
      await clients!.locator(first, { hasText: hex(zk.session!.id) }).waitFor()
      await paths!.locator(first, { hasText: '/large' }).waitFor()
    } finally {
      end.abort()
      await loading
    }
  })

  void test('load and sessions are grouped by user, across members', async t => {
    const auth = [{ scheme: 'digest', auth: 'billing:password' }]
    const two = scene.ensemble.members.filter(member => member !== own).slice(0, 2)
    for (const { port } of two) {
      const client = await connect(`127.0.0.1:${port}`, { auth })
      const timer = setInterval(() => void client.exists('/').catch(() => undefined), 100)
      t.after(() => {
        clearInterval(timer)
        return client.close()
      })
    }
    await page.getByRole('link', { name: 'Top', exact: true }).click()
    for (const name of ['Users', 'Clients']) {
      await page
        .getByRole('region', { name })
        .getByRole('cell', { name: 'billing' })
        .first()
        .waitFor()
    }
    await page.getByRole('link', { name: 'Sessions' }).click()
    await page.getByLabel('Session, address or user').fill('Billing')
    await page.getByRole('heading', { name: 'Sessions 2', exact: true }).waitFor()
    await page.getByText('By user: billing (2)').waitFor()
  })

  void test('the page works below the path of a proxy', async t => {
    for (const inner of ['/', '/dashboard/']) {
      const proxy = await startProxy('/ops/zk/', scene.urlOf(own) + inner)
      const behind = await scene.browser.newPage()
      t.after(() => behind.close().then(proxy.close))
      await behind.goto(`${proxy.url}#/znodes/draft`)
      await behind.getByText(`Live, member ${own.id}`).waitFor()
      await behind.locator('pre', { hasText: 'old' }).waitFor()
      equal((await fetch(`${proxy.url}live`)).status, 200)
    }
  })

  void test('a long refusal is shown in full and as text, and data that is set aside', async t => {
    const lines = [1, 2, 3].map(id => `member ${id}: ${HOSTILE} ${'znodes '.repeat(40)}`)
    const refusal = `${lines.join('\n')}\nzk recover --keep 1`
    const members = [1, 2, 3].map(id =>
      fakeMember(
        id,
        'looking',
        id < 3 ? { refusal } : { setAside: ['/data/aside'], memoryTrouble: HOSTILE },
      ),
    )
    const stuck = await scene.browser.newPage()
    t.after(() => stuck.close())
    await stuck.routeWebSocket(/live$/, socket => {
      socket.send(JSON.stringify({ type: 'state', self: 1, members, events: [] }))
    })
    await stuck.goto(`${scene.urlOf(own)}/dashboard/#/load`)
    const refused = stuck.getByRole('alert').filter({ hasText: 'Members 1 and 2 stay out' })
    ok((await refused.innerText()).includes(refusal.slice(1)))
    await stuck.getByText('No quorum was found').waitFor()
    await stuck
      .getByRole('alert')
      .filter({ hasText: 'short of memory' })
      .getByText(HOSTILE)
      .waitFor()
    await stuck.getByRole('link', { name: 'Ensemble' }).click()
    await stuck.getByText('Member 3 has set data aside. /data/aside').waitFor()
  })

  void test('the User column fits on a screen of 1360 pixels', async t => {
    const laptop = await scene.browser.newPage({ viewport: { width: 1360, height: 768 } })
    t.after(() => laptop.close())
    await laptop.goto(`${scene.urlOf(own)}/dashboard/#/sessions`)
    await logInAsSuperUser(laptop)
    const panel = laptop.getByRole('region', { name: 'Sessions' })
    await panel.locator('tbody tr').first().waitFor()
    const user = await panel.getByRole('columnheader', { name: 'User' }).boundingBox()
    const whole = await panel.boundingBox()
    ok(user!.x + user!.width <= whole!.x + whole!.width)
    // The other columns leave room for a Kerberos principal.
    ok(whole!.width > 1100)
  })

  void test('a card shows the utilization, and a long host name on one line', async t => {
    for (const count of [5, 9]) {
      const members = Array.from({ length: count }, (_, i) =>
        fakeMember(i + 1, i === 0 ? 'leading' : i < 3 ? 'following' : 'observing', {
          ...(i < 3 && { address: `zk-${i}.zk-headless.production.svc.cluster.local:2181` }),
          utilizationPercent: 60 + i,
        }),
      )
      const pods = await scene.browser.newPage()
      t.after(() => pods.close())
      await pods.routeWebSocket(/live$/, socket => {
        socket.send(JSON.stringify({ type: 'state', self: 1, members, events: [] }))
      })
      await pods.goto(`${scene.urlOf(own)}/dashboard/`)
      await pods.getByRole('article', { name: 'Member 2' }).getByText('61%').waitFor()
      const long = await pods.getByTitle(members[1]!.address!).boundingBox()
      const short = await pods.getByTitle(members[3]!.address!).boundingBox()
      equal(Math.round(long!.height), Math.round(short!.height))
    }
  })

  void test('a page of another origin is refused', async () => {
    const script = `
      const to = decodeURIComponent(location.hash.slice(1))
      const socket = path => new Promise(done => {
        const opened = new WebSocket(to.replace('http', 'ws') + path)
        opened.onopen = () => done('open')
        opened.onerror = () => done('refused')
      })
      const rest = options => fetch(to + '/api/znodes/other', options).then(() => 'read', () => 'refused')
      Promise.all([
        socket('/live'), socket('/zk'), rest(), rest({ method: 'POST', body: 'x' }),
      ]).then(all => { document.title = all.join(' ') })`
    const stranger = createServer((_request, response) => {
      response.writeHead(200, { 'Content-Type': 'text/html' }).end(`<script>${script}</script>`)
    })
    await once(stranger.listen(0, '127.0.0.1'), 'listening')
    const visitor = await scene.browser.newPage()
    try {
      const { port } = stranger.address() as AddressInfo
      await visitor.goto(`http://127.0.0.1:${port}/#${encodeURIComponent(scene.urlOf(own))}`)
      await visitor.waitForFunction("document.title !== ''")
      equal(await visitor.title(), 'refused refused refused refused')
      equal(await zk.exists('/other'), undefined)
    } finally {
      await visitor.close()
      stranger.close()
    }
  })

  void test('no script ran that is not the page, and nothing broke its policy', () => {
    equal(scene.browserErrors.join('\n'), '')
  })

  void test('the page shows the failure of the leader, its successor, and its return', async t => {
    await page.goto(`${scene.urlOf(own)}/dashboard/`)
    await allRun()
    const leader = await scene.ensemble.leader()
    const killedAtMs = performance.now()
    await leader.server.kill()
    await page.getByText(`Member ${leader.id} is down.`).waitFor()
    t.diagnostic(`seen after ${Math.round(performance.now() - killedAtMs)} ms`)
    await page.getByText(/was elected leader/).waitFor()
    await leader.server.launch()
    await page.getByText(`member ${leader.id} is responding again`).waitFor()
    await allRun()
  })

  void test('repeated time-outs of a member are one event, and bury no election', async () => {
    const { id, server } = scene.ensemble.members.at(-1)!
    const events = page.getByRole('region', { name: 'Events' }).getByRole('listitem')
    const timeOuts = events.filter({ hasText: `member ${id} stopped responding` })
    for (let i = 0; i < 3; i++) {
      await server.suspend()
      try {
        await page
          .getByRole('article', { name: `Member ${id}` })
          .getByText('Not responding')
          .waitFor()
      } finally {
        server.resume()
      }
      await allRun()
    }
    const isFolded = async (): Promise<void> => {
      await timeOuts.getByText(/^[3-9] times since /).waitFor()
      equal(await timeOuts.count(), 1)
      equal(await events.filter({ hasText: `member ${id} is responding again` }).count(), 1)
      equal(await events.filter({ hasText: 'was elected leader' }).count(), 1)
    }
    await isFolded()
    await page.reload()
    await isFolded()
  })

  void test('every view reports a full disk', { skip: noDisks ?? false }, async () => {
    const observer = scene.ensemble.members.at(-1)!
    const alert = page.getByRole('alert').filter({ hasText: 'Member 4 has a disk problem' })
    disks.of(observer).fillUpTo(1 << 20)
    try {
      for (const view of ['Top', 'Znodes']) {
        await page.getByRole('link', { name: view, exact: true }).click()
        await alert.getByText(`the disk of ${observer.dataDir}`).waitFor()
      }
      await page.getByRole('link', { name: 'Ensemble', exact: true }).click()
      await page.getByRole('heading', { name: 'Member 4 has a disk problem.' }).waitFor()
    } finally {
      disks.of(observer).freeSpace()
    }
    await page.getByText('Member 4 has a disk problem').waitFor({ state: 'detached' })
  })

  void test('every view says that there is no quorum while two voters are frozen', async () => {
    const frozen = scene.ensemble.members.slice(0, 3).filter(member => member !== own)
    for (const { server } of frozen) await server.suspend()
    try {
      for (const view of ['Load', 'Top', 'Znodes', 'Sessions', 'Ensemble']) {
        await page.getByRole('link', { name: view }).click()
        await page.getByText('No quorum was found').waitFor()
        await page.getByText(`No quorum, member ${own.id}`).waitFor()
      }
    } finally {
      for (const { server } of frozen) server.resume()
    }
    await allRun()
  })

  void test('the page moves to another member when its own has failed', async () => {
    await own.server.kill()
    await page.getByText(`Member ${own.id} stopped responding, so`).waitFor()
    ok(!page.url().startsWith(scene.urlOf(own)))
    match(page.url(), /\/dashboard\/#\/ensemble/)
    await page.getByRole('link', { name: 'Znodes' }).click()
    await page.getByRole('treeitem', { name: 'zookeeper' }).waitFor()
    const violations = (): string[] =>
      scene.browserErrors.filter(each => each.startsWith('violation'))
    equal(violations().join('\n'), '')
    // The policy is in force: a host of no member is refused before any connection.
    const { port } = scene.ensemble.members[0]!
    await page.evaluate(`fetch('http://localhost:${port}/').catch(() => {})`)
    await until('the violation is reported', () => violations().length > 0)
    match(violations().join('\n'), /^violation of connect-src: http:\/\/localhost/)
  })
})
