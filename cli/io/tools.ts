/**
 * Commands that do not always need a session: they query members, files or Kubernetes. Each loads
 * its code only when it runs.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { clusterText } from '../cluster-status.ts'
import type { CommandArgs, Result } from '../command.ts'
import { CommandError } from '../errors.ts'
import { integerOf } from '../given.ts'
import { choice, flag, valued } from '../options.ts'
import { allVotersServe, statusText } from '../status.ts'
import { BACKUP_TOOLS } from './backups/backup-tools.ts'
import type { Tool } from './tool.ts'

const STATUS_POLL_MS = 500

/** One port for all members, or one for each. */
function adminPortsOf({ values }: CommandArgs): readonly number[] | undefined {
  const ports = values.get('admin-port')?.split(',')
  return ports?.map(port => integerOf('--admin-port', port, 1, 0xffff))
}

const ADMIN_PORTS = valued(
  'port,port',
  'the port of all AdminServers, or one for each member; default: that of zoo.cfg, or 8080',
)

/** Options that name the members. */
const PLACES = {
  'admin-port': ADMIN_PORTS,
  cluster: valued('name', 'asks the members of this ZkCluster, through Kubernetes'),
  n: valued('namespace', 'short for --namespace'),
  namespace: valued('namespace', 'of the ZkCluster; default: that of the current context'),
} as const

function namespaceOf({ values }: CommandArgs): string | undefined {
  return values.get('n') ?? values.get('namespace')
}

function exitCodeOf(status: { readonly hasQuorum: boolean; readonly split?: string }): number {
  return status.hasQuorum && status.split === undefined ? 0 : 1
}

async function statusOfCluster(name: string, given: CommandArgs): Promise<Result> {
  const { Cluster } = await import('./members/cluster.ts')
  const status = await (await Cluster.open(name, namespaceOf(given), process.env)).status()
  return { text: clusterText(status), json: status, exitCode: exitCodeOf(status) }
}

