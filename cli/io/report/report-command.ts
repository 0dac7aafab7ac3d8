/** `zk report`: writes one archive with everything that is needed to understand an incident. */
import { existsSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { gzipSync } from 'node:zlib'
import { parseAddresses } from '../../../client/addresses.ts'
import { formatBytes } from '../../../lib/base/amounts.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { formatDoctorReport } from '../../doctor/report.ts'
import { CommandError } from '../../errors.ts'
import { SessionAliases } from '../../report/session-aliases.ts'
import { summaryText } from '../../report/summary.ts'
import { packTar } from '../../report/tar.ts'
import { findEnsemble } from '../members/members.ts'
import { isWritable, scratchFolders, writeFirstPossible } from '../scratch-folders.ts'
import type { ToolContext } from '../tool.ts'
import { EvidenceCollector } from './evidence-collector.ts'
import { readFileTail } from './local-machine.ts'
import { collectServers, fileName } from './server-report.ts'

const LIMIT_SECONDS = '40'
/** The part of the time limit that is kept for writing the archive. */
const WRITING_MS = 900
const PROFILE_MAX_SECONDS = 60

export interface ReportPlaces {
  readonly adminPorts: readonly number[] | undefined
  readonly namespace: string | undefined
}

export async function runReport(
  given: CommandArgs,
  world: ToolContext,
  places: ReportPlaces,
): Promise<CommandResult> {
  const { values } = given
  const { terminal, isShell } = world
  const profile = values.get('profile')
  const profileSeconds =
    profile === undefined ? 0 : parseIntegerArgument('--profile', profile, 1, PROFILE_MAX_SECONDS)
  const limitSeconds =
    parseIntegerArgument('--time-limit', values.get('time-limit') ?? LIMIT_SECONDS, 1, 3600) +
    profileSeconds
  const beganMs = Date.now()
  const time = new Date(beganMs).toISOString().slice(0, 19)
  const folder = `zk-report-${time.replace(/[-:]/g, '')}Z`
  const chosen = values.get('output')
  const outputs = chosen === undefined ? defaultOutputs(`${folder}.tar.gz`) : [chosen]
  checkOutput(outputs[0]!, isShell)
  const collection = new EvidenceCollector()
  const { target, collect } = await sourceOf(given, world, places, profileSeconds)
  terminal.printError(`Collecting the report, which takes at most ${limitSeconds} seconds.`)
  const logs = (values.get('log')?.split(',') ?? []).map((path, i) =>
    collection.step(`The file ${path}`, async () => {
      const subject = collection.subject(`The file ${path}`, 'logs')
      collection.addLog(subject, `${i + 1}-${fileName(basename(path))}`, await readFileTail(path))
    }),
  )
  const work = Promise.all([collect(collection), ...logs]).then(() => undefined)
  const endMs = (isShell ? beganMs : performance.timeOrigin) + limitSeconds * 1000
  const hasEnded = await collection.within(endMs - WRITING_MS - Date.now(), work)
  world.signal.throwIfAborted()
  const title = `Report of ${escapeName(target)} at ${time.replace('T', ' ')} UTC`
  if (collection.status !== undefined) {
    collection.addText('doctor.txt', formatDoctorReport(collection.diagnosis))
  }
  const sorted = [...collection.files].sort(([a], [b]) => a.localeCompare(b))
  const texts = [
    ['summary.txt', `${summaryText(collection, title, Date.now())}\n`] as const,
    ...sorted,
  ]
  const aliases = new SessionAliases(texts.map(([, text]) => text))
  const files = new Map(texts.map(([path, text]) => [path, aliases.apply(text)]))
  const summary = files.get('summary.txt')!.trimEnd()
  const archive = gzipSync(Buffer.concat(packTar(folder, files, beganMs)))
  const output = chosen === '-' ? chosen : writeFirstPossible(outputs, archive)
  if (output === '-') await new Promise(done => process.stdout.write(archive, done))
  // Requests that are still pending must not keep the program beyond its time limit.
  if (!hasEnded && !isShell) setTimeout(() => process.exit(), 200).unref()
  const text = `${summary}\n\nWrote ${escapeName(output)} (${formatBytes(archive.length)}).${copyAdvice(output)}`
  if (output !== '-') return { text, json: { output, summary, files: [...files.keys()] } }
  terminal.printError(summary)
  return { isPrinted: true }
}

/** Fails before anything is collected if the archive can't be written. */
function checkOutput(output: string, isShell: boolean): void {
  if (output === '-') {
    if (!isShell && !process.stdout.isTTY) return
    throw new CommandError(
      'The archive is not text',
      'redirect it, as in --output - > report.tar.gz',
    )
  }
  const advice =
    'choose another file with --output, or write to the standard output with --output -'
  if (existsSync(output)) throw new CommandError(`${escapeName(output)} exists already`, advice)
  if (!isWritable(dirname(output))) {
    throw new CommandError(`${escapeName(output)} cannot be written`, advice)
  }
}

/** In a container, the working directory is often `/`, where only root can write. */
function defaultOutputs(name: string): readonly string[] {
  const others = scratchFolders().map(folder => join(folder, name))
  return isWritable('.') || others.length === 0 ? [name, ...others] : others
}

/** The archive is of little use inside one of the operator's pods, and ends with that pod. */
function copyAdvice(output: string): string {
  const { POD_NAME: pod, ZK_POD_DOMAIN: domain } = process.env
  // The domain has the form service.namespace.svc.cluster.local.
  const namespace = domain?.split('.')[1]
  if (pod === undefined || namespace === undefined) return ''
  const command = `kubectl cp ${namespace}/${pod}:${resolve(output)} ${basename(output)}`
  return ` Copy it before the pod restarts: ${escapeName(command)}`
}

async function sourceOf(
  { values, words: [zooCfg] }: CommandArgs,
  world: ToolContext,
  { adminPorts, namespace }: ReportPlaces,
  profileSeconds: number,
): Promise<{
  readonly target: string
  readonly collect: (into: EvidenceCollector) => Promise<void>
}> {
  const name = values.get('cluster')
  if (name === undefined) {
    // A mistake in the arguments is an error, and not a gap in the report.
    parseAddresses(world.settings.server)
    if (zooCfg !== undefined) await findEnsemble(world.settings, zooCfg)
    const request = { zooCfg, adminPorts, profileSeconds }
    return {
      target: zooCfg ?? world.settings.server,
      collect: into => collectServers(into, world, request),
    }
  }
  if (profileSeconds > 0) {
    throw new CommandError(
      '--profile does not work with --cluster, because the API server does not pass credentials on',
      `run it in a pod: kubectl exec ${name}-0 -- zk report --profile 10 --output - > report.tar.gz`,
    )
  }
  const [{ ZkClusterClient }, { collectCluster }] = await Promise.all([
    import('../members/cluster.ts'),
    import('./cluster-report.ts'),
  ])
  const cluster = await ZkClusterClient.open(name, namespace, process.env)
  return {
    target: `the ZkCluster ${cluster.namespace}/${name}`,
    collect: into => collectCluster(into, cluster),
  }
}
