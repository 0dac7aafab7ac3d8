import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { isOlderVersion } from './versions.ts'

test('versions of the same image are compared by number', () => {
  equal(isOlderVersion('r:5000/zk:1.9.0', 'r:5000/zk:1.10.0'), true)
  equal(isOlderVersion('zk:v1.2.3', 'zk:v1.2.4-slim'), true)
  equal(isOlderVersion('zk:1.2.3@sha256:ab', 'zk:1.2.4@sha256:cd'), true)
  equal(isOlderVersion('zk:1.2.3', 'zk:1.2.3'), false)
  equal(isOlderVersion('zk:2.0.0', 'zk:1.9.9'), false)
})

test('the version of a digest, a name or another image is unknown', () => {
  equal(isOlderVersion('zk@sha256:ab', 'zk:1.2.4'), false)
  equal(isOlderVersion('zk:stable', 'zk:1.2.4'), false)
  equal(isOlderVersion('zk:1.0.0', 'mine/zk:1.2.4'), false)
  equal(isOlderVersion('r:5000/zk', 'r:5000/zk:1.0.0'), false)
})
