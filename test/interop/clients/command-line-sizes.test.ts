/** `zk` on members whose jute.maxbuffer is higher than the default. */
import { doesNotMatch, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect, digestAcl, op } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'

const LIMIT = 4 << 20

test('doctor compares sizes with the real limit, with or without the AdminServer', async t => {
  const [adminPort = 0, closedPort = 0] = await freePorts(2)
  const cfg = {
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': adminPort,
    maxSessionTimeout: 60_000,
  }
  const server = await startServer('ours', { cfg, jvm: { 'jute.maxbuffer': LIMIT } })
  t.after(() => server.stop())
  await using zk = await connect(server.connectString, { requestMaxBytes: LIMIT })
  const findings = async (line: string, options = {}) => {
    const { out } = await typed(server.connectString, [`doctor --json ${line}`], { options })
    const all: { check: string; text: string }[] = JSON.parse(out).findings
    return all
      .flatMap(({ check, text }) => (/value|child-list/.test(check) ? [text] : []))
      .join('\n')
  }
  const [reachable, unreachable] = [`--admin-port ${adminPort}`, `--admin-port ${closedPort}`]
  await zk.create('/half', Buffer.alloc(2_000_000))
  for (const line of [reachable, unreachable]) equal(await findings(line), '', line)
  doesNotMatch(server.log, /jute.maxbuffer is/, 'no test of the limit was refused')

  await zk.create('/near', Buffer.alloc(Math.ceil(LIMIT * 0.9)))
  for (const line of [reachable, `${reachable} --quick`, unreachable]) {
    match(
      await findings(line),
      /^The value of \/near has 3.6 MiB, 90 % of jute.maxbuffer[^\n]*$/,
      line,
    )
  }
  await zk.setAcl('/near', [digestAcl('ann', 'x', 31)])
  equal(await findings(reachable), '', 'the member names no znode to a stranger')
  const auth = [{ scheme: 'digest', auth: 'ann:x' }]
  match(await findings(`${reachable} --quick`, { auth }), /^The value of \/near/)
  await zk.delete('/near')

  await zk.create('/list')
  await zk.multi(
    Array.from({ length: 900 }, (_, i) => op.create(`/list/${String(i).padStart(996, 'n')}`)),
  )
  for (const line of [reachable, `${reachable} --quick`, unreachable]) {
    match(await findings(line), /children of \/list .* 85 % of a Java client's default/, line)
  }
  equal(await findings(reachable, { requestMaxBytes: LIMIT }), '')
})

test("a large write is refused if a member that -server doesn't name has a lower limit", async () => {
  const raised = { ...OURS, jvm: { 'jute.maxbuffer': LIMIT } }
  await withEnsemble([raised, raised, OURS], {}, async ensemble => {
    const [first, , last] = ensemble.members.map(({ server }) => server.connectString)
    const { err } = await typed(first!, [`create /large ${'x'.repeat(3_000_000)}`])
    match(err, new RegExp(`more than jute.maxbuffer allows on ${last}\\n`))
    equal((await typed(first!, ['ls /'])).out, '[zookeeper]\n')

    const { server: lower } = ensemble.member(3)
    await lower.terminate()
    await until(
      'the others serve',
      async () => (await typed(first!, ['create -s /up'])).exitCode === 0,
    )
    const unchecked = await typed(first!, [`create /large ${'x'.repeat(3_000_000)}`])
    match(unchecked.err, /^Warning: .* cannot reach member 3 to test that size.*\nCreated \/large/)
    await lower.launch()
    const warning = /another member sent more than jute.maxbuffer allows.*3000\d\d\d/
    await until('the member explains why it cannot follow', () => warning.test(lower.log))
  })
})
