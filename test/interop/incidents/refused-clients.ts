/** Healthy ensembles that refuse an application, and the harmless visitors that look similar. */
import { setTimeout as pause } from 'node:timers/promises'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { hostOf } from '../faults/cables.ts'
import { type Incident, keepDoing, runOn, voters } from './planting.ts'
import type { IncidentSite } from './site.ts'

const TLS_PORT = 2281
/** The applications run on the observer's machine. */
const FROM_APP = `came from ${hostOf(4, 1)}`

/**
 * Runs `attempt` against one voter after another, as an application that keeps retrying does. The
 * code can use the voter's `host` and `port`, and the functions `session` and `send`.
 */
function keepTrying(site: IncidentSite, attempt: string): Promise<void> {
  const places = voters(site).map(({ id, port }) => [hostOf(id, 1), port])
  return runOn(
    site,
    site.machineOf(site.observer).prefix,
    `const net = await import('node:net')
    console.log('running')
    for (let round = 0; ; round++) for (const [host, port] of ${JSON.stringify(places)}) {
      const session = (options, at = port) => connect(host + ':' + at, { connectTimeoutMs: 1000, ...options })
      const send = bytes => net.connect(port, host).on('error', () => {}).end(bytes).resume()
      try { ${attempt} } catch { /* The member is meant to refuse this client. */ }
      await new Promise(resolve => setTimeout(resolve, 1500))
    }`,
  )
}

async function closeZnode(site: IncidentSite): Promise<void> {
  const zk = await site.session(site.leader)
  await zk.create('/app', 'value', { acl: [{ scheme: 'digest', id: 'app:hash', perms: 31 }] })
}

/** The dashboard shows no address of a refused client if some znode is protected. */
export const REFUSED_CLIENTS: Readonly<Record<string, Incident>> = {
  'client-with-wrong-password': {
    needsSecurity: true,
    plant: site =>
      keepTrying(site, `await session({ sasl: { user: 'app', password: 'password-of-old' } })`),
    first: `keep refusing logins.*${FROM_APP}.*wrong password`,
    onPage: 'keep refusing logins',
    isHarmless: true,
  },
  'client-with-wrong-digest': {
    plant: async site => {
      await closeZnode(site)
      await keepTrying(
        site,
        `const zk = await session({ auth: [{ scheme: 'digest', auth: 'app:password-of-old' }] })
        await zk.getData('/app').finally(() => zk.close())`,
      )
    },
    first: 'keep refusing requests for lack of permission.*only after a login',
    firstIfSecured: `keep refusing requests for lack of permission.*${FROM_APP}.*getData /app was denied.*digest login`,
    onPage: 'keep refusing requests for lack of permission',
    isHarmless: true,
  },
  'client-with-foreign-certificate': {
    needsSecurity: true,
    plant: site => {
      const { key, certificate: cert } = new Authority('another CA').issue({ name: 'app' })
      const tls = { key, cert, ca: site.tls.ca }
      return keepTrying(site, `await session({ tls: ${JSON.stringify(tls)} })`)
    },
    first: `keep refusing clients because of their TLS certificates.*${FROM_APP}`,
    onPage: 'keep refusing clients because of their TLS certificates',
    isHarmless: true,
  },
  'plain-text-on-tls-port': {
    needsSecurity: true,
    settings: { secureClientPort: TLS_PORT },
    plant: site => keepTrying(site, `await session({}, ${TLS_PORT})`),
    first: `keep refusing clients that connect without TLS.*${FROM_APP}`,
    onPage: 'keep refusing clients that connect without TLS',
    isHarmless: true,
  },
  'request-too-large': {
    plant: site =>
      keepTrying(
        site,
        `const zk = await session({ requestMaxBytes: 9e6 })
        await zk.create('/big', new Uint8Array(2e6)).finally(() => zk.close())`,
      ),
    first: `keep refusing requests that are too large.*${FROM_APP}.*create /big`,
    onPage: 'keep refusing requests that are too large',
    isHarmless: true,
  },
  // A Java client keeps sending this ConnectRequest after its ensemble was restored from a backup.
  'clients-ahead-of-restore': {
    plant: site =>
      keepTrying(
        site,
        `const request = Buffer.alloc(49)
        request.writeInt32BE(45)
        request.writeBigInt64BE(0x99_0000_0007n, 8)
        request.writeInt32BE(30000, 16)
        request.writeBigInt64BE(77n, 20)
        request.writeInt32BE(16, 28)
        send(request)`,
      ),
    first: `keep refusing clients that have seen a newer zxid.*${FROM_APP}.*0x9900000007.*restore`,
    onPage: 'keep refusing clients that have seen a newer zxid',
    isHarmless: true,
  },
  'probes-and-one-typo': {
    plant: async site => {
      await closeZnode(site)
      await keepTrying(
        site,
        `send('')
        send('GET /health HTTP/1.1\\r\\n\\r\\n')
        if (round === 0) await session({ auth: [{ scheme: 'digets', auth: 'app:password-of-the-app' }] })`,
      )
      // An administrator who keeps running the tools must not be reported either.
      keepDoing(site, 1, () => site.zk('doctor').then(() => pause(5000)))
      await pause(80_000)
    },
    first: undefined,
  },
}
