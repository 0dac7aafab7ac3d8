/** Finds out whether the member would start again from the files that are on its disk now. */
import { stat } from 'node:fs/promises'
import { isIP } from 'node:net'
import { dirname, join } from 'node:path'
import { ANY_HOST, votersOf } from '../../../lib/wire/config-string.ts'
import { isQuorum, quorumRule } from '../../../lib/wire/quorum-rule.ts'
import type { Config } from '../../config/config.ts'
import { confDirOf, imitatedImage } from '../../config/image/layout.ts'
import { ConfigError } from '../../config/problems.ts'
import { JAAS_KEY } from '../../config/sasl-users.ts'
import type { FileFindings } from '../../member/self-check/examination.ts'
import type { Server } from '../../server.ts'
import { dataDirs } from '../../storage/file-names.ts'
import { EPOCH_FILES, judgeEpochs, readEpoch } from '../../storage/metadata/epoch-files.ts'
import { FileVerifier } from '../../storage/recovery/verify.ts'
import { dataAccessProblems, logPlaceProblem } from '../check/data-access.ts'
import { isForeign, overlap, portsOf } from '../check/ports.ts'
import { FileDisk } from '../disk/file-disk.ts'
import { zlibCompression } from '../disk/gzip.ts'
import { SHELL_FILE_NAMES } from '../image/shell-files.ts'
import { bindHost } from '../net/bind-host.ts'
import { environmentAsMap, type MemberSettings } from '../process/member-config.ts'
import { listeningSockets } from '../process/socket-table.ts'
import { NextConfig } from './next-config.ts'
import { type MemberKeys, NextKeys, SILENT_LOG } from './next-keys.ts'
import { lookupProblem } from './port-test.ts'

export interface NextStartFindings extends Pick<FileFindings, 'startProblem' | 'startUnchecked'> {
  /** What the member would start with. It is absent if that is invalid or unknown. */
  readonly next?: MemberKeys & { readonly config: Config }
}

/** A start reads the newest snapshot and the logs after it, so older files are rarely needed. */
const NEWEST_FILES = 5
/** Reading all data is too costly for each periodic self-check. */
const VERIFY_EVERY_MS = 3_600_000

export class NextStart {
  readonly #running: Config
  readonly #server: Server
  readonly #config: NextConfig
  readonly #keys: NextKeys
  readonly #acceptedClients: MemberKeys['security']['acceptedClients']
  readonly #disk = new FileDisk()
  readonly #isPod: boolean
  readonly #verifier: FileVerifier
  #verifyAtMs = performance.now() + VERIFY_EVERY_MS

