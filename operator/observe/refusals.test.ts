import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { readPod } from './pods.ts'
import { observePending, refusedPods, withPodWarnings } from './refusals.ts'

function event(second: number, message: string): LiveObject {
  const lastTimestamp = `2026-11-25T16:00:${String(second).padStart(2, '0')}Z`
  const metadata = { name: 'e', namespace: 'apps', uid: 'u', resourceVersion: '1' }
  return { apiVersion: 'v1', kind: 'Event', metadata, lastTimestamp, message }
}

const refused = (second: number, message: string): LiveObject =>
  event(second, `Create Pod zk-0 in StatefulSet zk failed error: ${message}`)
const made = (second: number): LiveObject =>
  event(second, 'create Pod zk-0 in StatefulSet zk successful')

test('the newest event about a pod counts', () => {
  deepEqual([...refusedPods([refused(2, 'quota'), refused(1, 'older')])], [['zk-0', 'quota']])
  deepEqual([...refusedPods([made(1), refused(2, 'quota')])], [['zk-0', 'quota']])
  deepEqual([...refusedPods([refused(1, 'quota'), made(2)])], [])
  deepEqual([...refusedPods([made(2), refused(2, 'quota')])], [])
  deepEqual([...refusedPods([refused(2, 'quota'), made(2)])], [])
})

test('a refused claim explains its missing pod, a created claim does not', () => {
  const claim = 'create Claim data-zk-0 Pod zk-0 in StatefulSet zk'
  const events = [event(1, `${claim} success`), event(1, `${claim} failed error: quota`)]
  deepEqual([...refusedPods(events)], [['zk-0', 'quota']])
  deepEqual([...refusedPods([refused(1, 'quota'), event(2, `${claim} success`)])].length, 1)
})

test('other events are ignored', () => {
  deepEqual([...refusedPods([event(1, 'delete Pod zk-0 in StatefulSet zk successful')])], [])
})

test('of a claim without a volume the newest warning counts', async () => {
  const told = [
    { ...event(3, 'waiting for a pod that uses it'), type: 'Normal' },
    { ...event(1, 'older'), type: 'Warning' },
    { ...event(2, 'storageclass "nosuch" not found'), type: 'Warning' },
  ]
  const kube = { eventsAbout: () => Promise.resolve(told) } as Partial<KubeApi> as KubeApi
  const claim = (name: string, phase: string): LiveObject => {
    const metadata = { name, namespace: 'apps', uid: name, resourceVersion: '1' }
    return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, status: { phase } }
  }
  const claims = [claim('data-zk-0', 'Pending'), claim('data-zk-1', 'Bound')]
  const found = await observePending(kube, claims, [])
  deepEqual([...found], [['data-zk-0', 'storageclass "nosuch" not found']])
})

test('a kubelet warning explains a scheduled pod that does not start', async () => {
  const attached = 'Multi-Attach error for volume "pvc-1": it is attached to another node'
  const told = [
    { ...event(1, attached), type: 'Warning', reason: 'FailedAttachVolume' },
    { ...event(2, '0/3 nodes are available'), type: 'Warning', reason: 'FailedScheduling' },
  ]
  const kube = { eventsAbout: () => Promise.resolve(told) } as Partial<KubeApi> as KubeApi
  const pod = (name: string, phase: string, nodeName?: string): LiveObject => {
    const metadata = { name, namespace: 'apps', uid: name, resourceVersion: '1' }
    const spec = nodeName === undefined ? {} : { nodeName }
    return { apiVersion: 'v1', kind: 'Pod', metadata, spec, status: { phase } }
  }
  const pods = [pod('zk-0', 'Pending', 'a'), pod('zk-1', 'Running', 'b'), pod('zk-2', 'Pending')]
  const found = await observePending(kube, [], pods)
  deepEqual([...found], [['zk-0', attached]])
  const seen = readPod(pods[0]!, new Map([['zk', 1]]))!
  const more = { answer: undefined, isNodeClosed: undefined, nodeAddress: undefined }
  equal(withPodWarnings({ ...seen, ...more }, found).problem, attached)
})
