/** What the operator's clients send, and what they make of the answers. */

import { deepEqual, equal, partialDeepStrictEqual, rejects } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { type TestContext, test } from 'node:test'
import { connect } from '../../client/io/connect.ts'
import { http } from '../../lib/base/io/builtin-http.ts'
import { readMemberReport } from '../../lib/wire/status/member-report.ts'
import { startEnsemble, startServer } from '../../node/io/dev/testing.ts'
import { KINDS } from '../api/kinds.ts'
import { OLD_ENSEMBLE_CLIENT } from '../migration/io/old-ensemble-client.ts'
import { GuardedClient } from './guarded-client.ts'
import { combineMemberAnswers, MemberClient } from './member-client.ts'
import { asSuperUser } from './super-user.ts'
import { TreeClient } from './tree-client.ts'

const HOST = '127.0.0.1'
const AS = { digest: 'super:secret' }
const config = {
  'DigestAuthenticationProvider.superDigest': `super:${createHash('sha1').update(AS.digest).digest('base64')}`,
  enforceQuota: true,
}

function openTree(address: string) {
  return new TreeClient({ admin: 0, client: Number(address.split(':')[1]) }).open(HOST, AS)
}

async function recorder(t: TestContext) {
  let last = {}
  const server = http.createServer((request, response) => {
    void text(request).then(body => {
      const { url, headers } = request
      last = { url, auth: headers.authorization, body: JSON.parse(body || '{}') as unknown }
      return response.writeHead(url?.includes('to=9') ? 403 : 200).end('{}')
    })
  })
  await once(server.listen(0, HOST), 'listening')
  t.after(() => server.close().closeAllConnections())
  const sends = async (call: Promise<unknown>, expected: object) => {
    await call
    partialDeepStrictEqual(last, expected)
  }
  return { port: (server.address() as AddressInfo).port, sends }
}

test('writes to Kubernetes carry their preconditions, and pass the guard', async t => {
  const { port, sends } = await recorder(t)
  const kube = new GuardedClient({
    server: new URL(`http://${HOST}:${port}`),
    credentials: async () => ({}),
  })
  const metadata = { namespace: 'apps', name: 'zk' }
  const key = { ...KINDS.pod, ...metadata }
  const preconditions = { uid: 'u', resourceVersion: '7' }
  const path = '/api/v1/namespaces/apps/pods'
  await sends(kube.list(KINDS.pod, 'apps', 'a=b'), { url: `${path}?labelSelector=a%3Db` })
  await sends(kube.remove(key, preconditions), {
    body: { preconditions, propagationPolicy: 'Background' },
  })
  await sends(kube.remove(key, preconditions, { orphan: true }), {
    body: { propagationPolicy: 'Orphan' },
  })
  await sends(kube.evict(key, preconditions), {
    url: `${path}/zk/eviction`,
    body: { deleteOptions: { preconditions } },
  })
  await sends(kube.patch(key, { metadata }, preconditions), {
    body: { metadata: { ...metadata, ...preconditions } },
  })
  const [pod, manager] = [{ ...KINDS.pod, metadata }, 'fieldManager=zkcluster-operator']
  await sends(kube.apply(pod), { url: `${path}/zk?${manager}&force=true` })
  await sends(kube.applyStatus(pod), { url: `${path}/zk/status?${manager}&force=true` })
  await sends(kube.keep(pod), { url: `${path}/zk?${manager}-kept` })
  const set = (runAsNonRoot: boolean) => ({
    ...KINDS.statefulSet,
    metadata,
    spec: { template: { spec: { securityContext: { runAsNonRoot } } } },
  })
  await sends(kube.replaceTemplate(set(true), '7'), {
    body: [{ value: '7' }, { path: '/metadata/labels' }, { value: set(true).spec.template }],
  })
  await rejects(kube.replaceTemplate(set(false), '7'), /guardPods/)
  for (const kind of [KINDS.statefulSet, KINDS.deployment, KINDS.job])
    await rejects(kube.apply({ ...set(false), ...kind }), /guardPods/)
})

test('commands reach a member with their arguments and credentials', async t => {
  const { port, sends } = await recorder(t)
  const member = new MemberClient({ admin: port, client: port })
  const auth = 'digest super:secret'
  await sends(member.handOver(HOST, AS, 2), { auth, url: '/commands/hand_over?to=2' })
  equal(await member.handOver(HOST, AS, 9), 'status 403')
  await sends(member.recover(HOST, AS, [1, 3], 't'), {
    auth,
    url: '/commands/recover?voters=1%2C3&token=t',
  })
  await sends(member.shed(HOST, AS, { percentage: 5, exemptsOwners: true, unreadySeconds: 7 }), {
    auth,
    body: { percentage: 5, exempt_ephemeral_owners: true, unready_seconds: 7 },
  })
  await sends(member.requestCopy(HOST, 't', 'nightly'), {
    auth: 'Bearer t',
    url: '/copies/nightly',
  })
})

