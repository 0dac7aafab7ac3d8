/**
 * Apache's members have given their votes to ours, and restart with their first zoo.cfg, as the
 * pods of Bitnami's chart do. They elect a leader of their own, with a later epoch.
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ok } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { ADMIN_SERVER } from '../wrong-disks/ensemble-setup.ts'
import { APACHE, Ensemble, type Member, type MemberPlan } from './ensemble.ts'
import { KNOWS_SUPER, superClient } from './super-user.ts'

const NEW: MemberPlan = { kind: 'ours', role: 'observer', joins: true, cfg: ADMIN_SERVER }
const OPTIONS = {
  cfg: { reconfigEnabled: true, standaloneEnabled: false },
  jvm: KNOWS_SUPER,
  keepConfig: true,
}
const WRITES = 50

void test('our voters keep their data when Apache members forget a reconfig', async t => {
  const ensemble = await Ensemble.start([APACHE, APACHE, NEW, NEW, NEW], OPTIONS)
  await ensemble.during(async () => {
    const [old, ours] = [ensemble.members.slice(0, 2), ensemble.members.slice(2)]
    const [first, ...rest] = ours as [Member, Member, Member]
    await create(old[0]!, ['/data'])
    for (const { server } of ours) await server.launch()
    for (const member of ours) await giveRole(ensemble, member, 'participant')
    for (const member of old) await giveRole(ensemble, member, 'observer')
    for (const { server } of old) await server.kill()
    await create(
      first,
      Array.from({ length: WRITES }, (_, i) => `/data/${i}`),
    )

    // Ours would teach the configuration to a member that still looks for a leader.
    for (const { server } of ours) await server.suspend()
    for (const member of old) await startWithout(member, old)
    const oldLeader = await ensemble.awaitServing(old)
    await create(oldLeader, ['/data/of-the-old'])
    for (const { server } of ours) server.resume()

    const keepTheirData = async (): Promise<void> => {
      await ensemble.awaitServing(ours)
      for (const member of ours) {
        const client = await member.connect()
        assert.equal(ok(await client.getChildren('/data')).length, WRITES)
        await client.close()
        assert.ok(!existsSync(join(member.dataDir, 'set-aside')))
      }
    }
    const restartAll = async (): Promise<void> => {
      for (const { server } of ours) await server.kill()
      const before = first.countLogged(/"stays out"/)
      await first.server.launch()
      await until('the first one asks', () => first.countLogged(/"stays out"/) > before, 30_000)
      for (const { server } of rest) await server.launch()
      await keepTheirData()
    }
    await t.test('ours stay up, and name the split', async () => {
      const isNamed = (): boolean =>
        ours.some(member => member.countLogged(/"two ensembles".*stop member/) > 0)
      await until('the split is named', isNamed, 30_000)
      await keepTheirData()
    })
    await t.test('one of ours restarts', async () => {
      await first.server.kill()
      await first.server.launch()
      await keepTheirData()
    })
    await t.test('all of ours restart', restartAll)
    await t.test('the second ensemble has a later epoch, and a reconfig of its own', async () => {
      for (const { server } of ensemble.members) await server.kill()
      for (const member of old) {
        writeFileSync(join(member.dataDir, 'version-2', 'acceptedEpoch'), '50')
        await member.server.launch()
      }
      const client = await superClient(await ensemble.awaitServing(old))
      ok(await client.reconfig({ joiningServers: first.line }))
      await client.close()
      await restartAll()
    })
  })
})

async function create(member: Member, paths: readonly string[]): Promise<void> {
  const client = await member.connect()
  for (const path of paths) ok(await client.create(path))
  await client.close()
}

async function giveRole(
  ensemble: Ensemble,
  member: Member,
  role: 'participant' | 'observer',
): Promise<void> {
  const joiningServers = member.line.replace(/participant|observer/, role)
  const modes = role === 'observer' ? ['observer'] : ['follower', 'leader']
  const client = await superClient(await ensemble.awaitServing())
  // A leader that loses its vote may close the connection before it answers.
  await client.reconfig({ joiningServers }).then(ok, () => undefined)
  await client.close().catch(() => undefined)
  await until(
    `${member.id} is ${role}`,
    async () => modes.includes((await member.srvr())?.mode ?? ''),
    30_000,
  )
  await ensemble.awaitServing()
}

/** Starts the member without its dynamic file, with the server lines of `voters`. */
async function startWithout({ server }: Member, voters: readonly Member[]): Promise<void> {
  const settings = readFileSync(server.configFile, 'utf8').replace(
    /^(dynamicConfigFile|peerType)=.*$/gm,
    '',
  )
  writeFileSync(server.configFile, [settings, ...voters.map(({ line }) => line)].join('\n'))
  await server.launch()
}
