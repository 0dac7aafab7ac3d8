import { deepEqual, equal } from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import timers from 'node:timers/promises'
import { WebSocketServer } from 'ws'
import type { LiveMessage, Member } from '../../../lib/wire/status/live.ts'
import { silentMember } from '../../../lib/wire/status/live-member.ts'
import { poll } from '../../../test/interop/harness/wait.ts'
import type { ToolContext } from '../tool.ts'
import { runTop } from './top.ts'
import { serverSource } from './top-sources.ts'

function member(id: number, changes: Partial<Member>): Member {
  const known = { id, isVoter: true, address: `zk${id}:2181`, admin: null }
  return { ...silentMember(known, 'leading', null), ...changes }
}

test('top reads /live of a member, and queries each one without it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-top-'))
  const http = createServer(({ url, socket }, response) =>
    url === '/commands/disk'
      ? response.end(JSON.stringify({ client_port: socket.localPort }))
      : response.writeHead(404).end(),
  )
  const live = new WebSocketServer({ server: http, path: '/live' })
  await once(http.listen(0, '127.0.0.1'), 'listening')
  try {
    const { port } = http.address() as AddressInfo
    const zooCfg = join(folder, 'zoo.cfg')
    // This server knows no `srvr`.
    const lines = ['clientPortAddress=127.0.0.1', `clientPort=${port}`, `admin.serverPort=${port}`]
    writeFileSync(zooCfg, lines.join('\n'))
    const source = await serverSource({ server: '', options: {} }, zooCfg, undefined)
    const roles = async (): Promise<readonly string[]> =>
      (await source.loads()).map(({ role }) => role)
    deepEqual(await roles(), ['gives no answer'])

    const members = [member(1, { readsPerSecond: 4.04 }), member(2, { role: 'down' })]
    const state: LiveMessage = { type: 'state', self: 1, isWritable: false, members, events: [] }
    live.once('connection', socket => socket.send(JSON.stringify(state)))
    await source.search(new AbortController().signal)
    const [first, second] = await source.loads()
    deepEqual([first?.server, first?.role, first?.readsPerSecond], ['zk1:2181', 'leader', 4])
    equal(second?.role, 'not reachable')

    const clients = [{ member: 2, address: 'a:1', session: '0x1' }]
    for (const socket of live.clients) {
      socket.once('message', text => {
        const { id, by } = JSON.parse((text as Buffer).toString()) as { id: number; by: string }
        socket.send(JSON.stringify({ type: 'answer', id: id - 1, clients: [] }))
        socket.send(JSON.stringify({ type: 'answer', id, clients: by === 'bytes' ? clients : [] }))
      })
    }
    deepEqual((await source.ranking('bytes', 5)).clients, clients)

    for (const [type, expected] of [
      ['members', 'leader,follower'],
      ['state', 'follower'],
    ]) {
      const changed = [member(2, { role: 'following', readsPerSecond: 0 })]
      for (const socket of live.clients) socket.send(JSON.stringify({ type, members: changed }))
      await poll(
        `the roles are ${expected}`,
        async () => (await roles()).join() === expected || undefined,
      )
    }

    for (const socket of live.clients) socket.terminate()
    await poll('each member is queried again', async () => {
      return (await roles()).join() === 'gives no answer' || undefined
    })
    // Another program may have this port.
    live.once('connection', socket => socket.send('hello'))
    await source.search(new AbortController().signal)
    deepEqual(await roles(), ['gives no answer'])
  } finally {
    for (const socket of live.clients) socket.terminate()
    http.closeAllConnections()
    http.close()
    rmSync(folder, { recursive: true })
  }
})

test('top --once measures over its interval, with the chosen order and rows', async t => {
  const steps: string[] = []
  const { mock } = t.mock.method(
    timers,
    'setTimeout',
    async (ms: number) => void steps.push(`${ms} ms`),
  )
  syncBuiltinESMExports()
  t.after(() => {
    mock.restore()
    syncBuiltinESMExports()
  })
  const values = new Map(Object.entries({ interval: '2', by: 'bytes', rows: '3' }))
  const ranking = async (by: string, count: number) => {
    steps.push(`${count} by ${by}`)
    return {
      isMeasured: true,
      clients: [],
      paths: [],
      missing: [{ member: steps.length, reason: 'old' }],
    }
  }
  const { json } = await runTop(
    { words: [], flags: new Set(['once']), values },
    { loads: async () => [], search: async () => {}, ranking },
    {} as ToolContext,
  )
  deepEqual(steps, ['3 by bytes', '2000 ms', '3 by bytes'])
  deepEqual(json, { members: [], clients: [], paths: [], unranked: [{ member: 3, reason: 'old' }] })
})
