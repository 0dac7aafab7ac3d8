// A test in CommonJS with its own server. It needs no running ensemble.
const assert = require('node:assert/strict')
const { test } = require('node:test')
const { connect } = require('zkcluster')
const { startServer } = require('zkcluster/testing')

test('a znode keeps its value', async () => {
  const server = await startServer()
  const zk = await connect(server.connectString)
  await zk.create('/answer', '42')
  assert.equal((await zk.getData('/answer')).text, '42')
  await zk.close()
  await server.stop()
})
