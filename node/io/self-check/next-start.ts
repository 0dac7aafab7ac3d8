/** Finds out whether the member would start again from the files that are on its disk now. */
import { watch } from 'node:fs'
import { stat } from 'node:fs/promises'
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import { fileErrorKind } from '../../../lib/base/file-errors.ts'
import { nameSystemError } from '../../../lib/base/io/system-errors.ts'
import { votersOf } from '../../../lib/wire/config-string.ts'
import { isQuorum, quorumRule } from '../../../lib/wire/quorum-rule.ts'
import type { Failure } from '../../../lib/wire/status/failure-kinds.ts'
import { FURTHER_PROBLEMS_MAX } from '../../../lib/wire/status/self-check.ts'
import type { StartFailure, StartGap } from '../../../lib/wire/status/self-check-codes.ts'
import type { Config } from '../../config/config.ts'
import { ConfigError } from '../../config/problems.ts'
import { JAAS_KEY } from '../../config/sasl-users.ts'
import type { Server } from '../../server.ts'
import { type DataDirs, dataDirs, listLogs, listSnapshots } from '../../storage/file-names.ts'
import { FileVerifier } from '../../storage/recovery/verify.ts'
import { dataProblems, logPlaceProblem } from '../check/data-access.ts'
import type { MemberKeys } from '../check/keys.ts'
import type { StartProblem } from '../check/start-problem.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { FileDisk } from '../disk/file-disk.ts'
import { zlibCompression } from '../disk/gzip.ts'
import { environmentAsMap, type MemberSettings } from '../process/member-config.ts'
import { findUnmounted } from '../process/mounts.ts'
import { userName } from '../process/system-info.ts'
import { DataDamage, type DataFile } from './data-damage.ts'
import { takesListFromEnsemble } from './lists.ts'
import { NextConfig } from './next-config.ts'
import { NextKeys, SILENT_LOG } from './next-keys.ts'
import { NextPorts } from './next-ports.ts'
import { VariableFiles } from './variable-files.ts'

export interface NextStartFindings {
  /** Why the member wouldn't start and join again. */
  readonly problem?: Failure<StartFailure>
  /** The other errors in its configuration. */
  readonly further?: readonly string[] | undefined
  /** Why that is unknown. */
  readonly gap?: Failure<StartGap>
  /** What the member would start with. It is absent if that is invalid or unknown. */
  readonly next?: MemberKeys & { readonly config: Config }
}

interface Findings extends NextStartFindings {
  /** True if other values of the member's variables could cure the problem. */
  readonly needsVariables?: boolean
}

/** A start reads the newest snapshot and the logs after it, so older files are rarely needed. */
const WATCHED_FILES = 20
/** An error may quote a whole line of a file that isn't a zoo.cfg at all. */
const QUOTED_MAX = 1000

export class NextStart {
  readonly #running: Config
  readonly #server: Server
  readonly #config: NextConfig
  readonly #keys: NextKeys
  readonly #ports: NextPorts
  readonly #variables: VariableFiles
  readonly #damage: DataDamage
  readonly #acceptedClients: MemberKeys['security']['acceptedClients']
  readonly #isPod: boolean

  constructor(settings: MemberSettings, server: Server, keys: MemberKeys) {
    const { config } = settings
    this.#running = config
    this.#isPod = settings.pod !== undefined
    this.#server = server
    this.#acceptedClients = keys.security.acceptedClients
    this.#config = new NextConfig(settings)
    this.#keys = new NextKeys(config, keys)
    this.#ports = new NextPorts(config)
    this.#variables = new VariableFiles(config, environmentAsMap(process.env))
    this.#damage = damageIn(dataDirs(config.dataDir, config.dataLogDir), server)
  }

  /** Never rejects. */
  async check(isRequested: boolean): Promise<NextStartFindings> {
    try {
      return await this.#checkWithVariables(isRequested)
    } catch (error) {
      // A new process has all its descriptors again, so a restart is the cure.
      if (fileErrorKind(nameSystemError(error)) === 'noDescriptors') {
        return {
          gap: { kind: 'descriptors', text: 'it has no file descriptor left to read its files' },
        }
      }
      return { gap: { kind: 'other', text: `the check has failed: ${errorMessageOf(error)}` } }
    }
  }

