/** `zk report` with real members of the bundled build. No command is told the admin ports. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect } from '../../../client/io/index.ts'
import { bundleMember } from '../../../tools/runner/bundle-member.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { Ensemble, type Member, OURS } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import { jaasFile } from '../harness/jaas.ts'
import { reportFiles } from '../harness/report.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'

const hashOf = (login: string): string => createHash('sha1').update(login).digest('base64')
const SUPER = 'super:PLANTED-super'
const AS_SUPER = { options: { auth: [{ scheme: 'digest', auth: SUPER }] } }

/** After SIGWINCH, the member spins as soon as its own code logs a line. */
const SPIN = `process.on('SIGWINCH', () => {
  Date.prototype.toISOString = function spinForever() { for (;;); }
  setImmediate(() => process.emit('SIGQUIT'))
})`

void describe('zk report', () => {
  const certificate = AUTHORITY.issue({ name: 'member', ...LOCALHOST })
  const jaas = jaasFile({
    Server: { user_ann: 'PLANTED-sasl' },
    QuorumServer: { user_member: 'PLANTED-quorum' },
    QuorumLearner: { username: 'member', password: 'PLANTED-quorum' },
  })
  let ensemble: Ensemble
  const addressOf = ({ port }: Member): string => `127.0.0.1:${port}`

  before(async () => {
    process.env['ZKCLUSTER_ENTRY'] = await bundleMember('build/report-member')
    process.env['NODE_OPTIONS'] = `--import ${tlsFile('spin.mjs', SPIN)}`
    process.env['ZK_LOG_LEVEL'] = 'trace'
    process.env['AWS_SECRET_ACCESS_KEY'] = 'PLANTED-variable'
    ensemble = await Ensemble.start([OURS, OURS, OURS], {
      cfg: {
        'admin.enableServer': true,
        '4lw.commands.whitelist': null,
        syncLimit: 30,
        'leader.timeoutMs': 15_000,
        'audit.enable': true,
        'DigestAuthenticationProvider.superDigest': `super:${hashOf(SUPER)}`,
        'quorum.auth.enableSasl': true,
        'quorum.auth.learnerRequireSasl': true,
        'quorum.auth.serverRequireSasl': true,
        'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
        sslQuorum: true,
        ...pemStores('ssl.quorum.', 'report', certificate),
        'ssl.quorum.trustStore.password': 'PLANTED-store',
        'ssl.keyStore.passwordPath': tlsFile('password', 'PLANTED-file'),
        'ssl.keyStore.pasword': 'PLANTED-misspelt',
        'PLANTED-stray-line': '',
        'my.application.login': 'PLANTED-unknown',
        '# the old one was': 'PLANTED-comment',
        'dashboard.links': '1=http://ann:PLANTED-url@localhost:1',
      },
      jvm: {
        'java.security.auth.login.config': jaas,
        'zookeeper.ssl.trustStore.password': 'PLANTED-flag',
        'some.agent.licence': 'PLANTED-agent',
      },
    })
  })
  after(() => ensemble.stop())

  void test('the archive has users, profiles and logs, but no secret', async t => {
    const leader = await ensemble.leader()
    const server = addressOf(ensemble.member(1))
    const logins = [
      { sasl: { user: 'ann', password: 'PLANTED-sasl' } },
      { auth: [{ scheme: 'digest', auth: 'bob:PLANTED-digest' }] },
      { auth: [{ scheme: 'digest', auth: 'PLANTED-without-name' }] },
    ]
    const clients = await Promise.all(logins.map(login => connect(server, login)))
    await assert.rejects(connect(server, { sasl: { user: 'ann', password: 'PLANTED-wrong' } }))
    const acl = `digest:bob:${hashOf('bob:PLANTED-digest')}`
    const lines = [`create /app PLANTED-data ${acl}:cdrwa`, `setAcl / world:anyone:r,${acl}:cdrwa`]
    assert.equal((await typed(server, lines, AS_SUPER)).exitCode, 0)
    const load = setInterval(() => {
      for (const zk of clients) zk.setData('/app', 'PLANTED-data').catch(() => undefined)
    }, 50)
    t.after(() => {
      clearInterval(load)
      return Promise.all(clients.map(zk => zk.close()))
    })
    const log = tlsFile(
      'old.log',
      '\ufeff+ export ZK_AUTH=digest:super:PLANTED-trace\r\nthe end\r\n',
    )

    const roles = leader.countLogged(/"event":"role"/)
    const files = await reportFiles(server, [`--profile 1 --log ${log}`], AS_SUPER)
    assert.equal(leader.countLogged(/"event":"role"/), roles)

    const passwords = clients.map(zk => Buffer.from(zk.session!.password))
    const secrets = [
      'PLANTED',
      hashOf(SUPER),
      hashOf('bob:PLANTED-digest'),
      ...clients.map(zk => BigInt.asUintN(64, zk.session!.id).toString(16)),
      certificate.key.split('\n')[1]!,
      ...passwords.flatMap(each => [each.toString('hex'), each.toString('base64'), each.join()]),
    ]
    assert.match(leader.server.log + ensemble.member(1).server.log, /"audit".*digest:bob/)
    for (const [name, text] of Object.entries(files)) {
      for (const secret of secrets) assert.ok(!text.includes(secret), `${name} has ${secret}`)
    }
    assert.match(files['logs/1-old.log']!, /^\+ export .*\nthe end\n$/)
    assert.match(files['members/1/top.json']!, /"users": \[[^\]]*"user": "bob"/)
    assert.match(files['members/1/log.jsonl']!, /SASL failed/)
    for (const { id } of ensemble.members) {
      assert.match(files[`members/${id}/settings.json`]!, /"syncLimit": "30"/)
      assert.match(files[`members/${id}/metrics.json`]!, /"znode_count"/)
      assert.match(
        files[`members/${id}/cpu.cpuprofile`]!,
        /"url":"node\/[\w/-]+\.ts".*"timeDeltas"/,
      )
      assert.match(files[`members/${id}/heap.heapprofile`]!, /^\{"head":\{"callFrame"/)
    }
    assert.match((await typed(server, ['top --once'], AS_SUPER)).out, /USER\n(.+\n)*.* {2}ann\n/)
  })

  void test('a profile needs the permission to change the member', async () => {
    const member = ensemble.member(1)
    const { status } = await http(member.ports.admin, '/commands/profile', { method: 'POST' })
    assert.equal(status, 401)
    const files = await reportFiles(addressOf(member), ['--profile 1'])
    assert.match(files['summary.txt']!, /Member 1's profiles: Not authorized/)
    assert.equal(files['members/1/cpu.cpuprofile'], undefined)
    assert.equal(member.logged(/main thread is stuck.*"computing"/), undefined)
  })

  void test('it names the source line of a spinning member, and a lost quorum', async () => {
    const [spinning, stopped, last] = ensemble.members as [Member, Member, Member]
    await stopped.server.suspend()
    process.kill(spinning.server.pid, 'SIGWINCH')
    const isReported = async (): Promise<boolean> =>
      spinning.logged(/"computing".*spinForever/) !== undefined && (await last.srvr()) === undefined
    await until('the watchdog has logged, and the quorum is lost', isReported, 60_000)

    // The zoo.cfg of a paused member lists the others.
    const viaPaused = await reportFiles(addressOf(stopped), [''])
    assert.match(viaPaused['members/3/state.json']!, /"server_id": 3/)

    // Only the spinning member is named, so even the list of members comes from its watchdog.
    const files = await reportFiles(addressOf(spinning), [''])
    const summary = files['summary.txt']!
    const where =
      /Member 1 has been stuck .* computing in \S*spinForever .*?\((lib\/\S+\.ts):(\d+)\)/
    const [, file = '', line] = where.exec(summary) ?? assert.fail(summary)
    assert.match(readFileSync(file, 'utf8').split('\n')[Number(line) - 1]!, /toISOString/)
    assert.match(summary, /Member 2 does not answer, because it is paused/)
    assert.match(summary, /No quorum was found, so clients cannot write/)
    assert.match(files['members/3/state.json']!, /"is_serving": false/)
    assert.match(files['members/1/log.jsonl']!, /"starting"/)
  })

  void test('it keeps its time limit, and says what is missing', async () => {
    const server = addressOf(ensemble.member(2))
    const admin = `--admin-port ${ensemble.member(2).ports.admin}`
    const files = await reportFiles(server, [`--time-limit 1 ${admin}`])
    assert.match(
      files['summary.txt']!,
      /wrong:\n- The time limit was reached[^]*collected:\n- Everything/,
    )
    const { out, exitCode } = await typed(server, [`expiries ${admin}`])
    assert.match(out, /^No member could be asked, so it is unknown/)
    assert.equal(exitCode, 1)
  })
})
