/** A member has a new address that some others do not know yet. */
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { ok } from '../harness/client.ts'
import { Ensemble, type Member, OURS } from './ensemble.ts'
import { writeSome } from './faults.ts'
import { KNOWS_SUPER, superClient } from './super-user.ts'

void test('a member that was down while the address of another changed forms a quorum with it', async () => {
  const options = { cfg: { reconfigEnabled: true }, jvm: KNOWS_SUPER, keepConfig: true }
  const ensemble = await Ensemble.start([OURS, OURS, OURS], options)
  await ensemble.during(async () => {
    const [one, two, three] = [ensemble.member(1), ensemble.member(2), ensemble.member(3)]
    await three.server.kill()
    await ensemble.awaitServing([one, two])
    const client = await superClient(two)
    const [quorum = 0, election = 0] = await freePorts(2)
    const line = one.line.replace(between(one), `127.0.0.1:${quorum}:${election}:`)
    ok(await client.reconfig({ joiningServers: line }))
    client.destroy()
    await ensemble.awaitServing([one, two])
    await two.server.kill()
    await three.server.launch()
    await ensemble.awaitServing([one, three])
    await writeSome(three, '/moved')
  })
})

void test('the ports of one member are changed in zoo.cfg, one member after the other', async () => {
  const ensemble = await Ensemble.start([OURS, OURS, OURS], { keepConfig: true })
  await ensemble.during(async () => {
    const moving = ensemble.member(1)
    const [quorum = 0, election = 0] = await freePorts(2)
    for (const member of ensemble.members) {
      await member.server.terminate()
      const { configFile } = member.server
      const text = readFileSync(configFile, 'utf8')
      writeFileSync(configFile, text.replace(between(moving), `127.0.0.1:${quorum}:${election}:`))
      await member.server.launch()
      await ensemble.awaitServing()
      await writeSome(member, `/after-${member.id}`)
    }
  })
})

/** The part of a server line with the addresses that the other members use. */
function between({ ports: { quorum, election } }: Member): string {
  return `127.0.0.1:${quorum}:${election}:`
}