  async #checkWithVariables(isRequested: boolean): Promise<NextStartFindings> {
    const script = await this.#variables.findChange()
    if (script?.isDenied === true) {
      const text = `the user ${userName()} may not read ${script.path}. Check the file's owner and permissions`
      return { problem: { kind: 'config', text } }
    }
    const { needsVariables = false, ...findings } = await this.#check(
      isRequested,
      script !== undefined,
    )
    if (script === undefined) return findings
    const { problem, further } = findings
    if (problem !== undefined && !needsVariables) return { problem, further }
    const suspicion = problem === undefined ? '' : `. With the old variables, ${problem.text}`
    const text = `${script.path} has changed; run \`zkcluster --check\` on that machine${suspicion}`
    return { gap: { kind: 'variables', text } }
  }

  async #check(isRequested: boolean, hasNewVariables: boolean): Promise<Findings> {
    const config = await this.#config.read()
    if (config instanceof Error) return findingsOfError(config, this.#server, hasNewVariables)
    const { configPath } = config.auth.kerberos
    if (configPath !== undefined && configPath !== this.#running.auth.kerberos.configPath) {
      return { gap: { kind: 'krb5Conf', text: 'a running process cannot test another krb5.conf' } }
    }
    const keys = await this.#keys.load(config, isRequested)
    if ('kind' in keys) {
      if (fileErrorKind(keys.cause) === 'noDescriptors') throw keys.cause
      return { problem: { kind: keys.kind, text: keys.text }, needsVariables: true }
    }
    const next = { ...keys, config }
    const problem =
      this.#identityProblem(config) ??
      (await this.#dataProblem(config)) ??
      (await this.#damageProblem(isRequested)) ??
      // A pod has a network of its own, and its name only resolves once it runs.
      (this.#isPod ? undefined : await this.#ports.findProblem(config))
    if (problem !== undefined) return { problem: asClause(problem), next }
    const ofClients = this.#clientCertificateProblem(keys)
    if (ofClients !== undefined) {
      return { problem: { kind: 'tlsClients', text: ofClients }, next, needsVariables: true }
    }
    if (hasClientPort(this.#running) && !hasClientPort(config)) {
      const text =
        'no client could connect, because its configuration has no client port any more. ' +
        'Set clientPort in its zoo.cfg, or add a client port to its server.N line'
      return { problem: { kind: 'noClientPort', text }, next, needsVariables: true }
    }
    const gap = await this.#gap(config, keys)
    return gap === undefined ? { next } : { gap, next }
  }

  async #gap(config: Config, { security }: MemberKeys): Promise<Failure<StartGap> | undefined> {
    if (this.#needsNewVoters(config)) {
      return {
        kind: 'newVoters',
        text: 'its zoo.cfg lists new voters, and needs them for a quorum',
      }
    }
    if (this.#acceptedClients?.areAllRefusedBy(security.acceptedClients) === true) {
      const text = 'its trust store no longer accepts the certificates of its TLS clients'
      return { kind: 'clientTrust', text }
    }
    const [, program = ''] = process.argv
    if ((await describeFile(program)) !== undefined) return undefined
    return { kind: 'programGone', text: `its program ${program} is gone` }
  }

  get #hasOtherVoters(): boolean {
    const inForce = this.#server.ensemble?.describe().committedConfig
    const me = this.#running.quorum?.serverId
    return inForce !== undefined && votersOf(inForce).some(({ id }) => id !== me)
  }

  /** Without reconfig, a member counts the voters of its own zoo.cfg. */
  #needsNewVoters(config: Config): boolean {
    const { quorum } = config
    const inForce = this.#server.ensemble?.describe().committedConfig
    if (takesListFromEnsemble(config, this.#isPod) || quorum === undefined) return false
    const present =
      inForce === undefined ? [quorum.serverId] : votersOf(inForce).map(({ id }) => id)
    return !isQuorum(quorumRule(quorum.membership), id => present.includes(id))
  }

  #identityProblem({ quorum }: Config): StartProblem | undefined {
    if (!this.#hasOtherVoters || quorum?.serverId === this.#running.quorum?.serverId)
      return undefined
    const text =
      quorum === undefined
        ? 'its zoo.cfg no longer lists the other members, so it would run standalone'
        : `its myid file now says ${quorum.serverId}`
    return { kind: 'identity', text }
  }

  async #dataProblem(config: Config): Promise<StartProblem | undefined> {
    const { configPath, dataDir, dataLogDir } = config
    const { snapshots, logs } = dataDirs(dataDir, dataLogDir)
    const unmounted = await findUnmounted(() => [configPath ?? snapshots, snapshots, logs])
    if (unmounted !== undefined) return { kind: 'dataAccess', text: unmounted }
    const running = this.#running
    const hasMoved = dataDir !== running.dataDir || dataLogDir !== running.dataLogDir
    const { ensemble, pipeline, view } = this.#server
    const lastZxid = hasMoved || ensemble === undefined ? undefined : pipeline.database.lastZxid
    const problem = (await dataProblems(config, SILENT_LOG, lastZxid)).find(
      // Lost files have a reason and a remedy of their own.
      ({ kind, isWarning }) =>
        isWarning !== true && (kind !== 'dataMoved' || view.lostFiles === undefined),
    )
    if (!hasMoved || problem?.kind === 'dataAccess' || !(await this.#needsFilesMoved(config))) {
      return problem
    }
    const text =
      `its zoo.cfg now names other folders than those that hold its data (${running.dataDir}` +
      `${running.dataLogDir === running.dataDir ? '' : ` and ${running.dataLogDir}`}). ` +
      'Change them back for now, and move the files and edit zoo.cfg while it is stopped'
    return { kind: 'dataMoved', text }
  }

  async #needsFilesMoved(config: Config): Promise<boolean> {
    if ((await logPlaceProblem(config, SILENT_LOG)) !== undefined) return true
    // A member of a larger ensemble fetches the data from its leader.
    if (this.#hasOtherVoters) return false
    // Even a fresh copy lacks the writes that the member acknowledges from now until its stop.
    const { dataDir, dataLogDir } = this.#running
    return !(
      (await isSameFolder(config.dataDir, dataDir)) &&
      (await isSameFolder(config.dataLogDir, dataLogDir))
    )
  }

  /** A member with other voters sets damaged files aside at its start, and fetches the data. */
  async #damageProblem(isRequested: boolean): Promise<StartProblem | undefined> {
    const { view } = this.#server
    if (this.#hasOtherVoters || !view.isServing() || view.lostFiles !== undefined) return undefined
    const damage = await this.#damage.find(isRequested)
    if (damage === undefined) return undefined
    const text = `its data is damaged (${damage}), so write a new snapshot with the AdminServer's command snapshot`
    return { kind: 'dataDamaged', text }
  }

  /** Clients keep their old connections after a certificate has expired, but can't reconnect. */
  #clientCertificateProblem({ security }: MemberKeys): string | undefined {
    const invalidity = certificateInvalidity(security, 'clients')
    const hasPort = security.clients !== undefined
    if (hasPort && invalidity === undefined) return undefined
    const [client] = this.#server.view.connections(true)
    const reason = hasPort
      ? `its certificate ${invalidity}`
      : 'its zoo.cfg has no TLS port any more'
    return client && `its TLS clients could not connect again, because ${reason}`
  }
}

function hasClientPort({ client }: Config): boolean {
  return client.plain !== undefined || client.secure !== undefined
}

/** Completes the phrase "its certificate …", if the certificate isn't valid now. */
export function certificateInvalidity(
  security: MemberKeys['security'],
  use: 'members' | 'clients',
): string | undefined {
  const { fromMs = 0, untilMs = Number.POSITIVE_INFINITY } = security.certificate(use) ?? {}
  if (Date.now() > untilMs) return `expired at ${new Date(untilMs).toISOString()}`
  return Date.now() < fromMs ? `is not valid before ${new Date(fromMs).toISOString()}` : undefined
}

function findingsOfError(error: Error, { view }: Server, hasNewVariables: boolean): Findings {
  if (fileErrorKind(error) === 'noDescriptors') throw error
  const all =
    error instanceof ConfigError ? error.details : [{ text: error.message, cause: undefined }]
  // No variable can cure an error in a line of zoo.cfg.
  const inLines = all.filter(({ cause }) => cause === 'line')
  // SASL is turned on in zoo.cfg and with a variable together, and only a start shows the variable.
  const certain =
    hasNewVariables && inLines.length > 0
      ? inLines
      : all.filter(({ cause }) => cause !== 'noJaasFile')
  const [text, ...further] = certain.slice(0, FURTHER_PROBLEMS_MAX).map(each => {
    // Anyone may read a self-check, but not always the values of settings.
    const key = view.hasRight('readAll', {}) ? undefined : /^([\w.-]+)=/.exec(each.text)?.[1]
    const shown =
      key === undefined ? each.text : `the value of ${key}, which \`zkcluster --check\` explains`
    return `its configuration has an error (${shown.slice(0, QUOTED_MAX)})`
  })
  if (text === undefined) {
    const why = `its new settings need -D${JAAS_KEY}, which this process doesn't have`
    return { gap: { kind: 'jaasFlag', text: why } }
  }
  if (certain.length > FURTHER_PROBLEMS_MAX) {
    further.push('its configuration has more errors, which `zkcluster --check` lists')
  }
  return {
    problem: { kind: 'config', text },
    further: further.length === 0 ? undefined : further,
    needsVariables: inLines.length === 0,
  }
}

/** `zkcluster --check` prints the shared problems as sentences of their own. */
function asClause({ kind, text }: StartProblem): Failure<StartFailure> {
  return {
    kind,
    text: text.replace(/^[A-Z](?=[a-z]+ )/, first => first.toLowerCase()).replace(/\.$/, ''),
  }
}

function damageIn(dirs: DataDirs, { pipeline }: Server): DataDamage {
  const disk = new FileDisk()
  const verifier = new FileVerifier({
    disk,
    dirs,
    compression: zlibCompression,
    stateOf: async path => String((await describeFile(path))?.changedAt),
  })
  return new DataDamage({
    clock: systemClock,
    timers: systemTimers,
    listFiles: async () => {
      const snapshots = await listSnapshots(disk, dirs.snapshots)
      const logs = await listLogs(disk, dirs.logs)
      return [...snapshots.slice(0, WATCHED_FILES), ...logs.slice(-WATCHED_FILES)].map(
        ({ path }) => path,
      )
    },
    describe: describeFile,
    watch: watchFile,
    zxids: () => ({ applied: pipeline.database.lastZxid, proposed: pipeline.lastProposed }),
    findDamage: upTo => verifier.findDamage(upTo),
  })
}

/** A link or a bind mount gives a folder a second name. */
async function isSameFolder(a: string, b: string): Promise<boolean> {
  const [first, second] = await Promise.all([a, b].map(path => stat(path).catch(() => undefined)))
  return first !== undefined && first.dev === second?.dev && first.ino === second.ino
}

function watchFile(path: string, onChange: () => void): () => void {
  try {
    const watcher = watch(path, { persistent: false }, onChange).on('error', () => {})
    return () => watcher.close()
  } catch {
    // The user's inotify watches may be used up. Looking at the file still finds most changes.
    return () => {}
  }
}

function describeFile(path: string): Promise<DataFile | undefined> {
  return stat(path, { bigint: true }).then(
    ({ ino, ctimeNs }) => ({ path, inode: String(ino), changedAt: String(ctimeNs) }),
    () => undefined,
  )
}
