/** Sick ensembles, and the cause that every tool must name first. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { Member } from '../ensemble/ensemble.ts'
import { hostOf } from '../faults/cables.ts'
import { BLOCKED_WAYS } from './blocked-ways.ts'
import { MEMBERS_OUT } from './members-out.ts'
import { type Incident, keepDoing, restart, runOn, voters } from './planting.ts'
import { REFUSED_CLIENTS } from './refused-clients.ts'
import type { IncidentSite } from './site.ts'

const from = ({ id }: Member): string => `ip saddr ${hostOf(id, 1)}`
const dataOf = ({ dataDir }: Member): string => join(dataDir, 'version-2')

async function keepWriting(site: IncidentSite, bytes: number = 100): Promise<void> {
  const zk = await site.session(site.leader)
  keepDoing(site, 1, () => zk.setData('/', new Uint8Array(bytes)).then(() => pause(100)))
}

/** Keeps `count` sessions open on each of the members, from the machine that `prefix` leads to. */
async function leakSessions(
  site: IncidentSite,
  prefix: readonly string[],
  members: readonly Member[],
  count: number,
): Promise<void> {
  const servers = members.flatMap(({ id, port }) => Array(count).fill(`${hostOf(id, 1)}:${port}`))
  const code = `for (const server of ${JSON.stringify(servers)}) await connect(server)
    console.log('open')`
  await runOn(site, prefix, code)
}

