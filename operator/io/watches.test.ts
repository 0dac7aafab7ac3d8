/** Watches over real sockets, against a minimal API server. */

import { deepEqual, ok } from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { http } from '../../lib/base/io/builtin-http.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { NODES, SOURCES } from '../cache/sources.ts'
import { WatchedObjects } from '../cache/watched-objects.ts'
import { Label } from '../desired/labels.ts'
import { KubeClient } from './kube-client.ts'
import { watchAll } from './watches.ts'

test('a watch resumes from its last version, and backs off and lists after failures', async t => {
  const event = (type: string, resourceVersion: string) => ({
    type,
    object: { metadata: { name: 'zk', namespace: 'apps', resourceVersion } },
  })
  const list = (resourceVersion: string) => ({ items: [], metadata: { resourceVersion } })
  const gone = { type: 'ERROR', object: { code: 410, message: 'too old resource version' } }
  const answers = [
    list('1'),
    event('ADDED', '2'),
    event('BOOKMARK', '5'),
    gone,
    list('8'),
    gone,
    list('9'),
  ]
  const ending = new AbortController()
  const asked: string[] = []
  const seconds: number[] = []
  const server = http.createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost')
    if (searchParams.has('watch')) seconds.push(Number(searchParams.get('timeoutSeconds')))
    if (pathname.endsWith('/zkclusters')) {
      asked.push(searchParams.has('watch') ? `from ${searchParams.get('resourceVersion')}` : 'list')
      if (answers.length === 0) ending.abort()
      else response.end(`${JSON.stringify(answers.shift())}\n`)
    } else if (searchParams.has('watch')) response.flushHeaders()
    else response.end(JSON.stringify(list('1')))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close().closeAllConnections())
  const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const pausesMs: number[] = []
  const heard: string[] = []
  const ignore = () => {}
  await watchAll({
    client: new KubeClient({ server: url, credentials: async () => ({}) }),
    log: {
      trace: ignore,
      debug: ignore,
      info: ignore,
      error: ignore,
      warn: (_, facts) => pausesMs.push(Number(facts?.['retryMs'])),
    },
    caches: SOURCES.map(source => new WatchedObjects(source, 'apps')),
    onWake: ({ loop, cluster }) => loop === 'cluster' && heard.push(cluster),
    signal: ending.signal,
  })
  deepEqual(asked, ['list', 'from 1', 'from 2', 'from 5', 'list', 'from 8', 'list', 'from 9'])
  deepEqual(heard, ['apps/zk', 'apps/zk'], 'it was added, and the next list lacked it')
  ok(
    seconds.length > SOURCES.length && seconds.every(each => each > 0 && each <= 30),
    `a watch that a proxy drops is noticed only after its end: ${seconds.join()}`,
  )
  const [first = 0, second = 0] = pausesMs
  ok(500 <= first && first <= 1000 && 1000 <= second && second <= 2000, pausesMs.join())
})

const snapshot: KubeClient['snapshot'] = async () => ({ items: [], version: '1' })

test('a change of each kind reaches the queue of its cluster', async () => {
  const ending = new AbortController()
  const labels = { [Label.cluster]: 'labelled', [Label.backupOf]: 'archived' }
  const metadata = { name: 'self', namespace: 'a', uid: 'u', resourceVersion: '1', labels }
  const body = { metadata, spec: { cluster: 'named', clusterNamespace: 'b' } }
  const heard: Record<string, string[]> = {}
  let current = ''
  const note = (target: string) => {
    heard[target] = [...(heard[target] ?? []), current]
  }
  const watch: KubeClient['watch'] = async (kind, _namespace, _selector, onEvent) => {
    current = kind.kind
    onEvent('ADDED', { ...kind, ...body })
    return '1'
  }
  const ignore = () => {}
  const watching = watchAll({
    client: { watch, snapshot } as KubeClient,
    log: { trace: ignore, debug: ignore, info: ignore, error: ignore, warn: ignore },
    caches: SOURCES.map(source => new WatchedObjects(source, 'a')),
    onWake: ({ loop, cluster }) => note(loop === 'cluster' ? cluster : `${loop} of ${cluster}`),
    signal: ending.signal,
  })
  ending.abort()
  await watching
  deepEqual(heard, {
    'a/self': ['ZkCluster'],
    'a/named': ['ZkObservers', 'ZkBackup'],
    'a/archived': ['Pod'],
    'a/labelled': [
      'StatefulSet',
      'Pod',
      'PersistentVolumeClaim',
      'Service',
      'ConfigMap',
      'PodDisruptionBudget',
      'NetworkPolicy',
    ],
    'applications of a/self': ['ZkCluster'],
    'applications of b/named': ['ZkUser', 'ZkNode'],
  })
})

test('a forbidden watch is not trusted, and warns only if the operator needs it', async () => {
  const ending = new AbortController()
  const watch: KubeClient['watch'] = () => Promise.reject(new KubeError('Forbidden', 'no'))
  const caches = [new WatchedObjects(NODES, ''), new WatchedObjects(SOURCES[0]!, '')]
  const levels: string[] = []
  const note = (level: string) => () => {
    if (levels.push(level) === caches.length) ending.abort()
  }
  const ignore = () => {}
  await watchAll({
    client: { watch, snapshot } as KubeClient,
    log: { trace: ignore, debug: ignore, error: ignore, info: note('info'), warn: note('warn') },
    caches,
    onWake: ignore,
    signal: ending.signal,
  })
  deepEqual(levels, ['info', 'warn'])
  ok(caches.every(cached => !cached.isWatching))
})
