/**
 * Commands that do not always need a session: they query members, files or Kubernetes. Each loads
 * its code only when it runs.
 */
import { parseIntegerArgument } from '../argument-values.ts'
import type { CommandArgs, CommandResult } from '../command.ts'
import { CommandError } from '../errors.ts'
import { choiceOption, flagOption, valueOption } from '../options.ts'
import { formatClusterStatus } from '../status/cluster-status.ts'
import { statusExitCode } from '../status/status.ts'
import { BACKUP_TOOLS } from './backups/backup-tools.ts'
import type { Tool } from './tool.ts'

/** Reads the AdminServer ports, either one for all members or one for each. */
function givenAdminPorts({ values }: CommandArgs): readonly number[] | undefined {
  const ports = values.get('admin-port')?.split(',')
  return ports?.map(port => parseIntegerArgument('--admin-port', port, 1, 0xffff))
}

const ADMIN_PORTS = valueOption(
  'port,port',
  'the AdminServer port, or one port for each member; default: what the member says, or 8080',
)

/** The options that tell a command where to find the members. */
const PLACES = {
  'admin-port': ADMIN_PORTS,
  cluster: valueOption(
    'name',
    'connects to the members of this ZkCluster through the Kubernetes API',
  ),
  n: valueOption('namespace', 'short for --namespace'),
  namespace: valueOption(
    'namespace',
    'the namespace of the ZkCluster; default: from the current context',
  ),
} as const

function namespaceOf({ values }: CommandArgs): string | undefined {
  return values.get('n') ?? values.get('namespace')
}

function waitMsOf({ values }: CommandArgs): number | undefined {
  const seconds = values.get('wait')
  return seconds === undefined ? undefined : 1000 * parseIntegerArgument('--wait', seconds, 0)
}

async function statusOfCluster(name: string, given: CommandArgs): Promise<CommandResult> {
  const { ZkClusterClient } = await import('./members/cluster.ts')
  const status = await (await ZkClusterClient.open(name, namespaceOf(given), process.env)).status()
  return { text: formatClusterStatus(status), json: status, exitCode: statusExitCode(status) }
}