export const INCIDENTS: Readonly<Record<string, Incident>> = {
  'freshly-started': { plant: () => {}, first: undefined },
  'busy-but-healthy': {
    plant: async site => {
      await keepWriting(site)
      await pause(20_000)
    },
    first: undefined,
  },
  // linkedin/kafka-monitor#192
  'connection-leak': {
    settings: { maxClientCnxns: 10 },
    plant: site => leakSessions(site, site.machineOf(site.observer).prefix, [site.sick], 10),
    first: 'Member $sick refuses new connections.*maxClientCnxns=10 reached by 10.0.1.4',
  },
  // yahoo/CMAK#923. The members have other AdminServer ports than the default, so `zk` must guess.
  'connection-leak-on-this-machine': {
    settings: { maxClientCnxns: 10 },
    plant: site => leakSessions(site, site.prefix, voters(site), 10),
    first: 'The servers .* end the connections from this machine.*maxClientCnxns',
    onPage: 'Members 1, 2 and 3 refuse new connections.*reached by 10.0.1.99',
    fails: true,
  },
  // stackabletech/zookeeper-operator#546
  'cloned-myid': {
    settings: { quorumListenOnAllIPs: true },
    plant: site =>
      restart(site.sick, () => {
        const { sick, leader } = site
        rmSync(dataOf(sick), { recursive: true })
        writeFileSync(join(sick.dataDir, 'myid'), `${leader.id}\n`)
        // On real machines, all members have the same client port.
        site.editConfig(sick, text =>
          text.replace(`0.0.0.0:${leader.port}`, `0.0.0.0:${sick.port}`),
        )
      }),
    first: 'Member $sick has the wrong myid.*says that it is member $leader',
  },
  'observer-cut-off-from-leader': {
    plant: site => site.machineOf(site.observer).drop([from(site.leader)]),
    first: 'Member 4 cannot join.*(leader|member) $leader ',
    pageOf: 'other',
  },
  'observer-cannot-reach-quorum-port': {
    plant: site =>
      restart(site.observer, () =>
        site.machineOf(site.observer).drop([`tcp sport ${site.leader.ports.quorum}`]),
      ),
    first: 'Member 4 cannot join.*quorum port of leader $leader',
  },
  // AppScale/gts#199
  'one-disk-full': {
    plant: site => site.disks.of(site.sick).fill(),
    first: 'Member $sick has a disk problem.*full',
  },
  'all-disks-full': {
    plant: async site => {
      await keepWriting(site, 500_000)
      for (const member of voters(site)) site.disks.of(member).fill()
    },
    first: 'Members 1, 2 and 3 have a disk problem.*full',
    fails: true,
  },
  // sitewhere/sitewhere#966
  'slow-disk': {
    plant: async site => {
      site.disks.of(site.sick).slowDown(site.sick.server.pid, { writes: 5 })
      await keepWriting(site)
    },
    first: 'Member $sick has a slow disk',
  },
  'hung-disk': {
    plant: async site => {
      await keepWriting(site)
      await site.disks.of(site.sick).freeze()
      site.cleanups.defer(() => site.disks.of(site.sick).thaw())
    },
    first: 'Member $sick has a disk problem.*hangs',
  },
  'files-deleted': {
    plant: site => rmSync(dataOf(site.sick), { recursive: true }),
    first: 'Member $sick has a disk problem.*deleted',
  },
  flood: {
    plant: async site => {
      const zk = await site.session(site.sick)
      keepDoing(site, 200, () => zk.getData('/'))
    },
    first: 'Member $sick is under heavy load.*127.0.0.1 sends [\\d,]+ requests a second',
  },
  'packet-loss': {
    plant: site => site.machineOf(site.sick).drop([`${from(site.leader)} numgen random mod 10 0`]),
    first: '(between members|network of member) [\\d and]*$sick',
  },
  'follower-down': {
    plant: site => site.sick.server.kill(),
    first: 'Member $sick (is down|refuses connections)',
  },
  'majority-down': {
    plant: site => Promise.all([site.leader.server.kill(), site.sick.server.kill()]),
    first: '(Members|The server) \\S+ and .* (are down|refuse connections)',
    pageOf: 'other',
    fails: true,
  },
  'follower-paused': {
    plant: site => site.sick.server.suspend(),
    first: 'Member $sick does not answer',
  },
  'followers-cut-off': {
    plant: site =>
      Promise.all([
        site.machineOf(site.sick).drop([from(site.other)]),
        site.machineOf(site.other).drop([from(site.sick)]),
      ]),
    first: 'Member $sick cannot open a new connection to member $other',
  },
  'election-ports-closed': {
    plant: site =>
      restart(site.sick, () => {
        const ports = voters(site)
          .map(({ ports }) => ports.election)
          .join()
        return site.machineOf(site.sick).drop([`tcp sport { ${ports} }`, `tcp dport { ${ports} }`])
      }),
    first: 'Member $sick cannot join.*election port',
  },
  'large-packets-dropped': {
    plant: site =>
      restart(site.sick, async () => {
        await (await site.session(site.leader)).setData('/', new Uint8Array(100_000))
        const rule = `tcp sport ${site.leader.ports.quorum} ip length > 1000`
        await site.machineOf(site.sick).drop([rule])
      }),
    first: 'Member $sick cannot join.*quorum port of leader $leader',
  },
  // apache/solr-operator#577
  'names-gone-from-dns': {
    plant: site => restart(site.sick, () => site.writeHosts(site.sick.id, [site.sick.id])),
    first: 'Member $sick cannot join.*Repair DNS',
  },
  'typo-in-zoo-cfg': {
    plant: site =>
      site.editConfig(site.sick, text => text.replace('tickTime=2000', 'tickTime=2ooo')),
    first: 'Member $sick would not come back.*tickTime=2ooo',
    // An ensemble with a protected znode hides the values of settings.
    firstIfSecured: 'Member $sick would not come back(?!.*2ooo).*the value of tickTime',
  },
  'memory-full': {
    settings: { memoryLimitInMb: 200 },
    plant: async site => {
      const zk = await site.session(site.leader)
      const create = (): Promise<unknown> =>
        zk.create('/big-', new Uint8Array(900_000), { sequential: true })
      while (await create().catch(() => undefined));
    },
    first: 'Member.* short of memory.*tree needs',
  },
  // jcustenborder/puppet-confluent#84
  'server-lines-lost': {
    plant: site =>
      restart(site.sick, () => {
        rmSync(dataOf(site.sick), { recursive: true })
        const alone = `clientPort=${site.sick.port}\n`
        site.editConfig(
          site.sick,
          text => text.replace(/^(server\.|dynamicConfig).*\n/gm, '') + alone,
        )
      }),
    first: 'runs standalone, and accepts writes of its own',
    fails: true,
  },
  'expired-certificate': {
    needsSecurity: true,
    plant: site => site.writeCertificate(site.sick.id, { days: -1 }),
    first: '[Mm]ember $sick.*certificate(: CN=zk$sick expired at| has expired| expired)',
  },
  'wrong-password': {
    needsSecurity: true,
    plant: site => restart(site.sick, () => site.writeJaas(site.sick.id, 'mistyped')),
    first: 'Member $sick cannot join.*SASL',
  },
  ...REFUSED_CLIENTS,
  ...MEMBERS_OUT,
  ...BLOCKED_WAYS,
}
