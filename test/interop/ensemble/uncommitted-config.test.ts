/**
 * An Apache member that synchronises while a reconfig is pending treats the new configuration as
 * committed and sends it to others. Here the reconfig is never committed. A member that learned of
 * it must still be able to rejoin the members that did not.
 */
import { cpSync, existsSync, rmSync } from 'node:fs'
import { test } from 'node:test'
import { poll, until } from '../harness/wait.ts'
import { APACHE, Ensemble, type Member, OUR_OBSERVER, OURS } from './ensemble.ts'
import { writeSome } from './faults.ts'
import { KNOWS_SUPER, superClient } from './super-user.ts'

const OPTIONS = {
  // A frozen follower must count as alive for as long as Apache needs to start.
  cfg: { reconfigEnabled: true, standaloneEnabled: false, syncLimit: 100 },
  jvm: KNOWS_SUPER,
  keepConfig: true,
}

void test('an uncommitted reconfig that a member learned from Apache is dropped', async () => {
  const ensemble = await Ensemble.prepare([OURS, OURS, OURS, OURS, APACHE, OUR_OBSERVER], OPTIONS)
  await ensemble.during(async () => {
    const [apache, observer] = [ensemble.member(5), ensemble.member(6)]
    for (const { server } of ensemble.members.slice(0, 4)) await server.launch()
    const leader = await ensemble.awaitServing()
    await writeSome(leader, '/before')
    const [frozen, ...others] = ensemble.running.filter(member => member !== leader)
    for (const { dataDir } of others) cpSync(dataDir, `${dataDir}.before`, { recursive: true })

    await proposeWithoutQuorum(leader, frozen!)
    await apache.server.launch()
    await ensemble.awaitServing([leader, ...others, apache])
    for (const { server } of [leader, frozen!, ...others]) await server.kill()
    await observer.server.launch()
    await poll('the observer learns of the reconfig', async () => observer.logged(/learned from/))
    await apache.server.suspend()

    // Restores the disks to the state before they logged the reconfig.
    for (const { dataDir } of others) {
      rmSync(dataDir, { recursive: true })
      cpSync(`${dataDir}.before`, dataDir, { recursive: true })
    }
    for (const { server } of [frozen!, ...others]) await server.launch()
    await ensemble.awaitServing([frozen!, ...others, observer])
    await writeSome(observer, '/after')
  })
})

/** Proposes a configuration of two members, one of which is frozen and cannot acknowledge it. */
async function proposeWithoutQuorum(leader: Member, frozen: Member): Promise<void> {
  const client = await superClient(leader)
  await frozen.server.suspend()
  client.reconfig({ newMembers: `${leader.line},${frozen.line}` }).catch(() => undefined)
  const { configFile } = leader.server
  await until('the reconfig is proposed', () => existsSync(`${configFile}.dynamic.next`))
}
