/** The ensemble of a scene, with default ticks. Each id has the same role in both kinds. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { Ensemble, type Member, type MemberPlan } from '../ensemble/ensemble.ts'
import type { ServerKind } from '../harness/server.ts'
import { poll } from '../harness/wait.ts'
import { earlierRelease, PREVIOUS_RELEASE } from '../procedures/earlier-release.ts'
import { addressOf, type Network } from './network.ts'
import { idsOf, type Scene, votersOf } from './scene-definition.ts'

/** Creates the machines and folders. */
export async function prepareMembers(
  scene: Scene,
  kind: ServerKind,
  network: Network,
): Promise<Ensemble> {
  const plans = idsOf(scene).map((id): MemberPlan => {
    return { kind, role: id > votersOf(scene) ? 'observer' : 'participant' }
  })
  return Ensemble.prepare(plans, { route: network, keepConfig: true })
}

/** Starts the members. `code` is the folder of another checkout, or empty. */
export async function startMembers(
  scene: Scene,
  ensemble: Ensemble,
  network: Network,
  code: string,
): Promise<void> {
  for (const member of ensemble.members) {
    const isPrevious = scene.previous?.includes(member.id) === true
    const folder = isPrevious ? await earlierRelease(PREVIOUS_RELEASE) : code
    if (folder !== '' && member.kind === 'ours') await ensemble.replace(member, 'ours', folder)
    writeFileSync(member.server.configFile, configOf(scene, ensemble, member))
  }
  // An observer chooses its master at random. Without a route to member 1, it chooses member 2.
  const observer = scene.observer === 'of member 2' ? network.machine(4) : undefined
  await observer?.ip(`route add unreachable ${addressOf(1)}`)
  // The largest id wins an election that needs each vote. Without data, our members wait for all
  // voters. Apache's need each vote only in a bare quorum.
  const late = ensemble.member(1).kind === 'ours' ? 0 : Math.floor(votersOf(scene) / 2)
  await start(ensemble.members.slice(late))
  await start(ensemble.members.slice(0, late))
  assert.equal((await ensemble.leader()).id, votersOf(scene), 'the leader')
  await observer?.ip(`route del unreachable ${addressOf(1)}`)
}

async function start(members: readonly Member[]): Promise<void> {
  for (const { server } of members) await server.launch()
  for (const member of members)
    await poll(`member ${member.id} serves`, () => member.srvr(), 60_000, 250)
}

/** Unlike in other tests, the client port listens on all addresses of the member's machine. */
function configOf(scene: Scene, ensemble: Ensemble, member: Member): string {
  return [
    'tickTime=2000',
    'initLimit=10',
    `syncLimit=${scene.syncLimit ?? 5}`,
    ...(scene.leaderTimeoutMs ? [`leader.timeoutMs=${scene.leaderTimeoutMs}`] : []),
    ...(scene.settings ?? []),
    `dataDir=${member.dataDir}`,
    `peerType=${member.plan.role}`,
    'maxClientCnxns=0',
    'admin.enableServer=false',
    '4lw.commands.whitelist=*',
    'preAllocSize=1024',
    'forceSync=no',
    ...(scene.observer === 'of member 2' ? ['observerMasterPort=2191'] : []),
    ...ensemble.members.map(({ id, plan, ports: { quorum, election, client } }) => {
      return `server.${id}=${addressOf(id)}:${quorum}:${election}:${plan.role};${client}`
    }),
    '',
  ].join('\n')
}