  constructor(settings: MemberSettings, server: Server, keys: MemberKeys) {
    this.#running = settings.config
    this.#isPod = settings.pod !== undefined
    this.#server = server
    this.#acceptedClients = keys.security.acceptedClients
    this.#config = new NextConfig(settings)
    this.#keys = new NextKeys(settings.config, keys)
    this.#verifier = new FileVerifier({
      disk: this.#disk,
      dirs: dataDirs(settings.config.dataDir, settings.config.dataLogDir),
      compression: zlibCompression,
      stateOf: async path => String(await changedAtMs(path)),
    })
  }

  async check(isRequested: boolean): Promise<NextStartFindings> {
    const findings = await this.#check(isRequested)
    // A new process has all its descriptors again, so a restart is the cure.
    const isExhausted = /\bEMFILE\b/.test(findings.startProblem ?? '')
    return isExhausted
      ? { startUnchecked: 'it has no file descriptor left to read its files' }
      : findings
  }

  async #check(isRequested: boolean): Promise<NextStartFindings> {
    const changed = await changedSettingsFile(this.#running)
    if (changed !== undefined) {
      return { startUnchecked: `${changed} has changed; run \`zkcluster --check\` on that machine` }
    }
    const config = await this.#config.read()
    if (config instanceof Error) return findingsOfError(config)
    const { configPath } = config.auth.kerberos
    if (configPath !== undefined && configPath !== this.#running.auth.kerberos.configPath) {
      return { startUnchecked: 'a running process cannot test another krb5.conf' }
    }
    const keys = await this.#keys.load(config, isRequested)
    if (typeof keys === 'string') return { startProblem: keys }
    const next = { ...keys, config }
    const startProblem =
      this.#identityProblem(config) ??
      (await dataAccessProblems(config, NEWEST_FILES))[0] ??
      (await this.#dataProblem(config)) ??
      (await this.#damage(isRequested)) ??
      (await this.#portProblem(config)) ??
      this.#clientCertificateProblem(keys)
    if (startProblem !== undefined) return { startProblem, next }
    if (this.#needsNewVoters(config)) {
      return { startUnchecked: 'its zoo.cfg lists new voters, and needs them for a quorum', next }
    }
    if (this.#acceptedClients?.areAllRefusedBy(keys.security.acceptedClients) === true) {
      const startUnchecked = 'its trust store no longer accepts the certificates of its TLS clients'
      return { startUnchecked, next }
    }
    const [, program = ''] = process.argv
    if ((await changedAtMs(program)) !== undefined) return { next }
    return { startUnchecked: `its program ${program} is gone`, next }
  }

  get #hasOtherVoters(): boolean {
    const inForce = this.#server.ensemble?.describe().committedConfig
    const me = this.#running.quorum?.serverId
    return inForce !== undefined && votersOf(inForce).some(({ id }) => id !== me)
  }

  /** Without reconfig, a member counts the voters of its own zoo.cfg. */
  #needsNewVoters({ quorum, features }: Config): boolean {
    const inForce = this.#server.ensemble?.describe().committedConfig
    if (this.#isPod || features.reconfigEnabled || quorum === undefined) return false
    const present =
      inForce === undefined ? [quorum.serverId] : votersOf(inForce).map(({ id }) => id)
    return !isQuorum(quorumRule(quorum.membership), id => present.includes(id))
  }

  #identityProblem({ quorum }: Config): string | undefined {
    if (!this.#hasOtherVoters || quorum?.serverId === this.#running.quorum?.serverId)
      return undefined
    return quorum === undefined
      ? 'its zoo.cfg no longer lists the other members, so it would run standalone'
      : `its myid file now says ${quorum.serverId}`
  }

  async #dataProblem(config: Config): Promise<string | undefined> {
    const { dataDir, dataLogDir } = config
    if (dataDir === this.#running.dataDir && dataLogDir === this.#running.dataLogDir) {
      return config.quorum && (await this.#epochProblem(dataDirs(dataDir, dataLogDir).snapshots))
    }
    if (!(await this.#needsFilesMoved(config))) return undefined
    return (
      `its zoo.cfg now names other folders than those that hold its data (${this.#running.dataDir}` +
      `${this.#running.dataLogDir === this.#running.dataDir ? '' : ` and ${this.#running.dataLogDir}`}). ` +
      'Change them back for now, and move the files and edit zoo.cfg while it is stopped'
    )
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
  async #damage(isRequested: boolean): Promise<string | undefined> {
    const { pipeline, view } = this.#server
    const isDue = isRequested || performance.now() >= this.#verifyAtMs
    if (!isDue || this.#hasOtherVoters || !view.isServing()) return undefined
    if (view.lostFiles !== undefined) return undefined
    const damage = await this.#verifier.findDamage(pipeline.database.lastZxid)
    this.#verifyAtMs = damage === undefined ? performance.now() + VERIFY_EVERY_MS : 0
    return (
      damage &&
      `its data is damaged (${damage}), so write a new snapshot with the AdminServer's command snapshot`
    )
  }

  async #epochProblem(folder: string): Promise<string | undefined> {
    if (this.#server.ensemble === undefined) return undefined
    // Read these in the opposite order to that in which a new epoch writes them.
    const { lastZxid } = this.#server.pipeline.database
    try {
      const current = await readEpoch(this.#disk, folder, EPOCH_FILES.current)
      const accepted = await readEpoch(this.#disk, folder, EPOCH_FILES.accepted)
      const verdict = judgeEpochs({ current, accepted, interrupted: undefined }, lastZxid)
      return 'problem' in verdict ? `${folder}/${verdict.file}: ${verdict.problem}` : undefined
    } catch (error) {
      return (error as Error).message
    }
  }

  async #portProblem(config: Config): Promise<string | undefined> {
    // A pod has a network of its own, and its name only resolves once it runs.
    if (this.#isPod) return undefined
    const own = portsOf(this.#running)
    for (const { host, port, purpose, isNeeded } of portsOf(config)) {
      if (!isNeeded) continue
      const unresolved = isIP(host) === 0 ? await lookupProblem(host) : undefined
      if (unresolved !== undefined) return unresolved
      const address = (await bindHost(host)) ?? ANY_HOST
      if (address !== ANY_HOST && (await isForeign(address))) {
        return `port ${port} (${purpose}) cannot be opened, because ${address} is not an address of this machine`
      }
      // After a reconfig, the member has already moved to the ports of its new server.N line.
      if (own.some(each => each.port === port) || config.features.reconfigEnabled) continue
      if (listeningSockets()?.some(socket => overlap(socket, { host: address, port })) === true) {
        return `port ${port} (${purpose}) is in use by another program`
      }
    }
    return undefined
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

/** Completes the phrase "its certificate …", if the certificate isn't valid now. */
export function certificateInvalidity(
  security: MemberKeys['security'],
  use: 'members' | 'clients',
): string | undefined {
  const { fromMs = 0, untilMs = Number.POSITIVE_INFINITY } = security.certificate(use) ?? {}
  if (Date.now() > untilMs) return `expired at ${new Date(untilMs).toISOString()}`
  return Date.now() < fromMs ? `is not valid before ${new Date(fromMs).toISOString()}` : undefined
}

function findingsOfError(error: Error): NextStartFindings {
  const problems = error instanceof ConfigError ? error.problems : [error.message]
  // SASL is turned on in zoo.cfg and with a variable together, and only a start shows the variable.
  const certain = problems.filter(problem => !problem.includes(`expected -D${JAAS_KEY}=`))
  if (certain[0] === undefined) {
    return {
      startUnchecked: `its new settings need -D${JAAS_KEY}, which this process doesn't have`,
    }
  }
  const more = certain.length > 1 ? `, and ${certain.length - 1} more` : ''
  return { startProblem: `its configuration has an error (${certain[0]})${more}` }
}

/**
 * Returns a shell script with the member's variables that has changed since the start. Only running
 * the script would show the new values.
 */
async function changedSettingsFile({ configPath }: Config): Promise<string | undefined> {
  const environment = environmentAsMap(process.env)
  const folder = configPath === undefined ? confDirOf(environment) : dirname(configPath)
  const paths = [
    ...(environment.get('ZK_SETTINGS_FILES')?.split(':') ?? []),
    ...(imitatedImage(environment) ? SHELL_FILE_NAMES.map(name => join(folder, name)) : []),
  ]
  for (const path of paths) {
    if (((await changedAtMs(path)) ?? 0) > performance.timeOrigin) return path
  }
  return undefined
}

/** A link or a bind mount gives a folder a second name. */
async function isSameFolder(a: string, b: string): Promise<boolean> {
  const [first, second] = await Promise.all([a, b].map(path => stat(path).catch(() => undefined)))
  return first !== undefined && first.dev === second?.dev && first.ino === second.ino
}

function changedAtMs(path: string): Promise<number | undefined> {
  return stat(path).then(
    ({ ctimeMs }) => ctimeMs,
    () => undefined,
  )
}
