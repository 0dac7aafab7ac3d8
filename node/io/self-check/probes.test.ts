import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { findMember } from '../../../lib/wire/config-string.ts'
import { encodePortAnswer } from '../../../lib/wire/status/self-check-messages.ts'
import { SaslAuth } from '../links/link-auth.ts'
import { loadMemberConfig } from '../process/member-config.ts'
import { memberSecurity } from '../process/member-security.ts'
import { SILENT_LOG } from './next-keys.ts'
import { testPorts } from './probes.ts'

/** The settings of member 1, whose JAAS file has this password for its login. */
async function startingPoint(t: TestContext, password: string, otherPorts: readonly number[]) {
  const dataDir = mkdtempSync(join(tmpdir(), 'probes-'))
  t.after(() => rmSync(dataDir, { recursive: true }))
  const [configPath, jaas] = [join(dataDir, 'zoo.cfg'), join(dataDir, 'jaas.conf')]
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  writeFileSync(
    jaas,
    `QuorumServer { ${module} user_zkq="right"; };
    QuorumLearner { ${module} username="zkq" password="${password}"; };`,
  )
  const lines = [
    `dataDir=${dataDir}\ninitLimit=5\nsyncLimit=2\nfips-mode=false`,
    'quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true',
    `server.1=127.0.0.1:2881:3881;2181\nserver.2=127.0.0.1:${otherPorts.join(':')};2182`,
  ]
  writeFileSync(configPath, lines.join('\n'))
  writeFileSync(join(dataDir, 'myid'), '1\n')
  const variables = new Map([['SERVER_JVMFLAGS', `-Djava.security.auth.login.config=${jaas}`]])
  const { config } = loadMemberConfig([configPath], variables)
  return { config, security: await memberSecurity(config, SILENT_LOG), kerberos: undefined }
}

/** Opens a port of member 2, which answers once a caller has logged in. */
async function listen(t: TestContext, bytesBeforeLogin: number, onLogin: () => void) {
  const { sasl } = (await startingPoint(t, 'right', [2882, 3882])).config.quorum!
  const auth = new SaslAuth({ sasl, isFipsMode: false, timeoutMs: 5000, log: SILENT_LOG })
  const answer = { id: 2, isQuorumPortOpen: true, callsWithTls: false, callsWithSasl: true }
  const serve = async (socket: Socket): Promise<void> => {
    socket.on('error', () => {})
    if (bytesBeforeLogin > 0) {
      while (socket.read(bytesBeforeLogin) === null) await once(socket, 'readable')
    }
    auth.accepted(socket, () => {
      socket.resume().end(encodePortAnswer(answer))
      onLogin()
    })
  }
  const server = createServer(socket => void serve(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  return (server.address() as AddressInfo).port
}

/** The version, the id, and the address `0.0.0.0:0` with its length. */
const GREETING_BYTES = 8 + 8 + 4 + 9

for (const [saved, expected] of [
  ['right', true],
  ['mistyped', 'SASL: refused'],
] as const) {
  void test(`a restart is tested with a ${saved} password that is reloaded meanwhile`, async t => {
    const logins = [Promise.withResolvers<void>(), Promise.withResolvers<void>()] as const
    const ports = [
      await listen(t, 0, logins[0].resolve),
      await listen(t, GREETING_BYTES, logins[1].resolve),
    ]
    const running = await startingPoint(t, 'right', ports)
    const next = await startingPoint(t, saved, ports)
    let { sasl } = running.config.quorum!
    const start = Promise.all(logins.map(({ promise }) => promise)).then(() => {
      sasl = next.config.quorum!.sasl
      return { next }
    })
    const other = findMember(running.config.quorum!.membership, 2)!

    const tested = await testPorts({ ...running, passwords: () => sasl }, start, other, false)
    assert.deepEqual(tested.now, { election: true, quorum: true })
    const codes = expected !== true && { electionCode: 'sasl', quorumCode: 'sasl' }
    assert.deepEqual(tested.afterRestart, { election: expected, quorum: expected, ...codes })
  })
}
