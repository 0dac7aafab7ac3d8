/** A reader sets up the ensemble of the guides for servers, secures it, and changes its members. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { until } from '../harness/wait.ts'
import { type Replacements, Shell } from './shell.ts'

const DISKS = 'troubleshooting/quorum-lost.md'
const SYSTEMD = 'servers/systemd.md'
const RECONFIG = 'servers/reconfig.md'
const SASL = 'servers/sasl.md'
const TLS = 'servers/tls.md'
const START_MS = 40_000
const PORTS = [2181, 2281, 2888, 3888, 7000, 8080]
const MACHINES = [1, 2, 3, 4]

const free = await freePorts(PORTS.length * MACHINES.length)
const portOf = (machine: number, port: number): number =>
  free[(machine - 1) * PORTS.length + PORTS.indexOf(port)]!

/** The addresses of the host zk<id> become the loopback ports of `machine`. */
function addresses(id: number, machine: number = id): Replacements {
  const at = (port: number): string => `127.0.0.1:${portOf(machine, port)}`
  const lines = ['', ':observer', ':participant'].map((role): [string, string] => [
    `zk${id}:2888:3888${role};2181`,
    `${at(2888)}:${portOf(machine, 3888)}${role};${at(2181)}`,
  ])
  return { ...Object.fromEntries(lines), [`zk${id}:2181`]: at(2181), [`zk${id}:8080`]: at(8080) }
}

/** Takes the place of systemd. test/docker/systemd.test.ts runs the real unit. */
function startCommand(id: number): string {
  const file = '/etc/default/zkcluster'
  const command = 'zkcluster /etc/zkcluster/zoo.cfg'
  return `(set -a; [ ! -f ${file} ] || . ${file}; exec ${command}) > log-${id} 2>&1 & pids[${id}]=$!`
}

