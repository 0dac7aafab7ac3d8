import { deepEqual } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import { systemClock } from '../clock.ts'
import { RemoteClients } from './remote-clients.ts'

test('the watches of a member that lists no kinds may all be persistent', async t => {
  // A busy machine must not turn an answer into a time-out.
  t.mock.method(AbortSignal, 'timeout', () => new AbortController().signal)
  const apache = { error: null, session_id_to_watched_paths: { 7: ['/a'] } }
  const earlier = { ...apache, session_id_to_watched_parents: { 7: ['/b'] } }
  const server = createServer(({ url = '' }, response) => {
    response.end(JSON.stringify(url.startsWith('/1/') ? apache : earlier))
  })
  t.after(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const routes = new Map(
    [1, 2].map(id => [id, { admin: new AdminClient(`${base}/${id}`), auth: undefined }]),
  )
  const data = ['/a', 'dataOrPersistent']
  deepEqual(
    (await new RemoteClients(systemClock).ask(routes)).map(({ watches }) => watches),
    [
      { bySession: new Map([[7n, [data]]]), hasChildWatches: false },
      { bySession: new Map([[7n, [data, ['/b', 'childrenOrPersistent']]]]), hasChildWatches: true },
    ],
  )
})
