/**
 * Apache proposes a failed multi in one form, and sends it in another form in a later DIFF. Members
 * that hold different forms must still agree.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { counterOf, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { ok, op } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { APACHE, Ensemble, type Member, OURS } from './ensemble.ts'
import { assertSameState } from './state.ts'

/** No session may expire, so that the multi stays the last transaction. */
const SESSION_MS = 600_000
const WAIT_MS = 40_000
const CONFLICT = /histories conflict|stays out|set aside/

/** The length and checksum with which a member has logged the transaction with this header. */
function loggedForm({ dataDir }: Member, session: bigint, multi: Zxid): string {
  const folder = join(dataDir, 'version-2')
  const logs = readdirSync(folder).filter(name => name.startsWith('log.'))
  const bytes = Buffer.concat(logs.map(name => readFileSync(join(folder, name))))
  for (let at = bytes.indexOf(long(session)); at >= 0; at = bytes.indexOf(long(session), at + 1)) {
    if (bytes.readBigInt64BE(at + 12) === multi) return bytes.toString('hex', at - 12, at)
  }
  assert.fail('the multi is in the log')
}

const long = (value: bigint) => new Writer().long(value).copy()

/** Leaves members 1 and 2 with different forms of the first and last transaction of an epoch. */
async function spreadTwoForms(ensemble: Ensemble): Promise<void> {
  const [one, two, apache] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
  await ensemble.startUnder(apache)
  const first = await apache.connect({ timeOut: SESSION_MS })
  ok(await first.create('/data'))
  first.destroy()
  // Without a quorum the leader steps down, and then begins a new epoch with member 1.
  for (const member of [two, one]) await member.server.terminate()
  await until(
    'the leader steps down',
    async () => (await apache.srvr())?.mode !== 'leader',
    WAIT_MS,
  )
  await one.server.launch()
  assert.equal((await ensemble.awaitServing()).id, apache.id)

  const client = await apache.connect({ ...first.credentials, timeOut: SESSION_MS })
  const failing = [op.setData('/data', 'x'), op.check('/data', 7)]
  const multi = zxid((await client.multi(failing)).zxid)
  ok(await client.setData('/data', 'acknowledged'))
  await client.multi(failing)
  client.destroy()
  assert.equal(counterOf(multi), 1)
  await two.server.launch()
  await ensemble.awaitServing()
  const session = first.credentials.sessionId!
  assert.notEqual(loggedForm(one, session, multi), loggedForm(two, session, multi))
}

void test('a failed multi in two forms causes no conflict', async () => {
  const cfg = { maxSessionTimeout: SESSION_MS }
  const ensemble = await Ensemble.prepare([OURS, OURS, APACHE], { cfg })
  await ensemble.during(async () => {
    await spreadTwoForms(ensemble)
    const apache = ensemble.member(3)
    await ensemble.replace(apache, 'ours')
    await ensemble.awaitServing()
    await apache.server.launch()
    await ensemble.awaitServing()
    await assertSameState(ensemble)
    for (const member of ensemble.members) assert.equal(member.logged(CONFLICT), undefined)
  })
})
