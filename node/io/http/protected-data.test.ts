/**
 * No port gives a caller more than the client port would. This test plants marks below a protected
 * znode, calls everything that the member's tables list, and searches the answers for the marks.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { WebSocket } from 'ws'
import { CREATOR_ONLY, connect } from '../../../client/io/index.ts'
import { digestId } from '../../../lib/wire/digest-id.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { Client as TestClient } from '../../../test/interop/harness/client.ts'
import { fourLetter } from '../../../test/interop/harness/four-letter.ts'
import { http } from '../../../test/interop/harness/http.ts'
import { type Server, startServer } from '../../../test/interop/harness/server.ts'
import { poll } from '../../../test/interop/harness/wait.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { COMMAND_NAMES, findCommand, SNAPSHOT_COMMANDS } from '../../admin/commands.ts'
import { FOUR_LETTER_WORDS } from '../../admin/four-letter.ts'
import { PROMETHEUS_PROVIDER } from '../../config/keys/admin.ts'
import { LIVE_QUERIES } from '../gateway/live-questions.ts'
import { systemHash } from '../hash.ts'
import { HEALTH_PATHS } from './health-pages.ts'

type Headers = Record<string, string>
type Client = Awaited<ReturnType<typeof connect>>

const idOf = (login: string) => digestId(systemHash, 'SHA1', utf8Bytes(login))
const OWNER = 'marked-user:password'
const REMOTE = { 'X-Forwarded-For': '10.0.0.7' }
const EVE = { Authorization: 'digest eve:invented' }
const SUPER = { Authorization: 'digest super:password' }
const STRANGERS = [{}, EVE, { Authorization: 'ip' }, { Authorization: 'secret guessed' }].flatMap(
  (login): Headers[] => [login, { ...login, ...REMOTE }],
)

const COMMANDS = [
  ...COMMAND_NAMES.flatMap(name => [name, ...(findCommand(name)?.aliases ?? [])]),
  ...SNAPSHOT_COMMANDS.keys(),
]
/** Every parameter that some command reads, turned on. */
const ALL_OPTIONS = globSync([
  `${import.meta.dirname}/*.ts`,
  `${import.meta.dirname}/../../admin/*.ts`,
])
  .flatMap(file => [...readFileSync(file, 'utf8').matchAll(/query\.get\('(\w+)'\)/g)])
  .map(([, name]) => `${name}=true`)
  .concat('details=true')
  .join('&')
const PAGES = [
  ...HEALTH_PATHS.flatMap(path => [path, `/dashboard${path}`]),
  '/',
  '/commands',
  '/dashboard/',
  '/api/znodes/team',
  '/api/znodes/team?children',
]

let server: Server
let metricsPort = 0
let owner: Client
let openSnapshot: Buffer
const marks = new Map([
  ['value', 'marked-value'],
  ['name', 'marked-name'],
  ['user', 'marked-user'],
  ['password hash', idOf(OWNER).split(':')[1]!],
  ['setting', '987654'],
  ['log', 'listening'],
])

const logIn = (auth: string, more = {}) =>
  connect(server.connectString, { auth: [{ scheme: 'digest', auth }], ...more })
const command = (name: string, headers: Headers, method = 'GET', body?: Buffer) =>
  http(server.adminPort, `/commands/${name}`, { method, headers, ...(body && { body }) })
const secret = (): Headers => ({
  Authorization: readFileSync(join(server.dataDir, 'adminSecret'), 'utf8').slice(15).trim(),
})

