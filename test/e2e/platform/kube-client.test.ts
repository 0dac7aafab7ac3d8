/** The operator's client gets the refusals of a real API server: stale uids and overload. */
import { deepEqual, rejects } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { findAccount, type KubeAccount } from '../../../lib/kubernetes/io/account.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import type { ObjectKey } from '../../../operator/api/manifest.ts'
import { KubeClient, TIMEOUTS } from '../../../operator/io/kube-client.ts'
import { poll } from '../../interop/harness/wait.ts'
import { apply, kubectl, written } from '../harness/kube.ts'

const NAMESPACE = 'zk-client-test'
const USER = 'zk-client-test'
const FLOW_CONTROL = 'flowcontrol.apiserver.k8s.io/v1'

/** The API server executes one request of USER at a time, and answers all others with 429. */
const LIMITS = [
  {
    apiVersion: FLOW_CONTROL,
    kind: 'PriorityLevelConfiguration',
    metadata: { name: USER },
    spec: {
      type: 'Limited',
      limited: {
        nominalConcurrencyShares: 0,
        borrowingLimitPercent: 0,
        limitResponse: { type: 'Reject' },
      },
    },
  },
  {
    apiVersion: FLOW_CONTROL,
    kind: 'FlowSchema',
    metadata: { name: USER },
    spec: {
      priorityLevelConfiguration: { name: USER },
      rules: [
        {
          subjects: [{ kind: 'User', user: { name: USER } }],
          resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'] }],
        },
      ],
    },
  },
]
const LIMITS_TEXT = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: LIMITS })

const REJECTED = new RegExp(
  `^apiserver_flowcontrol_rejected_requests_total\\{flow_schema="${USER}".* (\\d+)$`,
  'm',
)

const account: KubeAccount = await findAccount(process.env, Date.now)

before(async () => {
  await kubectl('create', 'namespace', NAMESPACE)
})

after(async () => {
  await written(LIMITS_TEXT, 'delete', '--ignore-not-found')
  await kubectl('delete', 'namespace', NAMESPACE, '--wait=false')
})

function keyOf(kind: string, name: string): ObjectKey {
  return { apiVersion: 'v1', kind, namespace: NAMESPACE, name }
}

async function rejectedCount(): Promise<number> {
  return Number(REJECTED.exec(await kubectl('get', '--raw', '/metrics'))?.[1] ?? 0)
}

test('a change that was planned for an earlier object of the same name is a conflict', async () => {
  const kube = new KubeClient(account)
  const metadata = { name: 'again', namespace: NAMESPACE }
  const resources = { requests: { storage: '1Gi' } }
  for (const object of [
    { kind: 'ConfigMap' },
    { kind: 'PersistentVolumeClaim', spec: { accessModes: ['ReadWriteOnce'], resources } },
  ]) {
    const key = keyOf(object.kind, metadata.name)
    await apply({ apiVersion: 'v1', metadata, ...object })
    const stale = { uid: (await kube.get(key))?.metadata.uid ?? '' }
    await kubectl('delete', key.kind, key.name, '-n', NAMESPACE)
    await apply({ apiVersion: 'v1', metadata, ...object })
    const change = { metadata: { labels: { changed: 'yes' } } }
    await rejects(kube.patch(key, change, stale), { reason: 'Conflict' })
    await rejects(kube.remove(key, stale), { reason: 'Conflict' })
  }
})

test('writes that an overloaded API server refuses are retried', async () => {
  await written(LIMITS_TEXT, 'apply')
  const binding = ['rolebinding', USER, '--clusterrole=edit', `--user=${USER}`]
  await kubectl('create', ...binding, '-n', NAMESPACE)
  const kube = new KubeClient({
    server: account.server,
    credentials: async () => {
      const own = await account.credentials()
      return { ...own, headers: Object.assign({ 'impersonate-user': USER }, own.headers) }
    },
  })
  const names = ['a', 'b', 'c', 'd']
  const rejectedBefore = await rejectedCount()
  let count = 0
  // The limits apply after a moment.
  await poll('the API server has refused a write', async () => {
    const data = { count: String(++count) }
    await Promise.all(
      names.map(async name => {
        const metadata = { name, namespace: NAMESPACE }
        await kube.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data })
      }),
    )
    return (await rejectedCount()) > rejectedBefore ? true : undefined
  })
  for (const name of names) {
    deepEqual((await kube.get(keyOf('ConfigMap', name)))?.['data'], { count: String(count) })
  }
})

test('the API server ends a quiet watch, without an error', { timeout: 25_000 }, async () => {
  const client = new KubeClient(account, TIMEOUTS)
  const { version: since } = await client.snapshot(KINDS.pod, NAMESPACE, '')
  const heard: string[] = []
  const { signal } = new AbortController()
  await client.watch(KINDS.pod, NAMESPACE, '', type => heard.push(type), signal, {
    since,
    seconds: 2,
  })
  deepEqual(heard, [])
})
