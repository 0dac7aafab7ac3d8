/** Scenes in which `reconfig` adds a voter with a wrong disk. */
import type { Member } from '../ensemble/ensemble.ts'
import { KNOWS_SUPER, superClient } from '../ensemble/super-user.ts'
import { ok } from '../harness/client.ts'
import type { ServerKind } from '../harness/server.ts'
import { putBack } from './disk-states.ts'
import type { Stage, StageOptions } from './ensemble-setup.ts'
import { beginWith, type Scene } from './shared-steps.ts'

const RECONFIG: StageOptions = {
  cfg: { reconfigEnabled: true, standaloneEnabled: false },
  jvm: KNOWS_SUPER,
  keepConfig: true,
}

function withNewcomer(kind: ServerKind): StageOptions {
  return { ...RECONFIG, others: [{ kind, joins: true }] }
}

async function join(stage: Stage, member: Member): Promise<void> {
  await stage.start([member])
  const client = await superClient(await stage.ensemble.leader())
  // The leader may refuse the reconfig, or never get the member's ack. Only the final state
  // is checked.
  client.reconfig({ joiningServers: member.line }).catch(() => undefined)
  await stage.judge('it joins', 'quorum')
  client.destroy()
}

async function joinForeign(stage: Stage, epoch: number): Promise<void> {
  await stage.startAndServe(stage.voters)
  await stage.write('all')
  const joins = stage.ensemble.members.at(-1)!
  putBack(joins, await stage.foreignDisk(joins.kind, epoch))
  await join(stage, joins)
}

export const JOINING: readonly Scene[] = [
  {
    name: 'reconfig-foreign',
    title: 'reconfig adds a voter with a foreign disk of a later epoch',
    options: withNewcomer,
    play: async stage => joinForeign(stage, 5),
  },
  {
    name: 'reconfig-foreign-equal',
    title: 'reconfig adds a voter with a foreign disk of the same epoch',
    options: withNewcomer,
    play: async stage => joinForeign(stage, 1),
  },
  {
    name: 'reconfig-old-copy',
    title: "reconfig adds a voter with an old copy of another voter's disk",
    options: withNewcomer,
    play: async stage => {
      await stage.startAndServe(stage.voters)
      await stage.write('old')
      const joins = stage.ensemble.members.at(-1)!
      const copy = stage.copyOf(stage.voters[0]!)
      await stage.stop()
      await stage.startAndServe(stage.voters)
      await stage.write('newer')
      putBack(joins, copy)
      await join(stage, joins)
    },
  },
  {
    name: 'reconfig-again',
    title: 'reconfig removes a voter, and adds it again later with its old disk',
    options: () => RECONFIG,
    play: async stage => {
      await beginWith(stage, 'old')
      const leader = await stage.ensemble.leader()
      const voter = stage.shuffled().find(each => each !== leader)!
      const client = await superClient(leader)
      ok(await client.reconfig({ leavingServers: `${voter.id}` }))
      client.destroy()
      await stage.stop()
      await stage.startAndServe(stage.voters.filter(each => each !== voter))
      await stage.write('newer')
      await join(stage, voter)
    },
  },
]
