/** The cases for each command of `zk`, and for the toolkits. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { apachePeer } from '../../interop/peers/apache.ts'
import { processTimes } from '../proc.ts'
import { type Case, measure, type Sample, type Setup } from './measure.ts'
import { type Scene, SUPER, TOP } from './scene.ts'

/** Words, or with semicolons the lines of a script for the shell. */
type Line = string | ((scene: Scene, address: string) => string | Promise<string>)

interface Command {
  readonly name: string
  readonly line: Line
  readonly varies?: Case['varies']
  /** The file of the program, if that isn't zk.js. */
  readonly program?: string
  /** `members`: the command finds each member by itself, and so can't use the link. */
  readonly needs?: 'session' | 'members' | 'nothing'
  /** zkCli.sh with the same line, or another tool or line of Apache. */
  readonly peer?: 'zkCli.sh' | readonly [tool: keyof typeof APACHE_TOOLS, line: Line]
  readonly exitCodes?: readonly number[]
  /** Restores what the command expects, before each run. */
  readonly before?: (scene: Scene) => unknown
}

const APACHE_TOOLS = {
  'zkCli.sh': 'org.apache.zookeeper.ZooKeeperMain',
  'zkSnapShotToolkit.sh': 'org.apache.zookeeper.server.SnapshotFormatter',
  'zkTxnLogToolkit.sh': 'org.apache.zookeeper.server.persistence.TxnLogToolkit',
} as const

const PAST = '--from archive'
const noCopy = (scene: Scene): Promise<void> => scene.remove('/copy')
const withCopy = async (scene: Scene): Promise<void> => {
  await scene.remove('/moved')
  await scene.prepare(`cp ${TOP} /copy`)
}
const withOne = async (scene: Scene): Promise<void> => {
  await scene.zk.createOrSet('/one', 'value')
  await scene.zk.deleteQuota('/one').catch(() => {})
}
const withQuota = async (scene: Scene): Promise<void> => {
  await withOne(scene)
  await scene.zk.setQuota('/one', { count: 5 })
}

/** A command that zkCli.sh has too, and that takes the same time on any tree. */
function small(name: string, line: Line = name, before: Command['before'] = withOne): Command {
  return { name, line, peer: 'zkCli.sh', before }
}

function onTree(name: string, line: Line, more: Partial<Command> = {}): Command {
  return { name, line, varies: 'tree', ...more }
}

function onFiles(name: string, line: Line, more: Partial<Command> = {}): Command {
  return onTree(name, line, { needs: 'nothing', ...more })
}

function onMembers(name: string, options: string = '', more: Partial<Command> = {}): Command {
  const line = (scene: Scene): string =>
    `${name} --admin-port ${scene.adminPorts.join()} ${options}`
  return { name, line, varies: 'size', needs: 'members', ...more }
}

