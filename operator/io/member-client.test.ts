/** The operator's requests to an ensemble of real processes on this machine. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { test } from 'node:test'
import { http } from '../../lib/base/io/builtin-http.ts'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { OUR_OBSERVER, OURS } from '../../test/interop/ensemble/ensemble.ts'
import {
  AS,
  awaitAnswers,
  HOST,
  isSettled,
  launchMembers,
} from '../../test/interop/operator/members.ts'
import type { MemberAnswer } from '../ports/ensemble-api.ts'
import { MemberClient } from './member-client.ts'

test('members report their state, hand over leadership and reconfigure the ensemble', async t => {
  const members = await launchMembers(t, [OURS, OURS, OURS])
  const answers = await awaitAnswers(members, isSettled)
  deepEqual(
    answers.map(answer => answer.id),
    [1, 2, 3],
  )
  equal(answers.filter(answer => answer.role === 'leader').length, 1)
  ok(answers.every(answer => answer.isVoting && answer.zxid >= 0n))
  match(answers[0]?.version ?? '', /^3\.9\./)
  const before = parseMembership(answers[0]?.membership ?? '', true)
  equal(before.members.length, 3)
  ok(before.version > 0n)

  await members[0]?.client.examine(HOST)
  const { checks = [] } = (await members[0]?.client.describe(HOST)) ?? {}
  deepEqual(
    checks.find(check => check.id === 1)?.peers.map(peer => peer.id),
    [2, 3],
  )

  const leader = members.find(member => answers[member.id - 1]?.role === 'leader')!
  // An autoscaler counts connections, which must not include the operator's own.
  for (let i = 0; i < 20; i++) equal((await leader.client.describe(HOST))?.connections, 0)
  const successor = members.find(member => member !== leader)!
  equal(await successor.client.handOver(HOST, AS, undefined), 'this member does not lead')
  equal(await leader.client.handOver(HOST, AS, successor.id), undefined)
  const after = await awaitAnswers(
    members,
    found => isSettled(found) && found[successor.id - 1]?.role === 'leader',
  )

  const victim = members.find(member => member !== successor)!
  const version = parseMembership(after[0]?.membership ?? '', true).version
  const removal = { joining: [], leaving: [victim.id], ifVersion: version }
  const stale = { ...removal, ifVersion: version - 1n }
  deepEqual(await successor.client.reconfig(HOST, AS, stale), { ok: false, reason: 'badVersion' })
  deepEqual(await successor.client.reconfig(HOST, AS, removal), { ok: true })
  const others = members.filter(member => member !== victim)
  const shrunk = await awaitAnswers(others, isSettled)
  const now = parseMembership(shrunk[0]?.membership ?? '', true)
  equal(now.members.length, 2)
  const addition = { joining: [victim.line], leaving: [], ifVersion: now.version }
  deepEqual(await successor.client.reconfig(HOST, AS, addition), { ok: true })
  const whole = await awaitAnswers(members, isSettled)

  // The leader closes its connections when it has removed itself.
  const { version: last } = parseMembership(whole[0]?.membership ?? '', true)
  const selfRemoval = { joining: [], leaving: [successor.id], ifVersion: last }
  deepEqual(await successor.client.reconfig(HOST, AS, selfRemoval), { ok: true })

  victim.server.killNow()
  await awaitAnswers(members, found => found[victim.id - 1] === undefined)
})

test('a pinned observer stays an observer although no configuration lists it', async t => {
  const cfg = { 'observer.pinned': true }
  const members = await launchMembers(t, [OURS, { ...OUR_OBSERVER, joins: true, cfg }])
  const [leader, observer] = members
  ok(leader !== undefined && observer !== undefined)
  const isThere = (answers: readonly (MemberAnswer | undefined)[]): boolean =>
    answers.every(answer => answer?.isServing)
  const answers = await awaitAnswers(members, isThere)
  equal(answers[1]?.role, 'observer')
  const before = parseMembership(answers[1]?.membership ?? '', true)
  deepEqual(
    before.members.map(member => member.id),
    [1],
  )
  // A second configuration that does not list the member either changes nothing for it.
  const joining = ['server.9=127.0.0.1:1:2:observer;127.0.0.1:3']
  const change = { joining, leaving: [], ifVersion: before.version }
  deepEqual(await leader.client.reconfig(HOST, AS, change), { ok: true })
  const after = await awaitAnswers(members, found => {
    const version = parseMembership(found[1]?.membership ?? 'version=0', true).version
    return isThere(found) && version > before.version
  })
  equal(after[1]?.role, 'observer')
  equal(after[1]?.isVoting, false)
})

test('an answer to conf that was cut off gives no membership', async t => {
  const facts = { myid: 1, zabstate: 'broadcast', error: null, server_state: 'follower' }
  const line = 'server.1=a:2888:3888:participant'
  let rest = ''
  const servers = [
    http.createServer((_request, response) => response.end(JSON.stringify(facts))),
    createServer(socket =>
      socket
        .on('error', () => {})
        .resume()
        .end(`membership:\n${line}\n${rest}`),
    ),
  ]
  const [admin = 0, client = 0] = await Promise.all(
    servers.map(async server => {
      await once(server.listen(0, HOST), 'listening')
      t.after(() => void server.close())
      return (server.address() as AddressInfo).port
    }),
  )
  const members = new MemberClient({ admin, client })
  equal((await members.describe(HOST))?.membership, line)
  rest = 'x'.repeat(5 << 20)
  const answer = await members.describe(HOST)
  deepEqual([answer?.isServing, answer?.membership], [true, undefined])
})

test('a member without a quorum reports its disk, and recovers with fewer voters', async t => {
  const members = await launchMembers(t, [OURS, OURS, OURS])
  await awaitAnswers(members, isSettled)
  const [survivor, ...lost] = members
  for (const member of lost) member.server.killNow()
  await awaitAnswers([survivor!], ([answer]) => answer?.isServing !== true)
  const { client } = survivor!
  const before = await client.describeDisk(HOST)
  deepEqual([before?.id, before?.voters, before?.epochRecovered], [1, [1, 2, 3], 0])
  match((await client.recover(HOST, AS, [2, 3], undefined)) ?? '', /must be one of the voters/)
  equal(await client.recover(HOST, AS, [1], before?.token), undefined)
  match((await client.recover(HOST, AS, [1], before?.token)) ?? '', /has changed/)
  // The token of spec.recover must be outdated as soon as the call returns.
  const after = await client.describeDisk(HOST)
  ok(after !== undefined && after.epochRecovered > 0 && after.ensembleId !== before?.ensembleId)
  const [answer] = await awaitAnswers([survivor!], isSettled)
  const { version } = parseMembership(answer?.membership ?? '', true)
  ok(version > 2n ** 53n)
  equal(version, BigInt(after.epochRecovered) << 32n)
})

test('a slow member is heard only if its pod is ready', { tags: ['slow'] }, async t => {
  const facts = { myid: 1, zabstate: 'broadcast', error: null, server_state: 'follower' }
  const { promise: hasGivenUp, resolve } = Promise.withResolvers<void>()
  const server = http.createServer((_request, response) => {
    void hasGivenUp.then(() => response.end(JSON.stringify(facts)))
  })
  await once(server.listen(0, HOST), 'listening')
  t.after(() => void server.close())
  const { port } = server.address() as AddressInfo
  const members = new MemberClient({ admin: port, client: port })
  const ready = members.describe(HOST, true)
  equal(await members.describe(HOST, false), undefined)
  resolve()
  equal((await ready)?.isServing, true)
})
