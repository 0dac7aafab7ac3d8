/**
 * Retakes docs/dashboard.png: `node test/interop/dashboard/screenshot.ts`. The picture shows real
 * latencies, so run this on an idle machine. The ensemble holds znodes like those of SolrCloud and
 * of replicated ClickHouse tables, and clients use every member.
 */
import { equal } from 'node:assert/strict'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { pause } from '../harness/wait.ts'
import { Scene } from './browser-setup.ts'

const COLLECTIONS = 200
const TABLES = 100
const PARTS_PER_TABLE = 1000
/** Lets the members finish their snapshots and compile the code of the requests. */
const WARM_UP_MS = 20_000
/** Longer than the ten seconds that the utilization covers. */
const MEASURED_MS = 15_000

const stateOf = (collection: number): string => `/solr/collections/c${collection}/state.json`

async function fillTree(zk: ZkClient): Promise<void> {
  for (let i = 0; i < COLLECTIONS; i++) {
    await zk.create(stateOf(i), new Uint8Array(4000), { parents: true })
  }
  for (let table = 0; table < TABLES; table++) {
    const parts = `/clickhouse/tables/01/events_${table}/replicas/r1/parts`
    await zk.create(parts, null, { parents: true })
    await Promise.all(
      Array.from({ length: PARTS_PER_TABLE }, (_, i) =>
        zk.create(`${parts}/202611_${i}_${i}_0`, new Uint8Array(300)),
      ),
    )
  }
}

/** One application server, which reads twenty times a second and writes now and then. */
async function runClient(port: number, index: number, signal: AbortSignal): Promise<void> {
  await pause(index * 80)
  await using zk = await connect(`127.0.0.1:${port}`)
  const path = `/solr/live_nodes/node-${index}`
  await zk.create(path, '', { mode: 'ephemeral', parents: true })
  for (let count = index; !signal.aborted; count++) {
    if (count % 40 === 0) await zk.setData(path, String(count))
    else await zk.getData(stateOf(count % COLLECTIONS))
    await pause(50)
  }
}

async function adminCommand(scene: Scene, member: Member, command: string): Promise<void> {
  const url = `${scene.urlOf(member)}/commands/${command}`
  const method = command.includes('?') ? 'POST' : 'GET'
  const response = await fetch(url, { method, headers: { Authorization: 'digest ann:secret' } })
  equal(response.status, 200, command)
}

async function takeScreenshot(scene: Scene): Promise<void> {
  const { members } = scene.ensemble
  const leader = await scene.ensemble.leader()
  await using zk = await connect(`127.0.0.1:${leader.port}`)
  await fillTree(zk)
  const [own, next] = members.filter(member => member !== leader) as [Member, Member]
  const page = await scene.page(own)
  await page.setViewportSize({ width: 1280, height: 880 })
  await page.getByText('3 of 3 voters active').waitFor()
  await adminCommand(scene, leader, `hand_over?to=${next.id}`)
  await page.getByText('leadership was handed over').waitFor()
  const done = new AbortController()
  const ports = members.flatMap(({ id, port }) => Array.from({ length: 10 + id }, () => port))
  const clients = Promise.all(ports.map((port, i) => runClient(port, i, done.signal)))
  try {
    await pause(WARM_UP_MS)
    // Otherwise the latencies would include the bulk load and the change of leader.
    for (const member of members) await adminCommand(scene, member, 'stat_reset')
    await pause(MEASURED_MS)
    await page.getByText(`All ${members.length} members are running`).waitFor()
    await page.screenshot({ path: 'docs/dashboard.png' })
  } finally {
    done.abort()
    await clients
  }
}

if (import.meta.main) {
  const scene = await Scene.open(undefined, { memoryLimitInMb: 1024 })
  try {
    await takeScreenshot(scene)
  } finally {
    await scene.close()
  }
}
