/** Our command line and Apache's: the same input must print the same text on standard output. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { loadsFromSamples, type MemberSample } from '../../../cli/status/top.ts'
import type { AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import { collectMemberReport } from '../../../lib/wire/status/member-report.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { withEnsemble } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import { suite } from '../harness/suite.ts'
import { apachePeer } from '../peers/apache.ts'
import { run } from '../peers/command.ts'

/**
 * Each command line uses its own znode. Both names have the same length, so that the outputs align.
 */
const SCRIPT = `create /ROOT one
get /ROOT
get -s -w /ROOT
get -b /ROOT
get -x /ROOT
set /ROOT "two words"
get /ROOT
set -s -v 1 /ROOT aGVsbG8gd29ybGQgdGhpcyBpcyBsb25n -b
get -x /ROOT
create -s -e /ROOT/e- x
create -c /ROOT/container
create /ROOT/b v world:anyone:cdr
create /ROOT/b/c
ls /ROOT
ls -s /ROOT
ls -R /ROOT
ls -w /ROOT
delete /ROOT/container
getEphemerals /ROOT
getAllChildrenNumber /ROOT
addauth digest u:p
whoami
setAcl /ROOT auth::cdrwa
getAcl -s /ROOT
getAcl /ROOT/b
addWatch /ROOT
set /ROOT/e-0000000000 y
removewatches /ROOT -r
get -w /ROOT/b
removewatches /ROOT/b
ls -w /ROOT/b
removewatches /ROOT/b -c
removewatches /ROOT/b -d
setquota -n 50 /ROOT
setquota -B 5000 /ROOT
listquota /ROOT
delquota -n /ROOT
listquota /ROOT
delquota /ROOT
delquota /ROOT
stat /ROOT/b
sync /
printwatches
printwatches off
history
redo 1
deleteall /ROOT
ls /`

/** The output without the parts that differ between two runs. */
function comparable(output: string, root: string): readonly string[] {
  return output
    .replaceAll(root, 'ROOT')
    .replace(/0x[1-9a-f][0-9a-f]*/g, '0x')
    .replace(/(?<=zxid: )\d+/g, 'N')
    .replace(/(?<=time = ).*/g, 'T')
    .split('\n')
    .filter(line => line !== '' && !/^(Connecting to|Welcome|JLine)/.test(line))
}

/**
 * Separates events from results, because Java prints events in another thread, anywhere between the
 * results.
 */
function apart(lines: readonly string[]): readonly (readonly string[])[] {
  const isEvent = (line: string): boolean => /^Watche(r::|dEvent)/i.test(line)
  return [lines.filter(line => !isEvent(line)), lines.filter(isEvent)]
}

async function typedInJava(server: string, input: string): Promise<string> {
  const { classPath } = await apachePeer()
  const java = ['-Xmx128m', '-XX:TieredStopAtLevel=1', '-cp', classPath]
  const main = ['org.apache.zookeeper.ZooKeeperMain', '-server', server]
  return await run('java', [...java, ...main], { input: `${input}\n`, timeoutMs: 60_000 })
}

const CFG = { extendedTypesEnabled: true, 'admin.enableServer': true }

suite('our command line', { cfg: CFG }, item => {
  item('prints what zkCli.sh prints', async ({ server }) => {
    const theirs = await typedInJava(server.connectString, SCRIPT.replaceAll('ROOT', 'java'))
    const lines = SCRIPT.replaceAll('ROOT', 'node').split('\n')
    const ours = await typed(server.connectString, lines, { isClassic: true })
    const expected = apart(comparable(theirs, 'java'))
    assert.deepEqual(apart(comparable(ours.out, 'node')), expected)
    assert.ok(theirs.length > 2000, theirs)
  })

  item('setquota warns of limits that the server does not enforce', async ({ server }) => {
    const lines = ['create /soft', 'setquota -n 5 /soft', 'setquota -N 9 /soft', 'delquota /soft']
    const { out, err } = await typed(server.connectString, [...lines, 'ls /zookeeper/quota'])
    assert.match(err, /-n is not enforced.*\n.*is not enforced: the servers need enforceQuota=true/)
    assert.equal(out, '[]\n')
  })

  item('top uses the counters of the AdminServer', async ({ server }) => {
    const ask = async (command: string): Promise<AdminAnswer> => {
      const { text } = await http(server.adminPort, `/commands/${command}`)
      return JSON.parse(text) as AdminAnswer
    }
    const sample = async (atMs: number): Promise<MemberSample> => {
      const report = await collectMemberReport(ask)
      return { atMs, id: 1, server: 'zk', srvr: '', failure: undefined, report }
    }
    const before = await sample(0)
    await typed(server.connectString, ['create /top', 'get /top', 'delete /top'])
    const [load] = loadsFromSamples([await sample(1000)], [before])
    assert.equal(load?.role, 'standalone')
    assert.ok((load.znodes ?? 0) >= 4, JSON.stringify(load))
    assert.ok((load.readsPerSecond ?? 0) >= 1, JSON.stringify(load))
    assert.ok((load.writesPerSecond ?? 0) >= 2, JSON.stringify(load))
    assert.equal(typeof load.latencyP99Ms, 'number')
  })
})