export const TOOLS: Readonly<Record<string, Tool>> = {
  ...BACKUP_TOOLS,
  status: {
    usage: '[--wait seconds] [--admin-port port,port] [zoo.cfg] | --cluster name [-n namespace]',
    does: 'shows the role, lag and version of each member, and how many more can fail',
    options: {
      wait: valueOption(
        'seconds',
        'waits up to this long until all voters serve and a restart is safe, and fails otherwise',
      ),
      ...PLACES,
    },
    words: [0, 1],
    run: async (given, world) => {
      const cluster = given.values.get('cluster')
      const wait = given.values.get('wait')
      if (cluster !== undefined && wait !== undefined) {
        throw new CommandError('--wait does not work with --cluster', 'use `kubectl wait`')
      }
      if (cluster !== undefined) return await statusOfCluster(cluster, given)
      const { runStatus } = await import('./members/status-command.ts')
      return await runStatus(world, given.words[0], givenAdminPorts(given), waitMsOf(given))
    },
  },
  'ok-to-stop': {
    usage:
      '[--wait seconds] [--admin-port port,port] [id] [zoo.cfg] | --cluster name [-n namespace] [id]',
    does: 'says whether a member can stop without harm; the exit code is 0 for yes, 1 for no and 2 for unknown',
    options: {
      wait: valueOption('seconds', 'asks again for up to this long while the answer is no'),
      ...PLACES,
    },
    words: [0, 2],
    run: async (given, world) => {
      const { runOkToStop } = await import('./members/ok-to-stop-command.ts')
      const places = { adminPorts: givenAdminPorts(given), namespace: namespaceOf(given) }
      return await runOkToStop(given, world, places, waitMsOf(given) ?? 0)
    },
  },
  top: {
    usage:
      '[--once] [--interval seconds] [--by requests|writes|bytes|watches|events] [--rows count] [--admin-port port,port] [zoo.cfg] | --cluster name [-n namespace]',
    does: 'shows the live load of members, users, clients and paths; press s to change the order, q to quit',
    options: {
      once: flagOption('prints the tables once'),
      interval: valueOption('seconds', 'the time between updates; default: 1'),
      by: choiceOption(
        ['requests', 'writes', 'bytes', 'watches', 'events'],
        'the order of clients and paths',
      ),
      rows: valueOption('count', 'how many clients and paths to show'),
      ...PLACES,
    },
    words: [0, 1],
    run: async (given, world) => {
      const [{ runTop }, sources] = await Promise.all([
        import('./members/top.ts'),
        import('./members/top-sources.ts'),
      ])
      const { words, values } = given
      const cluster = values.get('cluster')
      const source =
        cluster === undefined
          ? await sources.serverSource(world.settings, words[0], givenAdminPorts(given))
          : await sources.clusterSource(cluster, namespaceOf(given))
      return await runTop(given, source, world)
    },
  },
  du: {
    usage: '[--by memory|bytes|znodes] [--rows count] [--depth levels] [--snapshot file] [path]',
    does: 'lists the largest subtrees, values and child lists in the ensemble or in a snapshot',
    options: {
      by: choiceOption(
        ['memory', 'bytes', 'znodes'],
        'the order of the subtrees; default: the first',
      ),
      rows: valueOption('count', 'the number of rows in each list; default: 10'),
      depth: valueOption('levels', 'lists subtrees only down to this level'),
      snapshot: valueOption(
        'file',
        'reads this snapshot file, or the newest snapshot in this directory',
      ),
    },
    words: [0, 1],
    pathAt: 0,
    isHereByDefault: true,
    run: async (given, world) => await (await import('./du-command.ts')).runDu(given, world),
  },
  doctor: {
    usage: '[--quick] [--admin-port port,port] [zoo.cfg]',
    does: 'checks the ensemble for current and upcoming problems, and suggests fixes',
    options: {
      quick: flagOption('skips the checks that read every znode'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { runDoctor } = await import('./members/doctor-command.ts')
      return await runDoctor(given, world, givenAdminPorts(given))
    },
  },
  expiries: {
    usage: '[--match text] [--rows count] [--admin-port port,port] [zoo.cfg]',
    does: 'lists the sessions that expired recently, with their clients and the causes',
    options: {
      match: valueOption(
        'text',
        'shows only sessions whose id, address or user contains this text',
      ),
      rows: valueOption('count', 'how many sessions to show; default: 20'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { runExpiries } = await import('./members/expiries-command.ts')
      return await runExpiries(given, world, givenAdminPorts(given))
    },
  },
  report: {
    usage:
      '[--output file] [--profile seconds] [--log file,file] [--time-limit seconds] [--admin-port port,port] [zoo.cfg] | --cluster name [-n namespace]',
    does: "writes an archive for a bug report, with each member's state, settings, metrics and log",
    options: {
      output: valueOption(
        'file',
        'the archive, or - for the standard output; default: zk-report-TIME.tar.gz',
      ),
      profile: valueOption('seconds', 'also records CPU and heap profiles for this long, up to 60'),
      log: valueOption(
        'file,file',
        'adds the end of these log files, such as that of a crashed member',
      ),
      'time-limit': valueOption(
        'seconds',
        'ends after this long, plus the time of --profile; default: 40',
      ),
      ...PLACES,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { runReport } = await import('./report/report-command.ts')
      const places = { adminPorts: givenAdminPorts(given), namespace: namespaceOf(given) }
      return await runReport(given, world, places)
    },
  },
  migrate: {
    usage: '--check [--admin-port port]',
    does: 'checks whether anything blocks a live migration of this ensemble to a ZkCluster',
    options: {
      check: flagOption('only checks, and changes nothing; required'),
      'admin-port': valueOption('port', 'the port of the AdminServers; default: 8080'),
    },
    words: [0, 0],
    run: async (given, world) => {
      const { checkMigration } = await import('./members/migrate-command.ts')
      return await checkMigration(given, world, givenAdminPorts(given)?.[0])
    },
  },
  health: {
    usage: '[zoo.cfg]',
    does: 'checks whether the local member is serving, or the members that you list with -server',
    words: [0, 1],
    run: async (given, world) =>
      await (await import('./members/member-commands.ts')).runHealth(given, world),
  },
  'hand-over': {
    usage: '[--to id] [--admin-port port,port] [host:port,host:port]',
    does:
      'makes another voter the leader, for example before a restart; the addresses are ' +
      'AdminServers',
    options: {
      to: valueOption('id', 'the voter that becomes the leader'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { handOverCommand } = await import('./members/member-commands.ts')
      return await handOverCommand(given, world, givenAdminPorts(given))
    },
  },
  rebalance: {
    usage:
      '[--dry-run] [--yes] [--exempt-ephemeral-owners] [--members id,id] [--admin-port port,port] [zoo.cfg]',
    does: 'spreads the clients evenly across the members, by disconnecting a few at a time',
    options: {
      'dry-run': flagOption('only shows what would happen'),
      yes: flagOption('does not ask for confirmation'),
      'exempt-ephemeral-owners': flagOption(
        'never disconnects a session that owns ephemeral znodes',
      ),
      members: valueOption('id,id', 'the members that share the clients; default: all'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { rebalanceClients } = await import('./members/rebalance-command.ts')
      return await rebalanceClients(given, world, givenAdminPorts(given))
    },
  },
  recover: {
    usage:
      '[--member id [--voters id,id] [--dry-run] [--yes]] [--admin-port port,port] [zoo.cfg | host:port,host:port]',
    does:
      "shows the data on each member's disk, and recovers the ensemble from the member that " +
      'you choose',
    options: {
      member: valueOption('id', 'the member whose data the ensemble continues with'),
      voters: valueOption('id,id', 'the voters after the recovery'),
      'dry-run': flagOption('only shows what would happen'),
      yes: flagOption('does not ask for confirmation'),
      'admin-port': ADMIN_PORTS,
    },
    words: [0, 1],
    run: async (given, world) => {
      const { runRecover } = await import('./members/recover-command.ts')
      return await runRecover(given, world, givenAdminPorts(given))
    },
  },
  log: {
    usage: '[--check] [--path path] file… | --compare file file',
    does: 'prints and checks transaction logs, or compares those of two members',
    options: {
      check: flagOption('only checks the file for damage'),
      path: valueOption('path', 'shows only the transactions in this subtree'),
      compare: flagOption('shows which transactions two logs share, and whether they conflict'),
    },
    words: [1, Number.POSITIVE_INFINITY],
    run: async (given, world) =>
      await (await import('./disk/log-command.ts')).readLogs(given, world),
  },
  snapshot: {
    usage: '[--check] [--path path] [--export] file… | --compare [--path path] file file',
    does: 'prints, checks, compares or exports snapshot files',
    options: {
      check: flagOption('only checks the file for damage'),
      path: valueOption('path', 'shows only this subtree'),
      export: flagOption('converts the snapshot into a file for `import`'),
      compare: flagOption('lists the znodes that differ between two snapshots'),
    },
    words: [1, Number.POSITIVE_INFINITY],
    run: async (given, world) => {
      return await (await import('./disk/snapshot-command.ts')).readSnapshots(given, world)
    },
  },
}
