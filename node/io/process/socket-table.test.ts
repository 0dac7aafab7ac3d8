import assert from 'node:assert/strict'
import { test } from 'node:test'
import { socketBytesByPeer } from './socket-table.ts'

test('the buffers of sockets are found under the addresses that connections have', () => {
  const line = (peer: string, queues: string): string => `   1: 00:0885 ${peer} 01 ${queues} 00:0\n`
  const tables = [
    line('0200007F:1000', '00000100:00000001') + line('0200007F:1001', '00000000:00000000'),
    line('0000000000000000FFFF00000300007F:0010', '00000002:00000000') +
      line('00000000000000000000000001000000:0010', '00000000:00000003'),
  ]
  assert.deepEqual(Object.fromEntries(socketBytesByPeer(() => tables.shift() ?? '')), {
    '127.0.0.2:4096': { sendBytes: 256, receiveBytes: 1 },
    '127.0.0.3:16': { sendBytes: 2, receiveBytes: 0 },
    '0:0:0:0:0:0:0:1:16': { sendBytes: 0, receiveBytes: 3 },
  })
})
