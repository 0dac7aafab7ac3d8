/** The keys for SASL between members protect the quorum port and the election port alike. */
import { equal } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import type { NetworkEvents } from '../../member/ports.ts'
import { quorumPacket } from '../../zab/core.ts'
import { PLAINTEXT } from './link-security.ts'
import { MemberNetwork } from './member-network.ts'

const NOTHING = () => {}
const VOTE = new Uint8Array(40)
const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
const REQUIRED = ['enableSasl', 'learnerRequireSasl', 'serverRequireSasl'].map(
  name => `quorum.auth.${name}=true`,
)
const MEMORY = {
  newDatabase: () => {
    throw new Error('no snapshot is sent')
  },
  backlogBytes: () => 1 << 20,
  isLogBehind: () => false,
}

interface Side {
  readonly lines?: readonly string[]
  /** The password in the JAAS file, if it has changed since the start. */
  readonly password?: string
}

async function start(
  t: TestContext,
  id: number,
  servers: string[],
  { lines = REQUIRED, password = 'first' }: Side,
) {
  const read = (secret: string) =>
    parseZooCfg({
      text: ['dataDir=/d', 'initLimit=10', 'syncLimit=10', ...servers, ...lines].join('\n'),
      path: undefined,
      systemProperties: new Map([['java.security.auth.login.config', '/jaas']]),
      readFile: path =>
        path === '/jaas'
          ? `QuorumServer { ${MODULE} user_zk="${secret}"; }; QuorumLearner { ${MODULE} username="zk" password="${secret}"; };`
          : String(id),
    })
  const config = read('first')
  const quorum = config.quorum!
  const heard = Promise.withResolvers<boolean>()
  const warn = (event: string) => event.startsWith('SASL') && heard.resolve(false)
  const log = { trace: NOTHING, debug: NOTHING, info: NOTHING, warn, error: NOTHING }
  const present = () => read(password).quorum?.sasl
  const network = new MemberNetwork(config, quorum, PLAINTEXT, MEMORY, log, undefined, present)
  const call = () => network.connect({ to: 1, attempt: 1, port: 'quorum', isProof: false })
  const events: NetworkEvents = {
    onNotification: () => heard.resolve(true),
    onPackets: () => heard.resolve(true),
    onConnected: (_attempt, link) => {
      network.send(link, [quorumPacket(PacketType.ping)])
      network.flush(true)
    },
    // The other member binds its port in the background.
    onConnectFailed: (_attempt, reason) =>
      reason.includes('ECONNREFUSED') && !t.signal.aborted && call(),
    onPeerUp: peer => id === 2 && network.notify(peer, VOTE),
    onPeerDown: NOTHING,
    onAccepted: NOTHING,
    onSnapshot: NOTHING,
    onProgress: NOTHING,
    onPartOfPacket: NOTHING,
    onLinkDown: NOTHING,
  }
  t.after(() => network.stop())
  await network.start(events, () => quorum.membership)
  return { network, call, heard: heard.promise }
}

const CALLS: Record<string, readonly [caller: Side, listener: Side, isHeard: boolean]> = {
  'the right password': [{}, {}, true],
  'a password that both have changed': [{ password: 'new' }, { password: 'new' }, true],
  'a password that was replaced': [{}, { password: 'new' }, false],
  'a password in FIPS mode': [{}, { lines: [REQUIRED[0]!, 'fips-mode=true'] }, false],
  'a member without SASL': [{ lines: [] }, {}, false],
  'a member without SASL while that is optional': [
    { lines: [] },
    { lines: REQUIRED.slice(0, 2) },
    true,
  ],
  'a password before it sends one itself': [{}, { lines: REQUIRED.slice(0, 1) }, true],
}

for (const [name, [caller, listener, isHeard]] of Object.entries(CALLS)) {
  for (const port of ['quorum', 'election']) {
    test(`the ${port} port ${isHeard ? 'admits' : 'refuses'} ${name}`, {
      timeout: 30_000,
    }, async t => {
      const ports = await freePorts(4)
      const servers = [1, 2].map(id => `server.${id}=127.0.0.1:${ports[id - 1]}:${ports[id + 1]};1`)
      const [to, from] = [await start(t, 1, servers, listener), await start(t, 2, servers, caller)]
      if (port === 'election') from.network.notify(1, VOTE)
      else {
        to.network.listen('quorum')
        from.call()
      }
      equal(await Promise.race([to.heard, from.heard]), isHeard)
    })
  }
}
