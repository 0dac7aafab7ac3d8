import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:net'
import { test } from 'node:test'
import { DESCRIPTORS_KEPT_FREE, FileDescriptorBudget } from '../net/descriptors.ts'
import { createHttpServer, listen } from './http-listen.ts'

test('HTTP clients leave file descriptors for the log', async t => {
  const server = createHttpServer((_request, response) => void response.end('hello'))
  const descriptors = new FileDescriptorBudget(DESCRIPTORS_KEPT_FREE.http + 2)
  const running = await listen(server, '127.0.0.1', 0, descriptors)
  t.after(() => running.close())
  const ask = async (): Promise<string> => {
    const socket = connect(running.port, '127.0.0.1').on('error', () => undefined)
    t.after(() => socket.destroy())
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
    let answer = ''
    socket.on('data', chunk => (answer += chunk.toString()))
    await Promise.race([once(socket, 'data'), once(socket, 'close')])
    return answer.slice(0, 15)
  }
  const ok = 'HTTP/1.1 200 OK'
  assert.deepEqual([await ask(), await ask(), await ask()], [ok, ok, ''])
})