test("each of a member's figures reaches its own field", () => {
  const space = { freeBytes: 21, snapshotBytes: 22, logFreeBytes: 23 }
  const same = { loginRevision: 24, certificates: ['a'] }
  const monitor = {
    server_state: 'leader',
    synced_followers: 1,
    synced_non_voting_followers: 2,
    synced_observers: 3,
    leader_uptime: 4,
    load_utilization_percent: 5,
    load_write_utilization_percent: 6,
    load_reads_per_second: 7,
    load_busiest_client_percent: 8,
    load_ephemeral_owners: 9,
    load_ephemeral_owner_requests_percent: 10,
    load_cpu_pressure_percent: 11,
    memory_used_bytes: 12,
    digest_mismatches_count: 13,
  }
  partialDeepStrictEqual(
    combineMemberAnswers(
      { ...space, ...same, lastSeenConfig: '0x20', calledBy: [2] },
      readMemberReport({ myid: 1, zabstate: 'broadcast', error: null }, monitor),
      '',
    ),
    {
      ...same,
      space,
      lastSeenConfig: 32n,
      leader: {
        syncedFollowers: 1,
        syncedNonVotingFollowers: 2,
        syncedObservers: 3,
        leadingForMs: 4,
      },
      load: {
        utilizationPercent: 5,
        writePercent: 6,
        readsPerSecond: 7,
        busiestClientPercent: 8,
        ephemeralOwners: 9,
        ownerRequestPercent: 10,
        cpuPressurePercent: 11,
        treeBytes: 12,
      },
      shadow: { calledBy: [2], hasComparedDigests: false, digestMismatches: 13 },
    },
  )
})

test('a reconfiguration that was decided on another version is refused', async () => {
  await using server = await startEnsemble({ voters: 2, config })
  const port = Number(server.members[0]!.connectString.split(':')[1])
  const change = { joining: [], leaving: [2], ifVersion: 5n }
  const refusal = { ok: false, reason: 'badVersion' }
  deepEqual(
    await new MemberClient({ admin: port, client: port }).reconfig(HOST, AS, change),
    refusal,
  )
  const superUser = { username: btoa('super'), password: btoa('secret\n') }
  deepEqual(
    await OLD_ENSEMBLE_CLIENT.reconfig({ host: HOST, port }, { superUser }, change),
    refusal,
  )
})

test('znodes get their ACLs and hard quotas, and a removal takes nothing else along', async () => {
  await using server = await startServer({ config })
  await using zk = await connect(server.connectString, asSuperUser(AS))
  const tree = openTree(server.connectString)
  const anyone = (perms: number) => [{ scheme: 'world', id: 'anyone', perms }]
  const perms = (...paths: string[]) =>
    Promise.all(paths.map(async path => (await zk.getAcl(path)).acl[0]?.perms))
  try {
    for (const path of ['/t/empty/x', '/t/used/x', '/u/x']) await tree.ensure(path, anyone(31))
    await tree.ensure('/u/x', anyone(3))
    await tree.setRootAcl(anyone(5))
    deepEqual(await tree.getRootAcl(), anyone(5))
    deepEqual(await perms('/u', '/u/x', '/', '/zookeeper', '/zookeeper/quota'), [1, 3, 5, 5, 5])

    await tree.setQuota('/u/x', { znodes: 9, bytes: 50 })
    deepEqual(await tree.setQuota('/u/x', { znodes: 1, bytes: 50 }), { znodes: 1, bytes: 0 })
    await tree.setTenantQuota('/u/x', undefined)
    await rejects(zk.create('/u/x/more', null), { code: 'quotaExceeded' })
    await tree.setQuota('/u/x', undefined)
    await zk.create('/u/x/more', null)

    await zk.setData('/t/used', 'data')
    for (const path of ['/t/empty/x', '/t/used/x', '/u/x'])
      equal(await tree.remove(path, ['/t', '/u']), true)
    deepEqual((await zk.getChildren('/t')).children, ['used'])
    deepEqual((await zk.getChildren('/u')).children, [])
  } finally {
    tree.close()
  }
})

test('a subtree with a value and a list above the default jute.maxbuffer is managed and removed', async () => {
  const requestMaxBytes = 4 << 20
  await using server = await startServer({
    config: { ...config, 'jute.maxbuffer': requestMaxBytes },
  })
  await using zk = await connect(server.connectString, { ...asSuperUser(AS), requestMaxBytes })
  await zk.create('/pinot', new Uint8Array(3 << 20))
  await Promise.all(
    Array.from({ length: 300 }, (_, i) => zk.create(`/pinot/${i}`.padEnd(10_000, 's'))),
  )
  const tree = openTree(server.connectString)
  try {
    await tree.ensure('/pinot', [{ scheme: 'world', id: 'anyone', perms: 1 }])
    deepEqual(await tree.setQuota('/pinot', { znodes: 999, bytes: 9 << 20 }), {
      znodes: 301,
      bytes: 3 << 20,
    })
    equal(await tree.remove('/pinot', []), true)
    equal(await zk.exists('/pinot'), undefined)
  } finally {
    tree.close()
  }
})
