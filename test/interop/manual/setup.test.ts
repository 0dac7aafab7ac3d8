/** A reader starts the manual's ensemble by hand, secures it, and changes its members. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freePorts } from '../../../tools/free-ports.ts'
import { commandBlocks } from '../../../tools/manual.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { until } from '../harness/wait.ts'
import { type Replacements, Shell } from './shell.ts'

const DISKS = 'troubleshooting/quorum-lost.md'
const ENSEMBLE = 'servers/systemd.md'
const RECONFIG = 'servers/reconfig.md'
const SASL = 'servers/sasl.md'
const TLS = 'servers/tls.md'
const START_MS = 40_000

/** A free port for each port of the pages. Their last digit is the id of the member. */
async function portsOfExamples(): Promise<Replacements> {
  const prefixes = ['218', '228', '288', '388', '808']
  const examples = prefixes.flatMap(prefix => [1, 2, 3, 4].map(id => `${prefix}${id}`))
  const free = await freePorts(examples.length)
  const ports = Object.fromEntries(examples.map((example, i) => [example, free[i]!]))
  const adminPort = `$((id == 1 ? ${ports[8081]} : id == 2 ? ${ports[8082]} : ${ports[8083]}))`
  return { ...ports, '808$id': adminPort }
}

/** A command that appends `lines` to a file. */
function append(file: string, lines: string | undefined): string {
  assert.ok(lines, `the page has lines for ${file}`)
  return `cat >> ${file} <<'END'\n${lines}END`
}

void test('the commands of the manual set an ensemble up', async t => {
  const ports = await portsOfExamples()
  await using shell = new Shell(ports, { ZK_SERVER: `127.0.0.1:${ports[2181]}` })
  const answers = (id: number, text: string): Promise<void> => {
    const ask = (): Promise<string> => fourLetter(Number(ports[`218${id}`]), 'srvr').catch(String)
    const hasText = async (): Promise<boolean> => (await ask()).includes(text)
    return until(`member ${id} answers "${text}"`, hasText, START_MS)
  }
  const serves = (id: number, mode: string = ''): Promise<void> => answers(id, `Mode: ${mode}`)

  await t.test('three members elect a leader', async () => {
    const [start, status] = commandBlocks(ENSEMBLE, 'Three members by hand')
    await shell.run(start)
    for (const id of [1, 2, 3]) await serves(id)
    assert.match(await shell.run(status), /3 of 3 voters serve/)
    const [events] = commandBlocks(ENSEMBLE, 'Watching an election')
    assert.match(await shell.run(events), /"event":"vote".*"event":"serving"/s)
  })

  // All settings share one rolling restart. Member 1 gets SASL, and member 3 TLS.
  const [certificates, connectWithTls] = commandBlocks(TLS, 'For clients')
  const [enableSasl, logIn] = commandBlocks(SASL, 'Clients')
  const [users, bob] = commandBlocks(SASL, 'Clients', '')
  await shell.run(commandBlocks(RECONFIG, 'Enable it')[0])
  await shell.run(append('jaas.conf', users))
  await shell.run(append('client-jaas.conf', bob))
  await shell.run(enableSasl, { 'zoo.cfg': 'zk/1/zoo.cfg' })
  await shell.run(certificates, { 'zoo.cfg': 'zk/3/zoo.cfg' })
  await shell.run('pids=(none $(jobs -p))')
  for (const id of [1, 2, 3]) {
    await shell.run(`kill \${pids[${id}]}; wait \${pids[${id}]}
      node dist/node/main.js zk/${id}/zoo.cfg > zk/${id}/log 2>&1 & pids[${id}]=$!`)
    for (const each of [1, 2, 3]) await serves(each)
  }

  await t.test('a client logs in with a certificate', async () => {
    assert.match(await shell.run(connectWithTls), /x509: CN=alice/)
  })
  await t.test('a client logs in with a password', async () => {
    assert.match(await shell.run(logIn), /sasl: bob/)
  })
  await t.test('the leader hands over', async () => {
    const [handOver] = commandBlocks(ENSEMBLE, 'Stopping and restarting')
    for (const id of [3, 2]) {
      await shell.run(handOver, { '--to 2': `--to ${id}` })
      await serves(id, 'leader')
      for (const each of [1, 2, 3]) await serves(each)
    }
  })
  const [start, add, remove] = commandBlocks(RECONFIG, 'Add, remove, bring back')
  await t.test('a new member replaces the third one', async () => {
    await shell.run(start)
    await shell.run('pids[4]=$!')
    await serves(4)
    await shell.run(add)
    await serves(4, 'follower')
    const voters = (await shell.run(remove)).match(/^server\.\d(?==.*participant)/gm)
    assert.deepEqual(voters, ['server.1', 'server.2', 'server.4'])
  })
  await t.test('after a lost quorum, a member returns at a new address', async () => {
    const lost = [2, 3, 4].map(id => `\${pids[${id}]}`).join(' ')
    await shell.run(`kill -KILL ${lost}; wait ${lost} || true; rm -r zk/2 zk/4`)
    await answers(1, 'not currently serving')
    const [shrink] = commandBlocks(DISKS, 'Too few machines are left')
    await shell.run(shrink, { 'zoo.cfg': `127.0.0.1:${ports[8081]}` })
    await shell.run(commandBlocks(RECONFIG, 'Replace lost machines')[0], { '2,3': '2,4' })
    // Member 4 moves to the ports that member 3 has left.
    const moved = { 2184: ports[2183]!, 2884: ports[2883]!, 3884: ports[3883]! }
    await shell.run(start, moved)
    await serves(3)
    const voters = (await shell.run(add, moved)).match(/^server\.\d(?==.*participant)/gm)
    assert.deepEqual(voters, ['server.1', 'server.4'])
    await serves(3, 'follower')
  })
})