export const TOOLS: Readonly<Record<string, Tool>> = {
  ...BACKUP_TOOLS,
  status: {
    usage: '[--wait seconds] [--admin-port port,port] [zoo.cfg] | --cluster name [-n namespace]',
    does: 'lists the members with their lag and version, and how many may fail',
    options: {
      wait: valued('seconds', 'waits until all voters serve, and fails if that takes longer'),
      ...PLACES,
    },
    words: [0, 1],
    run: async (given, { settings, signal }) => {
      const cluster = given.values.get('cluster')
      const wait = given.values.get('wait')
      if (cluster !== undefined && wait !== undefined) {
        throw new CommandError('--wait does not work with --cluster', 'use `kubectl wait`')
      }
      if (cluster !== undefined) return await statusOfCluster(cluster, given)
      const { adminPortOf, ensembleStatus } = await import('./members/members.ts')
      const { withUnlisted } = await import('./members/unlisted-observers.ts')
      const zooCfg = given.words[0]
      const ports = adminPortsOf(given)
      const endMs = performance.now() + 1000 * integerOf('--wait', wait ?? '0', 0)
      let listed = await ensembleStatus(settings, zooCfg, ports)
      while (!allVotersServe(listed) && performance.now() < endMs && !signal.aborted) {
        await sleep(STATUS_POLL_MS)
        listed = await ensembleStatus(settings, zooCfg, ports)
      }
      const status = await withUnlisted(listed, ports ?? [adminPortOf(zooCfg)])
      const text = statusText(status)
      if (wait === undefined || allVotersServe(listed)) {
        return { text, json: status, exitCode: exitCodeOf(status) }
      }
      return {
        text: `${text}\nGave up waiting for all voters to serve.`,
        json: status,
        exitCode: 1,
      }
    },
  },
  top: {
    usage:
      '[--once] [--interval seconds] [--by requests|writes|bytes|watches|events] [--rows count] [--admin-port port,port] [zoo.cfg] | --cluster name [-n namespace]',
    does: 'shows the load of members, clients and paths until you press q; s changes the order',
    options: {
      once: flag('prints the tables once'),
      interval: valued('seconds', 'the time between two tables; default: 1'),
      by: choice(
        ['requests', 'writes', 'bytes', 'watches', 'events'],
        'the order of clients and paths',
      ),
      rows: valued('count', 'the number of clients and of paths'),
      ...PLACES,
    },
    words: [0, 1],
    run: async (given, world) => {
      const [{ top }, sources] = await Promise.all([
        import('./members/top.ts'),
        import('./members/top-sources.ts'),
      ])
      const { words, values } = given
      const cluster = values.get('cluster')
      const source =
        cluster === undefined
          ? await sources.serverSource(world.settings, words[0], adminPortsOf(given))
          : await sources.clusterSource(cluster, namespaceOf(given))
      return await top(given, source, world)
    },
  },
  du: {
    usage: '[--by memory|bytes|znodes] [--rows count] [--depth levels] [--snapshot file] [path]',
    does: 'lists the largest subtrees, values and child lists, of the ensemble or of a snapshot',
    options: {
      by: choice(['memory', 'bytes', 'znodes'], 'the order of the subtrees; default: the first'),
      rows: valued('count', 'rows of each list; default: 10'),
      depth: valued('levels', 'lists subtrees only down to this level'),
      snapshot: valued('file', 'reads a snapshot, or the newest one of a folder'),
    },
    words: [0, 1],
    pathAt: 0,
    isHereByDefault: true,
    run: async (given, world) => await (await import('./du-command.ts')).du(given, world),
  },
  doctor: {
    usage: '[--quick] [--admin-port port,port] [zoo.cfg]',
    does: 'says what will go wrong next, and what to do',
    options: { quick: flag('does not read every znode'), 'admin-port': ADMIN_PORTS },
    words: [0, 1],
    run: async (given, world) => {
      const { doctor } = await import('./members/doctor-command.ts')
      return await doctor(given, world, adminPortsOf(given))
    },
  },
  migrate: {
    usage: '--check [--admin-port port]',
    does: 'lists what is in the way of a live migration of this ensemble to a ZkCluster',
    options: {
      check: flag('only checks, and changes nothing; required'),
      'admin-port': valued('port', 'the port of the AdminServers; default: 8080'),
    },
    words: [0, 0],
    run: async (given, world) => {
      const { checkMigration } = await import('./members/migrate-command.ts')
      return await checkMigration(given, world, adminPortsOf(given)?.[0])
    },
  },
  health: {
    usage: '[zoo.cfg]',
    does: 'checks whether the members of -server serve, else the one on this machine or in this container',
    words: [0, 1],
    run: async (given, world) =>
      await (await import('./members/member-commands.ts')).health(given, world),
  },
  'hand-over': {
    usage: '[--to id] [--admin-port port,port] [host:port,host:port]',
    does: 'hands the leadership over to another voter, before you stop the leader; takes AdminServers',
    options: { to: valued('id', 'the voter that becomes the leader'), 'admin-port': ADMIN_PORTS },
    words: [0, 1],
    run: async (given, world) => {
      const { handOverCommand } = await import('./members/member-commands.ts')
      return await handOverCommand(given, world, adminPortsOf(given))
    },
  },
  rebalance: {
    usage:
      '[--dry-run] [--yes] [--exempt-ephemeral-owners] [--members id,id] [--admin-port port,port] [zoo.cfg]',
    does: 'spreads the clients evenly over the members, by disconnecting some in small rounds',
    options: {
      'dry-run': flag('only shows what would happen'),
      yes: flag('does not ask'),
      'exempt-ephemeral-owners': flag('never disconnects a session that owns ephemeral znodes'),
      members: valued('id,id', 'the members that share the clients; default: all'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { rebalanceClients } = await import('./members/rebalance-command.ts')
      return await rebalanceClients(given, world, adminPortsOf(given))
    },
  },
  recover: {
    usage:
      '[--member id [--voters id,id] [--dry-run] [--yes]] [--admin-port port,port] [zoo.cfg | host:port,host:port]',
    does: 'shows what each disk holds, and makes the data of one member that of the ensemble',
    options: {
      member: valued('id', 'the member whose data the ensemble continues with'),
      voters: valued('id,id', 'the voters after the recovery'),
      'dry-run': flag('only shows what would happen'),
      yes: flag('does not ask'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { recover } = await import('./members/recover-command.ts')
      return await recover(given, world, adminPortsOf(given))
    },
  },
  log: {
    usage: '[--check] [--path path] file… | --compare file file',
    does: 'prints and checks transaction logs, or compares those of two members',
    options: {
      check: flag('prints only how much is readable'),
      path: valued('path', 'only transactions in this subtree'),
      compare: flag('says which transactions both have, and whether they contradict'),
    },
    words: [1, Number.POSITIVE_INFINITY],
    run: async (given, world) =>
      await (await import('./disk/log-command.ts')).readLogs(given, world),
  },
  snapshot: {
    usage: '[--check] [--path path] [--export] file… | --compare [--path path] file file',
    does: 'prints and checks snapshots, compares two, or writes what `import` reads',
    options: {
      check: flag('prints only how much is readable'),
      path: valued('path', 'only this subtree'),
      export: flag('writes what `import` reads'),
      compare: flag('lists the znodes that differ'),
    },
    words: [1, Number.POSITIVE_INFINITY],
    run: async (given, world) => {
      return await (await import('./disk/snapshot-command.ts')).readSnapshots(given, world)
    },
  },
}
