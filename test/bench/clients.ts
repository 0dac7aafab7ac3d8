/**
 * `npm run bench -- clients`: the CPU time per request of our client, node-zookeeper-client and the
 * native addon `zookeeper`. Each client runs in its own process, with the same Node.js and against
 * the same zkcluster member.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '../../client/io/index.ts'
import { startServer } from '../interop/harness/server.ts'
import { run } from '../interop/peers/command.ts'
import { nativeClient } from '../interop/peers/native-client.ts'
import { nodeClientEntry } from '../interop/peers/node-client.ts'
import type { ClientCost, ClientName } from './client-load.ts'
import { thisMachine } from './report.ts'
import { build } from './servers.ts'
import { median } from './statistics.ts'

/** With one request in flight, the rounds of one client differ by a third. */
const ROUNDS = 7
/** Goals for our CPU time divided by that of the best other client. */
const GOAL = { oneInFlight: 1, manyInFlight: 0.5 }

interface Sample extends ClientCost {
  readonly client: ClientName
}

export async function benchClients(out: string): Promise<void> {
  await build()
  const { cpu, cores } = thisMachine()
  const native = await nativeClient()
  const modules: readonly (readonly [ClientName, string])[] = [
    ['zkcluster', join(import.meta.dirname, '..', '..', 'dist', 'client', 'index.js')],
    ['node-zookeeper-client', await nodeClientEntry()],
    ['zookeeper', native.folder],
  ]
  const samples: Sample[] = []
  const server = await startServer('ours')
  try {
    const zk = await connect(server.connectString)
    await zk.create('/bench', 'x')
    await zk.close()
    const load = join(import.meta.dirname, 'client-load.ts')
    for (let round = 0; round < ROUNDS; round++) {
      for (const [client, module] of modules) {
        const args = ['--import', 'tsx', load, client, module, server.connectString]
        const costs = JSON.parse(await run(native.node, args)) as ClientCost[]
        samples.push(...costs.map(cost => ({ client, ...cost })))
        const texts = costs.map(({ operation, inFlight, cpuUs }) => {
          return `${operation} at ${inFlight} ${cpuUs.toFixed(1)} us`
        })
        process.stderr.write(`${client}: ${texts.join(', ')}\n`)
      }
    }
  } finally {
    await server.stop()
  }
  const page = [
    '# Clients for Node.js',
    '',
    `${cpu}, ${cores} cores; Node.js ${native.nodeVersion}, for which the addon can be built.`,
    '`npm run bench -- clients`',
    '',
    `CPU per request in microseconds, user and system, of all threads; median of ${ROUNDS} rounds. Values`,
    'have 100 bytes. Goal: at most the CPU of the best other client, and half of it at 64 in flight.',
    '',
    ...tableOf(samples),
    '',
  ].join('\n')
  process.stdout.write(`\n${page}`)
  mkdirSync(out, { recursive: true })
  writeFileSync(`${join(out, 'clients')}.md`, page)
}

function tableOf(samples: readonly Sample[]): readonly string[] {
  const costOf = (client: ClientName, { operation, inFlight }: ClientCost): number => {
    const same = samples.filter(sample => {
      return (
        sample.client === client && sample.operation === operation && sample.inFlight === inFlight
      )
    })
    return median(same.map(({ cpuUs }) => cpuUs))
  }
  const rows = samples.slice(0, samples.length / ROUNDS / 3).map(kind => {
    const own = costOf('zkcluster', kind)
    const pure = costOf('node-zookeeper-client', kind)
    const native = costOf('zookeeper', kind)
    const ratio = own / Math.min(pure, native)
    const goal = kind.inFlight === 1 ? GOAL.oneInFlight : GOAL.manyInFlight
    const verdict = ratio <= goal ? 'met' : 'missed'
    const figures = [own, pure, native].map(each => each.toFixed(1)).join(' | ')
    return `| ${kind.operation}, ${kind.inFlight} in flight | ${figures} | ${ratio.toFixed(2)} | ${verdict} |`
  })
  return [
    '| load | zkcluster | node-zookeeper-client | zookeeper | ratio to the best other client | goal |',
    '|---|---|---|---|---|---|',
    ...rows,
  ]
}
