/** The rolling upgrade from the previous release, and its rollback, with TLS, logins or neither. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ConnectOptions, connect } from '../../../client/io/index.ts'
import { hasErrorCode } from '../../../client/retry.ts'
import { packageVersion } from '../../../tools/release/version.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { jaasFile } from '../harness/jaas.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { BackgroundWriter, whileWriting } from '../harness/writer.ts'
import { earlierRelease, PREVIOUS_RELEASE } from '../procedures/earlier-release.ts'
import { Ensemble, type EnsembleOptions, OURS } from './ensemble.ts'
import { KNOWS_SUPER } from './super-user.ts'

const WAIT_MS = 60_000
/** Only the identity of the znode's creator has these permissions. */
const CREATOR = [{ perms: 31, scheme: 'auth', id: '' }]

interface Setup extends EnsembleOptions {
  /** How the application logs in. Undefined if it is anonymous. */
  readonly login?: ConnectOptions
}

const memberKeys = AUTHORITY.issue({ name: 'member', ...LOCALHOST })
const clientKeys = AUTHORITY.issue({ name: 'orders' })
const jaas = jaasFile({
  Server: { user_orders: 'of the application' },
  QuorumServer: { user_member: 'of the members' },
  QuorumLearner: { username: 'member', password: 'of the members' },
})

const SETUPS: Readonly<Record<string, Setup>> = {
  'neither TLS nor logins': {},
  TLS: {
    cfg: {
      ...pemStores('ssl.quorum.', 'member', memberKeys),
      ...pemStores('ssl.', 'member', memberKeys),
      sslQuorum: true,
      'client.portUnification': true,
    },
    login: {
      tls: { ca: AUTHORITY.certificate, key: clientKeys.key, cert: clientKeys.certificate },
    },
  },
  logins: {
    cfg: {
      'fips-mode': false,
      'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'quorum.auth.enableSasl': true,
      'quorum.auth.learnerRequireSasl': true,
      'quorum.auth.serverRequireSasl': true,
    },
    jvm: { ...KNOWS_SUPER, 'java.security.auth.login.config': jaas },
    login: { sasl: { user: 'orders', password: 'of the application' } },
  },
}

for (const [name, { login, ...options }] of Object.entries(SETUPS)) {
  void test(`with ${name}, an upgrade and a rollback keep all writes, sessions and ACLs`, async () => {
    const previous = await earlierRelease(PREVIOUS_RELEASE)
    const ensemble = await Ensemble.prepare([OURS, OURS, OURS], options)
    await ensemble.during(async () => {
      const { members } = ensemble
      for (const member of members) {
        await ensemble.replace(member, 'ours', previous)
        await member.server.launch()
      }
      await ensemble.awaitServing(members, WAIT_MS)
      const servers = members.map(({ port }) => `127.0.0.1:${port}`).join()
      await using zk = await connect(servers, { ...login, sessionTimeoutMs: 10_000 })
      await zk.create('/orders', null, login && { acl: CREATOR })
      await zk.create('/lock', null, { mode: 'ephemeral' })
      const owner = zk.session?.id
      const writer = new BackgroundWriter(async i => (await zk.create(`/orders/${i}`)).path, {
        pauseMs: 20,
        isExpected: error => hasErrorCode(error, 'connectionLoss'),
      })

      await whileWriting([writer], async () => {
        for (const checkout of [undefined, previous]) {
          for (const member of members) {
            await member.server.terminate()
            await ensemble.replace(member, 'ours', checkout)
            await member.server.launch()
            await ensemble.awaitServing(members, WAIT_MS)
            await writer.more(3, WAIT_MS)
            const version = await fourLetter(member.port, 'srvr')
            assert.equal(version.includes(`zkcluster-${packageVersion()}`), checkout === undefined)
            if (login === undefined) continue
            await using stranger = await connect(`127.0.0.1:${member.port}`)
            await assert.rejects(stranger.getChildren('/orders'), { code: 'noAuth' })
          }
        }
      })

      assert.equal((await zk.exists('/lock'))?.ephemeralOwner, owner)
      for (const { port } of members) {
        await using reader = await connect(`127.0.0.1:${port}`, login)
        await reader.sync()
        const found = new Set((await reader.getChildren('/orders')).children)
        const lost = writer.acknowledged.filter(path => !found.has(path.slice('/orders/'.length)))
        assert.deepEqual(lost, [])
      }
    })
  })
}