void test('status and top list the members of a mixed ensemble', async () => {
  const [adminPort] = await freePorts(1)
  const status = `status --admin-port ${adminPort}`
  const kinds = [{ kind: 'apache' }, { kind: 'ours' }, { kind: 'ours' }] as const
  await withEnsemble(kinds, {}, async ({ members }) => {
    const [first, second, third] = members.map(({ port }) => `127.0.0.1:${port}`)
    const whole = await typed(first ?? '', ['create /a', 'sync /', status])
    assert.match(whole.out, /Quorum: 3 of 3 voters serve; 1 of them may fail/)
    assert.equal(whole.out.match(/ (leader|follower) +\d+ /g)?.length, 3, whole.out)
    const top = await typed(first ?? '', ['top --once'])
    assert.equal(top.out.match(/^\d +\S+ +(leader|follower) /gm)?.length, 3, top.out)
    await members[1]?.server.kill()
    const two = await typed(`${second},${third}`, [status])
    assert.match(two.out, /ECONNREFUSED[^]*2 of 3 voters serve; none of them may fail/)
    await members[0]?.server.kill()
    const one = await typed(`${first},${third}`, [status])
    assert.match(one.out, /No quorum was found; /)
    const all = await typed('', [`${status} ${members[0]?.server.configFile}`])
    assert.match(all.out, /No quorum: [01] of 3 voters serve; writes need [12] more/)
    assert.deepEqual([one.exitCode, all.exitCode], [1, 1])
  })
})

/**
 * The line `version host:port,host:port`, split up: Java prints the addresses in the order of a
 * hash table.
 */
function clientLine(output: string): readonly string[] {
  const [line = ''] = /^[0-9a-f]+ 127.*$/m.exec(output) ?? []
  return line.split(/[ ,]/).sort()
}

void test('reconfig takes a file, and config prints what zkCli.sh prints', async () => {
  const kinds = [{ kind: 'apache' }, { kind: 'ours' }, { kind: 'ours' }] as const
  const options = { cfg: { reconfigEnabled: true }, jvm: { 'zookeeper.skipACL': 'yes' } }
  await withEnsemble(kinds, options, async ensemble => {
    // The leader must stay. If it left, the other members would close the connection.
    const leader = await ensemble.leader()
    const leaving = ensemble.members.find(member => member !== leader)
    const server = `127.0.0.1:${leader.port}`
    const before = await typed(server, ['config -c'])
    assert.equal(clientLine(before.out).length, 4, before.out)
    assert.deepEqual(clientLine(before.out), clientLine(await typedInJava(server, 'config -c')))
    // Written as a Windows editor saves it. Lines that are no server lines are ignored.
    const lines = `clientPort=2181\n${(await typed(server, ['config'])).out}`.split('\n')
    const file = `${leader.server.configFile}.two`
    writeFileSync(
      file,
      `\ufeff${lines.filter(line => !line.startsWith(`server.${leaving?.id}=`)).join('\r\n')}`,
    )
    const { out, err } = await typed(server, [`reconfig -file ${file}`])
    const [, committed = ''] = out.split('Committed new configuration:\n')
    assert.match(committed, /^server\..*\nserver\..*\nversion=/, out + err)
    const after = await typedInJava(server, 'config')
    assert.ok(after.includes(committed), after)
  })
})