const COMMANDS: readonly Command[] = [
  onTree('ls', `ls ${TOP}`, { peer: 'zkCli.sh', varies: 'size' }),
  onTree('ls -R', `ls -R ${TOP}`, { peer: 'zkCli.sh' }),
  onTree('tree', `tree ${TOP}`, { peer: ['zkCli.sh', `ls -R ${TOP}`] }),
  onTree('find --name', `find --name *-1 ${TOP}`, { peer: ['zkCli.sh', `ls -R ${TOP}`] }),
  onTree('find --data', `find --data w ${TOP}`, { exitCodes: [1] }),
  onTree('du', `du ${TOP}`),
  onTree('getAllChildrenNumber', `getAllChildrenNumber ${TOP}`, {
    peer: 'zkCli.sh',
    varies: 'size',
  }),
  onTree('setAcl -R', `setAcl -R ${TOP} world:anyone:cdrwa`, { peer: 'zkCli.sh' }),
  onTree('export', `export ${TOP}`),
  onTree('import', 'import tree.json /copy', { before: noCopy }),
  onTree('import again', 'import tree.json'),
  onTree('cp', `cp ${TOP} /copy`, { before: noCopy }),
  onTree('mv', 'mv /copy /moved', { before: withCopy }),
  onTree('rm', 'rm /copy', {
    before: withCopy,
    varies: 'size',
    peer: ['zkCli.sh', 'deleteall /copy'],
  }),
  onTree('deleteall', 'deleteall /copy', { before: withCopy, peer: 'zkCli.sh' }),
  onTree('undo', ({ zxid }) => `undo ${TOP} --at ${zxid} ${PAST}`, {
    before: scene => scene.remove(TOP),
  }),

  onFiles('get --at', ({ zxid }) => `get ${TOP} --at ${zxid} ${PAST}`),
  onFiles('export --at', ({ zxid }) => `export ${TOP} --at ${zxid} ${PAST}`),
  onFiles('blame', `blame ${TOP} ${PAST}`),
  onFiles('backups --verify', 'backups --verify archive'),
  onFiles('restore', 'restore archive restored', { before: scene => scene.removeFile('restored') }),
  onFiles('log', ({ log }) => `log ${log}`, { peer: ['zkTxnLogToolkit.sh', ({ log }) => log] }),
  onFiles('log --check', ({ log }) => `log --check ${log}`),
  onFiles('snapshot', ({ snapshot }) => `snapshot ${snapshot}`, {
    peer: ['zkSnapShotToolkit.sh', ({ snapshot }) => snapshot],
  }),
  onFiles('zkTxnLogToolkit.sh', ({ log }) => log, {
    program: 'zk-txn-log-toolkit.js',
    peer: ['zkTxnLogToolkit.sh', ({ log }) => log],
  }),
  onFiles('zkSnapShotToolkit.sh', ({ snapshot }) => snapshot, {
    program: 'zk-snap-shot-toolkit.js',
    peer: ['zkSnapShotToolkit.sh', ({ snapshot }) => snapshot],
  }),

  small('get', 'get /one'),
  small('stat', 'stat /one'),
  small('sync', 'sync /one'),
  small('getAcl', 'getAcl /one'),
  small('getEphemerals', 'getEphemerals /'),
  small('create', 'create /new value', scene => scene.remove('/new')),
  small('set', 'set /one other'),
  small('delete', 'delete /one'),
  small('setquota', 'setquota -n 5 /one'),
  small('listquota', 'listquota /one', withQuota),
  small('delquota', 'delquota /one', withQuota),
  small('addauth', 'addauth digest ann:secret'),
  small('whoami'),
  small('config'),
  small('version'),
  small('addWatch', 'addWatch /one; set /one other'),
  small('removewatches', 'get -w /one; removewatches /one'),
  small('printwatches', 'printwatches off; get /one'),
  small('connect', (_, address) => `connect ${address}; get /one`),
  small('close', 'get /one; close'),
  small('history', 'get /one; history'),
  small('redo', 'get /one; redo 0'),
  small('quit', 'get /one; quit'),
  { name: 'cd', line: `cd ${TOP}` },
  { name: 'pwd', line: 'pwd' },
  { name: 'help', line: 'help', needs: 'nothing' },
  { name: 'completion', line: 'completion bash', needs: 'nothing' },

  { name: 'health', line: ({ config }) => `health ${config}`, needs: 'nothing' },
  onMembers('status'),
  // These two exit with 1, because they find fault with the benchmark's ensemble.
  onMembers('doctor', '', { varies: 'tree', exitCodes: [0, 1] }),
  onMembers('migrate', '', {
    line: scene => `migrate --check --admin-port ${scene.adminPorts[0]}`,
    exitCodes: [0, 1],
  }),
  onMembers('top', '--once'),
  onMembers('expiries'),
  onMembers('report', '--profile 1 --output report.tgz', {
    before: scene => scene.removeFile('report.tgz'),
  }),
  onMembers('ok-to-stop', '--wait 60 1'),
  onMembers('rebalance', '--dry-run'),
  onMembers('recover'),
  onMembers('hand-over', '', { varies: 'never' }),
  small('reconfig', async ({ zk, ensemble }) => {
    const lines = (await zk.getConfig()).text.match(/^server\.[^;\n]*/gm) ?? []
    const members = lines.map((line, i) => `${line};127.0.0.1:${ensemble.ports[i]}`)
    return `addauth digest ${SUPER}; reconfig -add ${members.join()}`
  }),
]

async function runLine(
  scene: Scene,
  command: Command,
  program: readonly string[],
  line: Line,
  address: string | undefined,
): Promise<Sample> {
  await command.before?.(scene)
  const text = typeof line === 'string' ? line : await line(scene, address ?? '')
  const start = [...program, ...(address === undefined ? [] : ['-server', address])]
  if (!text.includes('; '))
    return await measure(scene, [...start, ...text.trim().split(/ +/)], command)
  return await measure(scene, start, { ...command, input: `${text.replaceAll('; ', '\n')}\n` })
}

function caseOf(command: Command): Case {
  const { name, line, varies = 'never', needs = 'session', program = 'zk.js', peer } = command
  const run = (scene: Scene, { programs, isFar, prefix }: Setup): Promise<Sample> => {
    const address = isFar ? scene.link.address : scene.address
    const words = [...prefix, process.execPath, join(programs, program)]
    return runLine(scene, command, words, line, program === 'zk.js' ? address : undefined)
  }
  const own = {
    name: program === 'zk.js' ? `zk ${name}` : name,
    varies,
    usesLink: needs === 'session',
    run,
  }
  if (peer === undefined) return own
  const [tool, peerLine] = peer === 'zkCli.sh' ? [peer, line] : peer
  const runPeer = async (scene: Scene): Promise<Sample> => {
    const { classPath } = await apachePeer()
    const java = ['java', '-Djute.maxbuffer=100000000', '-cp', classPath, APACHE_TOOLS[tool]]
    return await runLine(
      scene,
      command,
      java,
      peerLine,
      tool === 'zkCli.sh' ? scene.address : undefined,
    )
  }
  return { ...own, peer: { name: tool, run: runPeer } }
}

/** The archiver runs until it is stopped, so this case ends with its first full copy. */
const ARCHIVE: Case = {
  name: 'zk archive',
  varies: 'size',
  usesLink: false,
  run: async (scene, { programs }) => {
    scene.removeFile('measured-archive')
    const beganMs = performance.now()
    const archiver = await scene.archiver('measured-archive', programs)
    const wallMs = performance.now() - beganMs
    const status = readFileSync(`/proc/${archiver.pid}/status`, 'utf8')
    const cpuMs = processTimes(archiver.pid).cpuUs / 1000
    await archiver.end('SIGTERM')
    return { cpuMs, wallMs, peakMib: Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024 }
  },
}

export const COMMAND_CASES: readonly Case[] = [ARCHIVE, ...COMMANDS.map(caseOf)]
