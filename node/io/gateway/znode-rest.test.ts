/** The flags and logins of the REST API. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { after, test } from 'node:test'
import { connect, digestAcl } from '../../../client/io/index.ts'
import { startServer } from '../../../test/interop/harness/server.ts'

const cfg = {
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  'dashboard.enabled': true,
  'dashboard.writable': true,
}
const server = await startServer('ours', { cfg })
after(() => server.stop())
const url = `http://127.0.0.1:${server.adminPort}/api/znodes`

test('a flag is on or off as its value says, and an unclear value is refused', async () => {
  const post = (path: string) => fetch(url + path, { method: 'POST' })
  for (const off of ['0', 'false', 'FALSE'])
    deepEqual(await (await post(`/${off}?sequential=${off}`)).json(), { path: `/${off}` })
  for (const on of ['', '=1', '=true'])
    match(await (await post(`/on?sequential${on}`)).text(), /on\d{10}/)
  for (const unclear of ['no', 'off', '0&sequential=1'])
    equal((await post(`/unclear?sequential=${unclear}`)).status, 400, unclear)
  equal(await (await fetch(`${url}/0?children=0`)).text(), '')
})

test('a wrong digest password is refused by protected znodes only, with 403', async () => {
  await using zk = await connect(server.connectString)
  await zk.create('/protected', null, { acl: [digestAcl('ann', 'secret')] })
  const headers = { Authorization: 'digest ann:wrong' }
  equal((await fetch(`${url}/protected`, { headers })).status, 403)
  equal((await fetch(url, { headers })).status, 200)
})