before(async () => {
  const [quorum, election, metrics = 0] = await freePorts(3)
  metricsPort = metrics
  const cfg = {
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.rateLimiterIntervalInMS': 0,
    'dashboard.enabled': true,
    'metricsProvider.className': PROMETHEUS_PROVIDER,
    'metricsProvider.httpHost': '127.0.0.1',
    'metricsProvider.httpPort': metricsPort,
    'DigestAuthenticationProvider.superDigest': idOf('super:password'),
    '4lw.commands.whitelist': null,
    'server.1': `127.0.0.1:${quorum}:${election}`,
    standaloneEnabled: false,
    initLimit: 10,
    syncLimit: 5,
    maxSessionTimeout: 60_000,
    tickTime: 500,
    snapCount: 987_654,
  }
  server = await startServer('ours', { cfg, myid: 1 })
  await poll(
    'the secret is written',
    async () => server.log.includes("administrator's secret") || undefined,
  )
  owner = await logIn(OWNER)
})
after(async () => {
  await owner?.close()
  await server?.stop()
})

async function liveMessages(headers: Headers): Promise<string> {
  const socket = new WebSocket(`ws://127.0.0.1:${server.adminPort}/live`, { headers })
  const messages: string[] = []
  socket.on('message', data => messages.push((data as Buffer).toString()))
  await once(socket, 'open')
  const auth = headers['Authorization']
  for (const [id, ask] of LIVE_QUERIES.entries()) {
    socket.send(JSON.stringify({ ask, id, auth }))
    while (!messages.some(text => text.includes(`"answer","id":${id},`)))
      await once(socket, 'message')
  }
  socket.terminate()
  return messages.join('\n')
}

/** Returns what each route answers. A POST is only sent with `mayPost`, because it changes things. */
async function allAnswers(headers: Headers, mayPost: boolean): Promise<Map<string, string>> {
  const answers = new Map<string, string>()
  const paths = COMMANDS.flatMap(name => [`/commands/${name}`, `/commands/${name}?${ALL_OPTIONS}`])
  for (const path of [...paths, ...PAGES]) {
    // Without parameters, `profile` would record for ten seconds.
    const methods = mayPost && path !== '/commands/profile' ? ['GET', 'POST'] : ['GET']
    for (const method of methods) {
      if (path.startsWith('/commands/top')) await owner.exists('/team/marked-name')
      // The examination of a member takes a while, and its result is the same as the cached one.
      if (path === '/commands/ok_to_stop' && headers !== STRANGERS[0]) continue
      const answer = await http(server.adminPort, path, { method, headers })
      answers.set(`${method} ${path}`, `${JSON.stringify(answer.headers)}${answer.text}`)
    }
  }
  answers.set('/metrics', (await http(metricsPort, '/metrics', { headers })).text)
  answers.set('/live', await liveMessages(headers))
  for (const word of FOUR_LETTER_WORDS) answers.set(word, await fourLetter(server.port, word))
  return answers
}

function marksIn(answers: Map<string, string>): string[] {
  return [...answers].flatMap(([route, text]) =>
    [...marks].flatMap(([kind, mark]) => (text.includes(mark) ? [`${kind} in ${route}`] : [])),
  )
}

test('an ensemble that protects nothing shows everything without a login', async () => {
  await owner.create('/open', '', { mode: 'ephemeral' })
  for (const headers of [{}, REMOTE]) {
    for (const [route, text] of await allAnswers(headers, false)) {
      assert.doesNotMatch(text, /needs_login|needsLogin/, route)
    }
    assert.match((await command('dump', headers)).text, /\/open/)
  }
  const snapshot = await command('snapshot', EVE)
  assert.equal(snapshot.status, 200)
  openSnapshot = snapshot.body
})

