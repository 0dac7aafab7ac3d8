/** Tests the command line with our member. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createServer as createTcp } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { connect, digestAcl } from '../../client/io/index.ts'
import { guardedServer } from '../../test/interop/clients/logins.ts'
import { jaasFile } from '../../test/interop/harness/jaas.ts'
import { type Server, startServer } from '../../test/interop/harness/server.ts'
import { AUTHORITY, pemStores } from '../../test/interop/harness/tls-files.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { parseWords } from './arguments.ts'
import { namedMembers } from './members/members.ts'
import { readConnectionSettings, START_OPTIONS } from './settings.ts'
import { type Printed, typed } from './testing/run.ts'

const [securePort = 0] = await freePorts(1)
const FOLDER = mkdtempSync(join(tmpdir(), 'zkcluster-cli-'))

/** Runs one of the programs to its end. */
async function program(name: string, ...args: readonly string[]): Promise<Printed> {
  const command = [join(import.meta.dirname, name), ...args]
  const env = { ...process.env, ZK_AUTH: 'digest:alice:secret' }
  return new Promise(resolve => {
    execFile(process.execPath, command, { env }, (error, out, err) => {
      resolve({ out, err, exitCode: Number(error?.code ?? 0) })
    })
  })
}

void describe('the command line', () => {
  let server: Server | undefined
  let other: Server | undefined
  const at = (): string => server?.connectString ?? assert.fail('no server')
  before(async () => {
    const guarded = guardedServer(securePort)
    ;[server, other] = await Promise.all([startServer('ours', guarded), startServer('ours')])
  })
  after(async () => {
    await Promise.all([server?.stop(), other?.stop()])
    rmSync(FOLDER, { recursive: true })
  })

  void test('as a program: results, errors and exit codes', { tags: ['slow'] }, async () => {
    const run = async (...args: readonly string[]): Promise<Printed> => {
      return await program('zk.ts', '-server', at(), ...args)
    }
    const created = await run('create', '/program', 'two words', 'auth::cdrwa')
    assert.deepEqual(created, { out: '', err: 'Created /program\n', exitCode: 0 })
    const [text, json, missing, unknown] = await Promise.all([
      run('get', '/program'),
      run('--json', 'get', '/program'),
      run('get', '/none'),
      run('fly', '/program'),
    ])
    assert.deepEqual(text, { out: 'two words\n', err: '', exitCode: 0 })
    const { data, stat } = JSON.parse(json.out) as { data: string; stat: { dataLength: number } }
    assert.deepEqual([data, stat.dataLength], ['two words', 9])
    assert.deepEqual(missing, { out: '', err: 'Node does not exist: /none\n', exitCode: 1 })
    assert.match(unknown.err, /^Command not found: fly\n/)
    assert.equal(unknown.exitCode, 127)
  })

  void test('zkServer.sh status prints the role, and starts nothing', {
    tags: ['slow'],
  }, async () => {
    const file = server?.configFile ?? ''
    const [status, start] = await Promise.all([
      program('zk-server.ts', 'status', file),
      program('zk-server.ts', 'start', file),
    ])
    assert.equal(status.err, `Using config: ${file}\n`)
    assert.match(status.out, /^Client port found: \d+\. .*\nMode: standalone\n$/)
    assert.deepEqual([status.exitCode, start.out, start.exitCode], [0, '', 1])
  })

  void test('an error suggests a remedy; in zkCli.sh it has one line', async () => {
    const lines = ['create /full', 'create /full/a', 'delete /full']
    const { err, exitCode } = await typed(at(), lines)
    assert.match(err, /Node not empty: \/full\n {2}`deleteall` removes/)
    assert.equal(exitCode, 1)
    const classic = await typed(at(), lines.slice(2), { isClassic: true })
    assert.equal(classic.err, 'Node not empty: /full\n')
  })

  void test('control characters of a value are escaped on a terminal, but not for programs', async () => {
    const zk = await connect(at())
    const evil = '\u001b[31mred\u001b]0;title\u0007'
    await zk.create('/evil', evil)
    await zk.close()
    const { out } = await typed(at(), ['get /evil'], { isTTY: true })
    assert.equal(out, '\\x1b[31mred\\x1b]0;title\\x07\n')
    assert.equal((await typed(at(), ['get /evil'])).out, `${evil}\n`)
  })

  void test('quotas keep their other limits, and cannot be nested', async () => {
    const lines = ['create /q', 'create /q/a', 'setquota -n 5 /q', 'setquota -B 99 /q']
    const { out } = await typed(at(), [...lines, 'listquota /q', 'delquota -n /q', 'listquota /q'])
    assert.match(out, /Output quota for \/q count=5,bytes=-1=;byteHardLimit=99;countHardLimit=-1/)
    assert.match(out, /Output quota for \/q count=-1,bytes=-1=;byteHardLimit=99/)
    const above = await typed(at(), ['setquota -n 5 /q/a'])
    assert.match(above.err, /^\/q\/a has a parent \/q which has a quota/)
    const chrooted = await typed(`${at()}/q`, ['setquota -n 5 /a'])
    assert.match(chrooted.err, /^\/q\/a has a parent \/q which has a quota/)
    const below = await typed(at(), ['delquota /q', 'setquota -n 5 /q/a', 'setquota -n 5 /q'])
    assert.match(below.err, /^\/q has a child \/q\/a which has a quota/m)
  })

  void test('a subtree is exported and imported, with ACLs', async () => {
    const file = join(FOLDER, 'app.json')
    const lines = [
      'create /app "grüße"',
      'create -c /app/container',
      'create -t 900000 /app/ttl x world:anyone:cr',
      'create -e /app/mine',
      `export /app ${file}`,
      `export /app ${file}`,
    ]
    const { out, err } = await typed(at(), lines)
    assert.match(out, /^3 znodes are in /)
    assert.match(err, /1 ephemeral znodes are left out/)
    assert.match(err, /EEXIST/, 'an existing file stays unchanged')
    assert.equal(statSync(file).mode & 0o777, 0o600)
    const first = await typed(at(), [`import --dry-run ${file} /new/app`, 'stat /new'])
    assert.match(first.out, /create \/new\/app\/ttl\n4 would be created/)
    assert.match(first.err, /Node does not exist: \/new/)
    const again = [`import ${file} /new/app`, `import ${file} /new/app`]
    assert.deepEqual((await typed(at(), again)).out.split('\n').slice(0, 2), [
      '4 created, 0 changed, 0 as they are',
      '0 created, 0 changed, 3 as they are',
    ])
    const copy = join(FOLDER, 'copy.json')
    await typed(at(), [`export /new/app ${copy}`])
    assert.equal(readFileSync(copy, 'utf8'), readFileSync(file, 'utf8').replace('/app', '/new/app'))
    const changed = await typed(at(), ['set /new/app mine', `import ${file} /new/app`])
    assert.match(changed.err, /\/new\/app is there with other data/)
    const { out: kept } = await typed(at(), ['get /new/app', `import --overwrite ${file} /new/app`])
    assert.equal(kept, 'mine\n0 created, 1 changed, 2 as they are\n')
  })

  void test('the advice for an invalid ACL covers each common cause', async () => {
    for (const [acl, advice] of [
      ['auth::cdrwa', /log in.*ZK_AUTH/],
      ['digest:ann:cdrwa', /digest:user:hash:cdrwa/],
      ['sasl:bob:cdrwa', /sasl.*authProvider on every server/],
      ['x509:CN=bob:cdrwa', /x509.*authProvider on every server/],
    ] as const) {
      const { err } = await typed(other!.connectString, [`create /invalid x ${acl}`])
      assert.match(err, /^Acl is not valid : \/invalid\n/)
      assert.match(err, advice)
    }
  })

  void test('a subtree whose ACL is partly hidden is not copied', async () => {
    const owned = ['addauth digest ann:secret', 'create /team x auth::cdrwa,world:anyone:r']
    await typed(at(), owned)
    const { err, exitCode } = await typed(at(), ['cp /team /copy'])
    assert.match(err, /^The ACL of \/team is partly hidden/)
    assert.equal(exitCode, 1)
    const copied = await typed(at(), ['addauth digest ann:secret', 'cp /team /copy', 'set /copy y'])
    assert.deepEqual([copied.err, copied.exitCode], ['', 0])
  })

  void test('an import can be repeated when its ACLs hide the znodes from the user', async () => {
    const { id } = digestAcl('ann', 'secret', 31)
    const owner = { scheme: 'digest', id, perms: 'cdrwa' }
    const anyone = (perms: string): object => ({ scheme: 'world', id: 'anyone', perms })
    const znodes = [
      { path: '/', data: 'x', acl: [anyone('cdrwa')] },
      { path: '/seen', data: 'x', acl: [owner, anyone('r')] },
      { path: '/unseen', data: 'x', acl: [owner] },
    ]
    const [partly, whole] = [znodes.slice(0, 2), znodes].map((znodes, i) => {
      const file = join(FOLDER, `hidden-${i}.json`)
      writeFileSync(file, JSON.stringify({ format: 'zk-export-1', path: '/hidden', znodes }))
      return `import ${file}`
    })
    const { out, err, exitCode } = await typed(at(), [partly!, partly!, whole!, whole!])
    assert.deepEqual(out.split('\n'), [
      '2 created, 0 changed, 0 as they are',
      '0 created, 0 changed, 2 as they are',
      '1 created, 0 changed, 2 as they are',
      '',
    ])
    assert.match(err, /^\/hidden\/unseen is there, but .*\n {2}log in as a user with .* `r`/)
    assert.equal(exitCode, 1)
    const owned = await typed(at(), ['addauth digest ann:secret', whole!])
    assert.equal(owned.out, '0 created, 0 changed, 3 as they are\n')
  })

  void test('errors say what is missing, what is too much, and what is expected', async () => {
    const { err } = await typed(at(), [
      `import ${FOLDER}/none`,
      'create /no/parent/here',
      'set /a two words',
      'redo 9',
    ])
    assert.deepEqual(err.split('\n'), [
      `${FOLDER}/none: no such file or folder (ENOENT)`,
      'Node does not exist: /no/parent/here',
      '  the parent /no/parent does not exist: create it first, or use create -p',
      'set path data [-s] [-v version] [-b]',
      '  "words" is an unexpected argument: put quotes around text that contains spaces; nothing was done',
      'redo is 9',
      '  expected a whole number from 0 to 2',
      '',
    ])
    const chrooted = await typed(`${at()}/no`, ['create /a', 'ls /'])
    assert.match(chrooted.err, /the chroot of this client does not.*\n.*\n.*chroot of -server/)
  })

  void test('a subtree is copied below a znode that permits only creates', async () => {
    const lines = ['addauth digest ann:secret', 'create /drop x auth::cdrwa,world:anyone:c']
    await typed(at(), lines)
    const { out, err } = await typed(at(), ['create /parcel 1', 'cp /parcel /drop/parcel'])
    assert.equal(out, '1 created, 0 changed, 0 as they are\n', err)
  })

  void test('cp copies a subtree to another ensemble, rm deletes it there', async () => {
    const target = other?.connectString ?? ''
    const lines = ['create /cp 1', 'create /cp/a 2', `cp /cp ${target}/from/here`]
    assert.equal((await typed(at(), lines)).out, '3 created, 0 changed, 0 as they are\n')
    const { out } = await typed(target, [
      'get /from/here/a',
      'tree /from',
      'find --name h* /from',
      'rm --dry-run /from/here',
      'rm /from/here',
      'ls /from',
    ])
    assert.deepEqual(out.split('\n'), [
      '2',
      '/from',
      '└── here',
      '    └── a',
      '/from/here',
      '/from/here',
      '/from/here/a',
      '2 would be deleted',
      '2 deleted',
      '[]',
      '',
    ])
    for (const line of ['rm /', 'rm --dry-run /']) {
      assert.match((await typed(target, [line])).err, /^\/ cannot be deleted/)
    }
  })

  void test('health and hand-over work like those of main.js', async () => {
    const healthy = await typed('', [`health ${server?.configFile}`])
    assert.deepEqual(healthy, { out: 'The member serves.\n', err: '', exitCode: 0 })
    let leader = 1
    const asked: string[] = []
    const admin = createServer((request, response) => {
      if (request.method === 'POST') {
        asked.push(`${request.url} ${request.headers.authorization}`)
        leader = 2
      }
      response.end(JSON.stringify({ server_id: 1, leader_id: leader }))
    })
    await new Promise<void>(done => admin.listen(0, '127.0.0.1', done))
    const { port } = admin.address() as AddressInfo
    try {
      const line = `hand-over --to 2 127.0.0.1:${port}`
      const passed = await typed(at(), [line])
      assert.deepEqual(passed, {
        out: 'member 2 is the leader now, instead of 1\n',
        err: '',
        exitCode: 0,
      })
      assert.deepEqual(asked, ['/commands/hand_over?to=2 digest anybody:anybody'])
    } finally {
      admin.close()
      admin.closeAllConnections()
    }
    const [free = 0] = await freePorts(1)
    const missing = await typed('', [`hand-over 127.0.0.1:${free}`, `health ${FOLDER}/none`])
    assert.match(missing.out, /^no AdminServer answers at .*\n.*none/)
    assert.equal(missing.exitCode, 1)
  })

  void test('migrate --check names an obstacle and its remedy', async () => {
    const check = `migrate --check --admin-port ${server?.adminPort}`
    const alone = await typed(at(), [check])
    assert.match(
      alone.out,
      /^Standalone, before Shadow: .*\n {2}Restart it with standaloneEnabled=false/,
    )
    assert.equal(alone.exitCode, 1)
    const [free = 0] = await freePorts(1)
    assert.match((await typed(`127.0.0.1:${free}`, [check])).out, /^NoAnswer, /)
    assert.match((await typed(at(), ['migrate'])).err, /expected --check/)
  })

  void test('health checks the members that the user names', { tags: ['slow'] }, async () => {
    const [free = 0] = await freePorts(1)
    const run = async (server: string, ...words: readonly string[]): Promise<Printed> => {
      return await program('zk.ts', '-server', server, 'health', ...words)
    }
    const [one, two, down, json, file] = await Promise.all([
      run(at()),
      run(`${at()},${other?.connectString}`),
      run(`${at()},127.0.0.1:${free}/chroot`),
      run(`127.0.0.1:${free}`, '--json'),
      run(`127.0.0.1:${free}`, server?.configFile ?? ''),
    ])
    assert.deepEqual(one, { out: 'The member serves.\n', err: '', exitCode: 0 })
    assert.deepEqual(two, { out: 'All 2 members serve.\n', err: '', exitCode: 0 })
    const reason = `no member serves at 127.0.0.1:${free}: not reachable: connect ECONNREFUSED`
    assert.ok(down.out.startsWith(reason), down.out)
    assert.equal(down.exitCode, 1)
    assert.equal((JSON.parse(json.out) as { isHealthy: boolean }).isHealthy, false)
    assert.equal(json.exitCode, 1)
    assert.equal(file.out, 'The member serves.\n', 'a zoo.cfg comes first')
  })

  void test('health notices a member that serves nothing and does not allow srvr', {
    tags: ['slow'],
  }, async () => {
    const closed = createTcp(socket => {
      socket.on('error', () => {})
      socket.once('data', data => {
        socket.end(
          data.length === 4 ? 'srvr is not executed because it is not in the whitelist.' : '',
        )
      })
    })
    await new Promise<void>(done => closed.listen(0, '127.0.0.1', done))
    const place = `127.0.0.1:${(closed.address() as AddressInfo).port}`
    try {
      const [member] = await namedMembers({ server: place, options: {} })
      assert.equal(member?.isServing, false)
      assert.match(member.role, /^connect: could not open a session on any server: 127\.0\.0\.1/)
    } finally {
      closed.close()
    }
  })

  void test('status reads a zoo.cfg, and reports a member with the wrong disk', async () => {
    // Simulates the two ports of a member that refuses to serve.
    const client = createTcp(socket => {
      socket.on('error', () => {})
      socket.end('This ZooKeeper instance is not currently serving requests\n')
    })
    const admin = createServer((_, response) => {
      const own = { server_id: 2, client_port: portOf(client) }
      response.end(JSON.stringify({ ...own, voting: false, refusal: 'the data is of ensemble B' }))
    })
    await Promise.all(
      [client, admin].map(each => new Promise<void>(done => each.listen(0, '127.0.0.1', done))),
    )
    const portOf = (each: typeof client): number => (each.address() as AddressInfo).port
    const file = join(FOLDER, 'zoo.cfg')
    writeFileSync(
      file,
      `\ufeffadmin.serverPort=${portOf(admin)}\r\n` +
        `server.1=127.0.0.1:1:2;${server?.port}\r\nserver.2=127.0.0.1:3:4;${portOf(client)}\r\n`,
    )
    try {
      const { out, exitCode } = await typed(at(), [`status ${file}`])
      assert.match(out, /^1 +127\.0\.0\.1:\d+ +standalone +0 /m)
      assert.match(out, /Member 2 stays out of the ensemble: the data is of ensemble B/)
      assert.match(out, /No quorum: 1 of 2 voters serve; writes need 1 more/)
      assert.equal(exitCode, 1)
      const alone = await typed(at(), [`status --admin-port ${server?.adminPort}`], {
        isJson: true,
      })
      const { hasQuorum } = JSON.parse(alone.out) as { hasQuorum: boolean }
      assert.deepEqual([hasQuorum, alone.exitCode], [true, 0])
    } finally {
      client.close()
      admin.close()
    }
  })

  void test('TLS, SASL and credentials are configured as for zkCli.sh', async () => {
    const whoAmI = async (words: readonly string[], env: Record<string, string>) => {
      const settings = await readConnectionSettings(parseWords(words, START_OPTIONS, ''), env)
      const zk = await connect(settings.server, settings.options)
      const identities = await zk.whoAmI()
      await zk.close()
      return identities.map(({ scheme, user }) => `${scheme}:${user}`)
    }
    const stores = pemStores('zookeeper.ssl.', 'cli', AUTHORITY.issue({ name: 'alice' }))
    const properties = { 'zookeeper.client.secure': 'true', ...stores }
    const file = join(FOLDER, 'client.properties')
    const lines = Object.entries(properties).map(([key, value]) => `${key}=${value}\r\n`)
    writeFileSync(file, `\ufeff${lines.join('')}`)
    const secure = `localhost:${securePort}`
    const byFile = await whoAmI(['-client-configuration', file, '-server', secure], {})
    assert.ok(byFile.includes('x509:CN=alice'), byFile.join())
    const flags = Object.entries(properties).map(([key, value]) => `-D${key}=${value}`)
    const byFlags = await whoAmI([], { CLIENT_JVMFLAGS: flags.join(' '), ZK_SERVER: secure })
    assert.ok(byFlags.includes('x509:CN=alice'), byFlags.join())
    const jaas = jaasFile({ Client: { username: 'bob', password: 'secret' } })
    const env = {
      ZK_SERVER: at(),
      ZK_AUTH: 'digest:carol:secret',
      JVMFLAGS: `-Djava.security.auth.login.config=${jaas}`,
    }
    const users = await whoAmI([], env)
    assert.ok(users.includes('sasl:bob') && users.includes('digest:carol'), users.join())
    await assert.rejects(whoAmI([], { ...env, ZK_AUTH: 'carol' }), /ZK_AUTH has no scheme/)
  })
})