void test('the commands of the manual set an ensemble up', async t => {
  await using shell = new Shell(
    { ...addresses(1), ...addresses(2), ...addresses(3), ...addresses(4) },
    { ZK_SERVER: `127.0.0.1:${portOf(1, 2181)}` },
  )
  /** Types commands on the machine of a member. */
  const on = (id: number, commands: string | undefined, more: Replacements = {}): Promise<string> =>
    shell.run(commands?.replace('sudo systemctl enable --now zkcluster', startCommand(id)), {
      ...Object.fromEntries(PORTS.map(port => [`=${port}`, `=${portOf(id, port)}`])),
      'id=1': `id=${id}`,
      '/etc/default/zkcluster': `${shell.folder}/zk${id}/conf/default`,
      '/var/lib/zookeeper': `${shell.folder}/zk${id}/data`,
      '/etc/zkcluster': `${shell.folder}/zk${id}/conf`,
      '/var/lib/zkcluster': `${shell.folder}/zk${id}/data`,
      ' -o zkcluster': '',
      ...more,
    })
  const [generate, configureMember] = commandBlocks(SYSTEMD, '2. Configure each member')
  // The command keeps this password, which the other pages use in their examples.
  await shell.run(`mkdir passwords; echo password > passwords/super-password; ${generate}`)
  const configure = async (id: number): Promise<void> => {
    await on(id, 'mkdir -p /etc/zkcluster /var/lib/zkcluster')
    await on(id, configureMember)
  }
  const answers = (id: number, text: string): Promise<void> => {
    const ask = (): Promise<string> => fourLetter(portOf(id, 2181), 'srvr').catch(String)
    const hasText = async (): Promise<boolean> => (await ask()).includes(text)
    return until(`member ${id} answers "${text}"`, hasText, START_MS)
  }
  const serves = (id: number, mode: string = ''): Promise<void> => answers(id, `Mode: ${mode}`)
  const kill = (...ids: readonly number[]): Promise<string> => {
    const pids = ids.map(id => `\${pids[${id}]}`).join(' ')
    return shell.run(`kill -KILL ${pids}; wait ${pids} || true`)
  }
  /** A follower may answer a write before its own log has it. */
  const logs = (id: number, change: string): Promise<void> => {
    const hasChange = async (): Promise<boolean> =>
      (await shell.capture(`zk log zk${id}/data/version-2`)).stdout.includes(change)
    return until(`member ${id} logs "${change}"`, hasChange, START_MS)
  }

  await t.test('three members elect a leader', async () => {
    for (const id of [1, 2, 3]) {
      await configure(id)
      await on(id, startCommand(id))
    }
    for (const id of [1, 2, 3]) await serves(id)
    const [status] = commandBlocks(SYSTEMD, '4. Check the ensemble')
    const adminPorts = [1, 2, 3].map(id => portOf(id, 8080)).join(',')
    const said = await shell.run(status, { status: `status --admin-port ${adminPorts}` })
    assert.match(said, /3 of 3 voters serve/)
    const [events] = commandBlocks('reference/ensemble.md', 'Watching an election')
    const logged = await shell.run(events, { 'journalctl -u zkcluster': 'cat log-*' })
    assert.match(logged, /"event":"vote".*"event":"serving"/s)
  })

  // All settings share one rolling restart. Only member 1 requires a login, and member 3 has TLS.
  const [certificates, enableTls, connectWithTls] = commandBlocks(TLS, 'For clients')
  const [enableSasl, logIn] = commandBlocks(SASL, 'Clients')
  const [requireLogin] = commandBlocks(SASL, 'Clients', 'properties')
  const [enableReconfig, becomeSuperUser] = commandBlocks(RECONFIG, 'Enable reconfig')
  await on(1, `echo '${requireLogin}' >> /etc/zkcluster/zoo.cfg`)
  await on(3, `${certificates}${enableTls}`, { zk1: 'localhost' })
  for (const id of [1, 2, 3]) {
    await on(id, `${enableSasl}${enableReconfig}`)
    await shell.run('ZK_AUTH=digest:super:password zk status --wait 30')
    await on(id, `kill \${pids[${id}]}; wait \${pids[${id}]}; ${startCommand(id)}`)
    for (const each of [1, 2, 3]) await serves(each)
  }

  await t.test('a member shows the settings that it uses', async () => {
    const said = await shell.run(commandBlocks(SYSTEMD, 'Change a setting')[0])
    assert.match(said, /"max_session_timeout" ?: ?40000\b.*"java\.security\.auth\.login\.config"/s)
  })
  await t.test('a client logs in with a certificate', async () => {
    const said = await shell.run(connectWithTls, { 'zk1:2281': `localhost:${portOf(3, 2281)}` })
    assert.match(said, /x509: CN=alice/)
  })
  await t.test('a member shows its version, and when its certificate expires', async () => {
    assert.match(await shell.run('zk -server zk2:2181 status'), / zkcluster \d/)
    const [expiry] = commandBlocks(TLS, 'Renew a certificate')
    const said = await shell.run(expiry, { 'zk1:2281': `127.0.0.1:${portOf(3, 2281)}` })
    assert.ok(said.includes(await shell.run('openssl x509 -in localhost.crt -noout -enddate')))
  })
  await t.test('the connection test for Kubernetes works with the same certificates', async () => {
    const secret =
      'kubectl() { case $* in *combined*) base64 alice.pem;; *crt*) base64 ca.pem;; esac; }'
    const commands = `${secret}\n${commandBlocks('kubernetes/tls.md', 'Clients')[1]}`
    assert.match(await shell.run(commands, { 2281: portOf(3, 2281) }), /x509: CN=alice/)
  })
  await t.test('the CA is replaced while clients can connect', async () => {
    await shell.run(`(mkdir new; cd new; ${certificates})`, { zk1: 'localhost' })
    await shell.run('cp new/ca.pem new-ca.pem; cp new/localhost.pem new-zk1.pem')
    const [commands = ''] = commandBlocks('reference/security.md', 'Replace a CA')
    const [joinBoth, ...steps] = commands.trim().split('\n')
    await shell.run(joinBoth)
    const isServed = async (client: string): Promise<boolean> => {
      const connect = `openssl s_client -connect 127.0.0.1:${portOf(3, 2281)} -quiet -cert ${client}`
      const asked = await shell.capture(
        `echo srvr | ${connect} -CAfile both.pem -verify_return_error`,
      )
      return asked.stdout.includes('Mode: ')
    }
    for (const [i, step] of steps.entries()) {
      await on(3, `${step}\n`)
      const isRenewed = async (): Promise<boolean> =>
        Number((await shell.capture('grep -c "certificates renewed" log-3')).stdout) > i
      await until(`member 3 takes up ${step}`, isRenewed, START_MS)
      assert.deepEqual(
        [await isServed('alice.pem'), await isServed('new/alice.pem')],
        [i < 2, true],
      )
    }
  })
  await t.test('the backup before a migration has the data', async () => {
    await shell.run('zk -server zk2:2181 create /kept value')
    await logs(2, '/kept')
    await on(2, commandBlocks('migrate/server-by-server.md', '3. Back up the data')[0])
    assert.match(
      await shell.run('zk snapshot --export --path /kept rehearsal/version-2'),
      /"value"/,
    )
  })
  await t.test('a client logs in with a password, and is rejected without one', async () => {
    assert.match(await shell.run(logIn), /sasl: bob/)
    const { code, stderr } = await shell.capture('zk create /solr')
    assert.equal(code, 1)
    assert.match(stderr, /ZK_AUTH/)
  })
  await t.test('the leader hands over', async () => {
    const [handOver] = commandBlocks(SYSTEMD, 'Stopping and restarting')
    for (const id of [3, 2]) {
      await shell.run(handOver, { '--to 1': `--to ${id}` })
      await serves(id, 'leader')
      for (const each of [1, 2, 3]) await serves(each)
    }
  })
  // Member 2 leads now, so it validates the ACLs that clients send to member 1.
  await t.test('the super user undoes the deletion of a protected znode', async () => {
    const [connect] = commandBlocks('operate/undo.md', 'Connect')
    const asSuper = (commands: string): Promise<string> => on(1, `(set -e; ${connect}${commands})`)
    await asSuper('zk create /app saved sasl:bob:cdrwa; zk delete /app')
    await logs(1, 'delete /app')
    await asSuper('zk -waitforconnection undo /app --from /var/lib/zkcluster')
    assert.equal(await asSuper('zk get /app'), 'saved')
    assert.match(await asSuper('zk getAcl /app'), /^'sasl,'bob$/m)
  })
  await t.test('a digest login for a sasl ACL gets advice that works', async () => {
    const refused = await shell.capture(
      'ZK_AUTH=digest:bob:bobs-password zk -server zk2:2181 get /app',
    )
    assert.equal(refused.code, 1)
    assert.match(refused.stderr, /sasl.*JAAS file in CLIENT_JVMFLAGS/)
    assert.equal(await shell.run(logIn, { whoami: 'get /app' }), 'saved')
  })
  const [start, add] = commandBlocks(RECONFIG, 'Add a member')
  await t.test('a new member replaces the third one', async () => {
    await shell.run(becomeSuperUser)
    await configure(4)
    await on(4, `${enableReconfig}${start}`)
    await serves(4)
    await shell.run(add)
    await serves(4, 'follower')
    const [remove] = commandBlocks(RECONFIG, 'Remove a member')
    const voters = (await shell.run(remove)).match(/^server\.\d(?==.*participant)/gm)
    assert.deepEqual(voters, ['server.1', 'server.2', 'server.4'])
  })
  await t.test('after a lost quorum, a member returns at a new address', async () => {
    await kill(2, 3, 4)
    await shell.run('rm -r zk2 zk4')
    await answers(1, 'not currently serving')
    const [shrink] = commandBlocks(DISKS, 'Too few machines are left')
    await shell.run(shrink, { 'zoo.cfg': `127.0.0.1:${portOf(1, 8080)}` })
    await shell.run(commandBlocks(RECONFIG, 'Replace lost machines')[0], { '2,3': '2,4' })
    // Member 4 moves to the ports that member 3 has left.
    const moved = addresses(4, 3)
    await configure(4)
    await on(4, `${enableReconfig}${start}`, moved)
    await serves(3)
    const voters = (await shell.run(add, moved)).match(/^server\.\d(?==.*participant)/gm)
    assert.deepEqual(voters, ['server.1', 'server.4'])
    await serves(3, 'follower')
    await shell.run('zk create /cured written')
    await kill(1, 4)
    for (const id of [1, 4]) await on(id, startCommand(id))
    for (const machine of [1, 3]) await serves(machine)
    assert.equal(await shell.run('zk get /cured'), 'written')
  })
})
