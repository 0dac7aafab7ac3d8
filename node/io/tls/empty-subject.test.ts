import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { AUTHORITY, TLS_CONFIG } from '../../../tools/test-helpers/tls-stores.ts'
import { NO_LOG } from '../../pipeline/testing/member.ts'
import { listenToSecureClients } from '../listening.ts'
import { memberSecurity } from '../process/member-security.ts'
import { configOf, HOST, openServer } from '../testing/server.ts'

test('clients whose certificates have no subject connect, but share no identity', async t => {
  const [port = 0] = await freePorts(1)
  const config = configOf({
    secureClientPort: port,
    secureClientPortAddress: HOST,
    'client.certReload': false,
    'ssl.keyStore.location': TLS_CONFIG.keyStore!.path,
    'ssl.trustStore.location': TLS_CONFIG.trustStore!.path,
  })
  const [server, security] = [await openServer(config), await memberSecurity(config, NO_LOG)]
  const open = { config, server, security, isLaptop: false, log: NO_LOG }
  const listener = await listenToSecureClients(open)
  await server.serve()
  t.after(async () => {
    listener?.stopAccepting()
    await server.stop()
  })
  const connectAs = (name: string) => {
    const { key, certificate: cert } = AUTHORITY.issue({ name, hosts: ['app.example'] })
    return connect(`${HOST}:${port}`, { tls: { key, cert, ca: AUTHORITY.certificate } })
  }
  const aclOf = (scheme: string) => ({ acl: [{ perms: 31, scheme, id: '' }] })
  await using ann = await connectAs('ann')
  await using nameless = await connectAs('')
  await ann.create('/ann', 'hers', aclOf('auth'))
  deepEqual((await ann.getData('/ann')).text, 'hers')
  await rejects(nameless.create('/own', '', aclOf('auth')), { code: 'invalidAcl' })
  await ann.create('/earlier', 'of another application', aclOf('x509'))
  await rejects(nameless.getData('/earlier'), { code: 'noAuth' })
})