test('no route shows a stranger what an ACL protects', async () => {
  await owner.create('/team', '', { acl: CREATOR_ONLY })
  await owner.create('/team/marked-name', 'marked-value', { acl: CREATOR_ONLY })
  await owner.create('/team/marked-name-large', Buffer.alloc(1_000_000))
  await owner.create('/team/marked-name-lock', '', { mode: 'ephemeral' })
  await owner.getData('/team/marked-name', { watch: () => {} })
  await owner.getChildren('/team/marked-name', { watch: () => {} })
  const { id } = owner.session!
  marks.set('session id', String(id)).set('session id in hex', id.toString(16))
  await expireSessionOf(OWNER)
  // Any client can add itself to the open ACL of the root.
  await using eve = await logIn('eve:invented')
  await eve.setAcl('/', [{ scheme: 'world', id: 'anyone', perms: 31 }, ...CREATOR_ONLY])
  await assert.rejects(eve.getData('/team'), { code: 'noAuth' })

  const seen = marksIn(await allAnswers(SUPER, false))
  for (const kind of marks.keys()) {
    assert.ok(
      seen.some(each => each.startsWith(`${kind} in`)),
      `the super user sees no ${kind}`,
    )
  }
  for (const headers of STRANGERS) {
    assert.deepEqual(marksIn(await allAnswers(headers, true)), [], JSON.stringify(headers))
  }
})

async function expireSessionOf(login: string): Promise<void> {
  const client = await TestClient.connect(server.port, { timeOut: 1000 })
  await client.auth('digest', login)
  marks.set('expired session', client.session.sessionId.toString(16))
  client.destroy()
  await poll('the session has expired', async () => {
    return (await command('expiries', SUPER)).text.includes('"cause"') || undefined
  })
}

test('figures and health stay open, and an answer says that something is missing', async () => {
  for (const name of COMMAND_NAMES.filter(each => findCommand(each)?.isChange === undefined)) {
    const { status } = await command(`${name}?cached=true`, REMOTE)
    const isOrder = /^(snapshot|restore|hand_over|log_level|recover|save|profile|shed_connections)$/
    assert.equal(status, isOrder.test(name) ? 401 : 200, name)
  }
  const answerOf = async (name: string) => JSON.parse((await command(name, REMOTE)).text)
  assert.equal((await answerOf('monitor')).server_state, 'leader')
  assert.equal((await answerOf('configuration')).tick_time, 500)
  assert.deepEqual((await answerOf('outlook')).largest_value, { bytes: 1_000_000 })
  for (const name of ['dump', 'top', 'recent_log', 'connections', 'outlook', 'diagnostics']) {
    assert.equal((await answerOf(name)).needs_login, true, name)
  }
})

test('a stranger can neither restore nor recover, but may still let the member save', async () => {
  for (const headers of [EVE, { ...EVE, ...REMOTE }]) {
    for (const name of ['restore', 'recover']) {
      const { status, text } = await command(name, headers, 'POST', openSnapshot)
      assert.equal(status, 403, name)
      assert.match(text, /adminSecret/)
    }
  }
  assert.equal(
    Buffer.from((await owner.getData('/team/marked-name')).data!).toString(),
    'marked-value',
  )
  assert.equal((await command('save', EVE, 'POST')).status, 200)
  assert.equal((await command('snapshot?streaming=false', EVE)).status, 200)
})

test('the metrics name the children of the root only to those who may list them', async () => {
  await owner.setAcl('/', CREATOR_ONLY)
  await owner.create('/marked-name', '')
  for (const headers of [{}, EVE]) assert.deepEqual(marksIn(await allAnswers(headers, false)), [])
  const headers = { Authorization: `digest ${OWNER}` }
  assert.match((await http(metricsPort, '/metrics', { headers })).text, /marked-name/)
})

test("the owner of all znodes may download, and the administrator's secret may restore", async () => {
  const asOwner = { Authorization: `digest ${OWNER}`, ...REMOTE }
  assert.match((await command('snapshot', asOwner)).text, /marked-value/)
  assert.match((await command('dump', asOwner)).text, /marked-name/)
  // This member's ACLs say nothing about the data that a recovery would replace on the others.
  assert.equal((await command('recover', asOwner, 'POST')).status, 403)
  await owner.close()
  assert.equal(
    (await command('restore', { ...secret(), ...REMOTE }, 'POST', openSnapshot)).status,
    200,
  )
  await using anybody = await connect(server.connectString)
  assert.equal(await anybody.exists('/team'), undefined)
})
