/** `/live` of a member whose leader dies and is removed from the ensemble. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { WebSocket } from 'ws'
import { connect } from '../../../client/io/index.ts'
import type { LiveMessage, Member } from '../../../lib/wire/status/live.ts'
import { Ensemble } from '../../../test/interop/ensemble/ensemble.ts'
import { within } from '../../../test/interop/harness/wait.ts'

test('a page shows the leader, its failure, its successor, and its removal', {
  timeout: 90_000,
}, async () => {
  const cfg = {
    // Long enough that a busy machine causes no election.
    tickTime: 3000,
    syncLimit: 10,
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'dashboard.enabled': true,
    reconfigEnabled: true,
  }
  const ours = { kind: 'ours' } as const
  const ensemble = await Ensemble.start([ours, ours, ours], {
    cfg,
    jvm: { 'zookeeper.skipACL': 'yes' },
  })
  try {
    const first = await ensemble.leader()
    const [watched, leader] = ensemble.members.filter(member => member !== first)
    assert.ok(watched !== undefined && leader !== undefined)
    const socket = new WebSocket(`ws://127.0.0.1:${watched.ports.admin}/live`)
    const members = new Map<number, Member>()
    const events: string[] = []
    const roles = new Set<string>()
    socket.on('message', data => {
      const message = JSON.parse((data as Buffer).toString()) as LiveMessage
      for (const member of 'members' in message ? message.members : []) {
        members.set(member.id, member)
        roles.add(`${member.id} ${member.role}`)
      }
      if (message.type === 'event') events.push(`${message.event.kind} ${message.event.member}`)
    })
    /** Messages come in any order: each condition is one that stays true. */
    const until = async (what: string, isSo: () => boolean): Promise<void> => {
      while (!isSo()) await within(once(socket, 'message'), what)
    }
    const leads = (): readonly number[] =>
      [...members.values()].filter(({ role }) => role === 'leading').map(({ id }) => id)
    // The AdminServers have other ports than the probe expects, so the roles come from `srvr`.
    await until('all members are shown', () => members.size === 3 && leads().length === 1)
    assert.deepEqual(leads(), [first.id])
    const url = `http://127.0.0.1:${first.ports.admin}/commands/hand_over?to=${leader.id}`
    const headers = { Authorization: 'digest ann:secret' }
    assert.equal((await fetch(url, { method: 'POST', headers })).status, 200)
    await until('the hand-over is an event', () => events.includes(`handover ${leader.id}`))
    await until('only its successor leads', () => leads().join() === String(leader.id))
    roles.clear()
    await leader.server.kill()
    await until('the old leader is down', () => members.get(leader.id)?.role === 'down')
    // live-state.test.ts shows, with fake timers, that such a change is reported at once.
    // The AdminServer that the probe finds for it is that of another member, which is LOOKING.
    assert.ok(!roles.has(`${leader.id} looking`))
    await until('another member leads', () => leads().length === 1 && leads()[0] !== leader.id)
    await until('the old leader has an event', () => events.includes(`down ${leader.id}`))
    await until('the new leader has an event', () => events.includes(`election ${leads()[0]}`))
    const zk = await connect(`127.0.0.1:${watched.port}`)
    await zk.reconfig({ leaving: [leader.id] })
    await zk.close()
    await until('its removal is an event', () => events.includes(`reconfig ${leader.id}`))
    socket.terminate()
  } finally {
    await ensemble.stop()
  }
})
