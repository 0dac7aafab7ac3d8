import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ZkError, type ZkErrorCode } from './errors.ts'
import { followZnodeData } from './follow.ts'
import { Watch } from './watch.ts'
import type { Watcher } from './watches.ts'
import { ZnodeData } from './znodes.ts'

const STAT = {} as ZnodeData['stat']

/** A client whose requests fail once with each of these codes before they return the text. */
function clientThatFails(codes: ZkErrorCode[], text: string) {
  const watchers: (Watcher | undefined)[] = []
  const client = {
    backOff: async (): Promise<void> => {},
    exists: async (_: string, { watch }: { watch: Watcher | undefined }): Promise<unknown> => {
      watchers.push(watch)
      return STAT
    },
    getData: async (path: string): Promise<ZnodeData> => {
      const code = codes.shift()
      if (code !== undefined) throw new ZkError(code, { operation: 'getData', path })
      return new ZnodeData(new TextEncoder().encode(text), STAT)
    },
  }
  return { client, watchers }
}

void test('what passes does not end the loop, and the latest value comes', async () => {
  const changes = new Watch(async () => {})
  const { client, watchers } = clientThatFails(['connectionLoss', 'requestTimeout'], 'x')
  const values = followZnodeData(client, '/a', () => changes, undefined)
  assert.equal((await values.next()).value?.text, 'x')
  assert.equal(watchers.length, 3)
  const next = values.next()
  watchers.at(-1)?.({ type: 'dataChanged', path: '/a', zxid: 1n })
  assert.equal((await next).value?.text, 'x')
})

void test('what does not pass ends it: a refusal, and the end of the client', async () => {
  const refused = clientThatFails(['noAuth'], '')
  const values = followZnodeData(refused.client, '/a', () => new Watch(async () => {}), undefined)
  await assert.rejects(values.next(), { code: 'noAuth' })
  const ended = clientThatFails([], 'x')
  const change = new Watch(async () => {})
  const loop = followZnodeData(ended.client, '/a', () => change, undefined)
  await loop.next()
  ended.client.getData = clientThatFails(['closing'], '').client.getData
  change.notify({ type: 'dataChanged', path: '/a', zxid: 1n })
  assert.deepEqual(await loop.next(), { done: true, value: undefined })
  const changes = new Watch(async () => {})
  const expired = clientThatFails(['sessionExpired'], '')
  changes.end()
  await assert.rejects(followZnodeData(expired.client, '/a', () => changes, undefined).next(), {
    code: 'sessionExpired',
  })
})
