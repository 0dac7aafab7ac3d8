/**
 * Members with an address on each of two networks (multiAddress.enabled). One network fails, and
 * then the other. The test needs network namespaces. Without them it is skipped and prints the
 * reason.
 */
import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import {
  APACHE,
  Ensemble,
  type EnsembleOptions,
  type Member,
  type MemberPlan,
  OURS,
} from '../ensemble/ensemble.ts'
import { assertSameState } from '../ensemble/state.ts'
import { type Client, ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { checkNamespaceSupport } from '../harness/namespace.ts'
import { until, within } from '../harness/wait.ts'
import { Cables, hostOf } from './cables.ts'

const NETWORKS = [1, 2]
const OPTIONS: EnsembleOptions = {
  cfg: { 'admin.enableServer': true, 'multiAddress.reachabilityCheckTimeoutMs': 500 },
  // Apache parses server lines according to this system property only.
  jvm: { 'zookeeper.multiAddress.enabled': true },
}
/** Timeout of one attempt: a member that has not noticed the failure yet does not answer. */
const ANSWER_MS = 1000
const SERVES_AGAIN_MS = 30_000

/** The last member becomes leader. */
const CASES: readonly (readonly [string, readonly MemberPlan[]])[] = [
  ['three of ours', [OURS, OURS, OURS]],
  ['ours leads Apache', [APACHE, OURS, OURS]],
  ['Apache leads ours', [OURS, OURS, APACHE]],
]

const reason = checkNamespaceSupport()
void describe('one of two networks fails', reason === undefined ? {} : { skip: reason }, () => {
  for (const [name, plans] of CASES) {
    void test(name, async context => {
      const cables = new Cables(NETWORKS.length)
      const ensemble = await Ensemble.prepare(plans, { ...OPTIONS, route: cables })
      await ensemble.during(async () => {
        await ensemble.startUnder(ensemble.member(plans.length))
        await assertAddressesShown(ensemble)
        for (const network of NETWORKS) {
          const times = await serveWithout(network, ensemble, cables)
          context.diagnostic(`without network ${network}: ${times.join(', ')} ms`)
        }
        await assertSameState(ensemble)
      })
    })
  }
})

/** Returns how long it took until a write through each member was acknowledged. */
async function serveWithout(
  network: number,
  { members }: Ensemble,
  cables: Cables,
): Promise<readonly number[]> {
  for (const { id } of members) await cables.pull(id, network)
  const since = performance.now()
  const times = await Promise.all(
    members.map(async member => {
      await awaitWrite(member, `/without-${network}-${member.id}-`)
      return Math.round(performance.now() - since)
    }),
  )
  for (const { id } of members) await cables.plug(id, network)
  return times
}

async function awaitWrite(member: Member, path: string): Promise<void> {
  const flags = CreateMode.persistentSequential
  await until(
    `member ${member.id} accepts writes`,
    async () => {
      let client: Client | undefined
      try {
        client = await within(member.connect(), 'a session', ANSWER_MS)
        ok(await within(client.create(path, { flags }), 'a write', ANSWER_MS))
        return true
      } catch {
        return false
      } finally {
        client?.destroy()
      }
    },
    SERVES_AGAIN_MS,
  )
}

/**
 * Checks the addresses that the AdminServers of all members report. Apache lists them in any order.
 */
async function assertAddressesShown({ members }: Ensemble): Promise<void> {
  const leader = members.length
  const hosts = NETWORKS.map(network => hostOf(leader, network))
  const views = await Promise.all(
    members.map(async ({ ports: { admin } }) => {
      const { text } = await http(admin, '/commands/leader')
      const { leader_ip: shown } = JSON.parse(text) as { leader_ip: string }
      assert.deepEqual(shown.split('|').sort(), hosts)
      const view = await http(admin, '/commands/voting_view')
      return JSON.parse(view.text, (_, value: unknown) =>
        Array.isArray(value) ? value.map(String).sort() : value,
      ) as unknown
    }),
  )
  const shown = hosts.map(host => `"${host}:${members.at(-1)?.ports.quorum}"`).join()
  assert.ok(JSON.stringify(views[0]).includes(`[${shown}]`), shown)
  for (const view of views) assert.deepEqual(view, views[0])
}
