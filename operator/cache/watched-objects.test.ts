import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../api/kinds.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { SOURCES } from './sources.ts'
import { wakesOf } from './wakes.ts'
import { WatchedObjects } from './watched-objects.ts'

const USERS = SOURCES.find(({ kind }) => kind === 'ZkUser')!

function user(name: string, cluster: string, more: object = {}): LiveObject {
  const metadata = { name, namespace: 'apps', uid: name, resourceVersion: '1', ...more }
  return { ...KINDS.user, metadata, spec: { cluster } }
}

test('every change except that of a status wakes the cluster', () => {
  const cached = new WatchedObjects(USERS, '')
  const edits = (type: string, more: object) =>
    wakesOf(USERS, cached.update(type, user('a', 'zk', more))).map(({ isEdit }) => isEdit)
  deepEqual(edits('ADDED', { generation: 1 }), [false])
  deepEqual(edits('MODIFIED', { generation: 1, resourceVersion: '2' }), [])
  deepEqual(edits('MODIFIED', { generation: 1, uid: 'replaced' }), [true])
  deepEqual(edits('MODIFIED', { generation: 2 }), [true])
  deepEqual(edits('MODIFIED', { generation: 2, annotations: { a: 'restart' } }), [true])
  deepEqual(edits('MODIFIED', { generation: 3, deletionTimestamp: 'now' }), [true])
  deepEqual(edits('DELETED', { generation: 3, deletionTimestamp: 'now' }), [true])
})

test('a new list wakes only the clusters whose changes the watch has missed', () => {
  const cached = new WatchedObjects(USERS, '')
  cached.replace([user('a', 'same'), user('b', 'deleted'), user('c', 'left')])
  const moved = user('c', 'joined', { generation: 2, resourceVersion: '2' })
  const changes = cached.replace([user('a', 'same'), moved])
  const woken = changes.flatMap(change => wakesOf(USERS, change)).map(({ cluster }) => cluster)
  deepEqual(woken, ['apps/deleted', 'apps/left', 'apps/joined'])
  deepEqual(
    woken.map(cluster => cached.list(cluster)),
    [[], [], [moved]],
  )
  equal(cached.list('apps').length, 2)
})
