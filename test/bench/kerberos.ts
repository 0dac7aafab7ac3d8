/**
 * `npm run bench -- kerberos`: 1,000 clients connect and log in at once, while another session
 * pings. The clients have their tickets before, so the KDC is not measured.
 */
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads'
import { TicketCache } from '../../lib/kerberos/io/tickets.ts'
import type { GssapiClientStart } from '../../lib/kerberos/sasl-gssapi.ts'
import { Client, ok } from '../interop/harness/client.ts'
import { flagsOf, Kdc, withKeytab } from '../interop/harness/kdc.ts'
import { Probe, type Stalls } from './load/probe.ts'
import { processTimes } from './proc.ts'
import { thisMachine } from './report.ts'
import { BenchServer, build, KINDS, type Kind } from './servers.ts'
import { median } from './statistics.ts'

const CLIENTS = 1000
/** After the first one, in which neither server has compiled its code. */
const WARM_ROUNDS = 5
const SERVICE = 'zookeeper/localhost'

interface Storm extends Stalls {
  readonly cpuMs: number
  readonly tookMs: number
}

async function logIn(port: number, { side, token: first }: GssapiClientStart): Promise<Client> {
  const client = await Client.connect(port, { timeOut: 40_000 })
  for (let token = first; ; ) {
    const answer = side.answer(ok(await client.ask('sasl', { token })) ?? new Uint8Array(0))
    if (answer.outcome === 'failed') throw new Error(answer.reason)
    if (answer.outcome === 'done') return client
    token = answer.token
  }
}

/** The probe has its own thread, because the clients keep this one busy. */
async function storm({ port, pid }: BenchServer, tickets: TicketCache): Promise<Storm> {
  const openings = await Promise.all(Array.from({ length: CLIENTS }, () => tickets.open(SERVICE)))
  const probe = new Worker(import.meta.filename, { workerData: { port, pid } })
  await once(probe, 'message')
  const [before, startedMs] = [processTimes(pid), performance.now()]
  const clients = await Promise.all(openings.map(opening => logIn(port, opening)))
  const tookMs = performance.now() - startedMs
  const cpuMs = (processTimes(pid).cpuUs - before.cpuUs) / 1000
  probe.postMessage('stop', [])
  const [stalls] = (await once(probe, 'message')) as [Stalls]
  await Promise.all([probe.terminate(), ...clients.map(client => client.close())])
  return { ...stalls, cpuMs, tookMs }
}

async function measure(kdc: Kdc): Promise<Record<Kind, Storm[]>> {
  const properties = kdc.properties({ Server: withKeytab(SERVICE, await kdc.add(SERVICE)) })
  // Both servers read this variable.
  process.env['JAVA_TOOL_OPTIONS'] = flagsOf(properties).join(' ')
  process.env['KRB5_CONFIG'] = kdc.configPath
  const keytab = await kdc.add('alice')
  const tickets = new TicketCache({ principal: 'alice', keytab, ticketCache: undefined })
  const storms: Record<Kind, Storm[]> = { apache: [], ours: [] }
  for (const kind of KINDS) {
    const lines = [`clientPortListenBacklog=${CLIENTS}`]
    const server = await BenchServer.make(kind, kdc.folder, { id: 1, lines })
    try {
      await server.start()
      for (let i = 0; i <= WARM_ROUNDS; i++) storms[kind].push(await storm(server, tickets))
    } finally {
      await server.remove()
    }
  }
  return storms
}

function tableOf({ ours, apache }: Record<Kind, readonly Storm[]>): readonly string[] {
  const figures: readonly (readonly [string, keyof Storm])[] = [
    ['CPU of the server', 'cpuMs'],
    ['until all have logged in', 'tookMs'],
    ['longest ping of another session', 'pingMs'],
    ['of it, work of the main thread', 'workMs'],
  ]
  const rows = figures.map(([title, key]) => {
    const cells = [ours, apache].flatMap(storms => {
      const [first = 0, ...later] = storms.map(each => each[key])
      const isMeaningless = key === 'workMs' && storms === apache
      return [first, median(later), Math.max(...later)].map(ms =>
        isMeaningless ? '' : ms.toFixed(0),
      )
    })
    return `| ${title} | ${cells.join(' | ')} |`
  })
  return [
    '| ms | zkcluster: first | median | worst | Apache: first | median | worst |',
    '|---|---|---|---|---|---|---|',
    ...rows,
  ]
}

export async function benchKerberos(out: string): Promise<void> {
  await build()
  const { cpu, cores } = thisMachine()
  await Kdc.during({}, async kdc => {
    const page = [
      '# Log-ins with Kerberos',
      '',
      `${cpu}, ${cores} cores. \`npm run bench -- kerberos\``,
      '',
      `${CLIENTS} clients connect, open a session and log in at once: the first time after the server's start,`,
      `and ${WARM_ROUNDS} more times. Goals: at most Apache's CPU, and pings below 50 ms.`,
      '',
      ...tableOf(await measure(kdc)),
      '',
    ].join('\n')
    process.stdout.write(`\n${page}`)
    mkdirSync(out, { recursive: true })
    writeFileSync(join(out, 'kerberos.md'), page)
  })
}

if (!isMainThread && parentPort !== null) {
  const probe = await Probe.start(workerData as Pick<BenchServer, 'port' | 'pid'>)
  parentPort.postMessage('started', [])
  await once(parentPort, 'message')
  parentPort.postMessage(await probe.stop(), [])
}
