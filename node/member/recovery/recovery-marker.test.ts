import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import { startOrRecover } from './recovery-marker.ts'

const nothing = (): void => undefined
const log = { trace: nothing, debug: nothing, info: nothing, warn: nothing, error: nothing }

/** What the member does, and whether the file is left. */
async function startWith(content: Uint8Array | undefined): Promise<readonly unknown[]> {
  const disk = new MemoryDisk()
  if (content !== undefined) await disk.writeFile('/data/recover', content, { sync: true })
  const synced = mock.method(disk, 'syncDir')
  const calls: unknown[] = []
  const ensemble = {
    start: async () => void calls.push('start'),
    admin: {
      recover: async (voters?: readonly number[]) => void calls.push(voters ?? 'all'),
      recoveryRefusal: (voters?: readonly number[]) =>
        voters?.includes(9) ? 'no line for 9' : undefined,
    },
  }
  await startOrRecover(ensemble, { disk, log }, '/data')
  assert.equal(await disk.size('/data/recover'), undefined)
  assert.deepEqual(
    synced.mock.calls.map(call => call.arguments[0]),
    content ? ['/data'] : [],
  )
  return calls
}

test('the file recover is obeyed once, however it was saved', async () => {
  assert.deepEqual(await startWith(undefined), ['start'])
  assert.deepEqual(await startWith(Buffer.from('\r\n')), ['start', 'all'])
  for (const encoding of ['utf8', 'utf16le'] as const) {
    assert.deepEqual(await startWith(Buffer.from('\ufeff1, 2\r\n', encoding)), ['start', [1, 2]])
  }
})

test('a member does not start with a file that it cannot obey', async () => {
  await assert.rejects(startWith(Buffer.from('yes')), /expected an empty file.*\/data\/recover/)
  await assert.rejects(startWith(Buffer.from('1,9')), /no line for 9/)
})
