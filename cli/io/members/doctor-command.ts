/**
 * Collects the data for `zk doctor`, by querying the members and reading znodes. The checks that
 * evaluate this data are in `cli/doctor/`.
 */
import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { parseAddresses } from '../../../client/addresses.ts'
import type { ZkClient } from '../../../client/client.ts'
import { ZkError } from '../../../client/errors.ts'
import { openSocket, type TlsOptions } from '../../../client/io/sockets.ts'
import { toRelativePath } from '../../../client/subtree/export-file.ts'
import {
  type Diagnosis,
  isProblem,
  mergeDiagnoses,
} from '../../../lib/verdicts/findings/finding.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import { isWithin } from '../../../lib/wire/paths.ts'
import type { AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import { parseProperties } from '../../../node/config/properties.ts'
import { readText } from '../../../node/io/disk/text-file.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import {
  type CertificateValidity,
  checkBalance,
  checkCertificate,
  checkMembers,
  checkVoterCount,
  type ExaminedMember,
  summarizeServerSettings,
} from '../../doctor/members.ts'
import { formatDoctorReport } from '../../doctor/report.ts'
import { checkRoot } from '../../doctor/root.ts'
import { checkSessionPasswords } from '../../doctor/session-passwords.ts'
import { reportedSizes, type SizedValueOrList } from '../../doctor/sizes.ts'
import {
  checkQuotas,
  checkReportedSizes,
  checkTree,
  type ServerSettings,
  type SizeSources,
  skipCheckIfDenied,
} from '../../doctor/znodes.ts'
import type { EnsembleStatus, MemberStatus } from '../../status/status.ts'
import { diagnoseStatus } from '../../status/status-findings.ts'
import { measureMaxBuffer } from '../size-probe.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth, askWithLogin } from './admin-login.ts'
import { ensembleStatus, PATIENT_MS } from './members.ts'
import { tlsOptionsOf } from './probes.ts'
import { examinedStatus } from './status-command.ts'

export async function runDoctor(
  { words: [zooCfg], flags }: CommandArgs,
  world: ToolContext,
  adminPorts: readonly number[] | undefined,
): Promise<CommandResult> {
  const listed = await ensembleStatus(
    { ...world.settings, adminMs: PATIENT_MS },
    zooCfg,
    adminPorts,
  )
  const status = await examinedStatus(listed, world.settings, adminPorts, 'patient')
  const found = { listed, status, zooCfg }
  const deeper = await examineEnsemble(world, found, flags.has('quick') ? 'of --quick' : undefined)
  const report = mergeDiagnoses([diagnoseStatus(status), deeper])
  const exitCode = report.findings.some(isProblem) ? 1 : 0
  return { text: formatDoctorReport(report), json: report, exitCode }
}

interface FoundEnsemble {
  /** The status of the members that have a `server.N` line. */
  readonly listed: EnsembleStatus
  /** The same with the other observers. */
  readonly status: EnsembleStatus
  readonly zooCfg: string | undefined
}

/**
 * Runs the checks that go beyond the status. With `whyQuick`, it doesn't read all znodes. That text
 * completes "because …".
 */
export async function examineEnsemble(
  world: ToolContext,
  { listed, status, zooCfg }: FoundEnsemble,
  whyQuick: string | undefined,
): Promise<Diagnosis> {
  const { settings } = world
  const tls = tlsOptionsOf(settings.options)
  const configText = zooCfg === undefined ? undefined : readText(zooCfg)
  const members = await Promise.all(
    status.members.flatMap(member => {
      if (member.unlisted === undefined)
        return [examineListed(member, tls, { configText, auth: adminAuth(settings) })]
      // Any machine can connect as an observer, so one without a server line gets no credentials.
      return member.admin === undefined ? [] : [examine(member, {})]
    }),
  )
  const servers = summarizeServerSettings(members, settings.options.requestMaxBytes)
  // Use the addresses from zoo.cfg, unless the user has also named servers with -server.
  const isFromFile = zooCfg !== undefined && settings.isNamed !== true
  // The server that the user has named may be the one that is down.
  const isAnyDown = listed.members.some(each => !each.isServing) && !settings.server.includes('/')
  const addresses =
    isFromFile || isAnyDown
      ? listed.members.flatMap(({ server, isServing }) => (isServing ? [server] : [])).join()
      : undefined
  const reported = members.flatMap(({ outlook }) => reportedSizes(outlook))
  const obstacle = sessionObstacle(status)
  return mergeDiagnoses([
    checkVoterCount(status),
    checkMembers(members, Date.now()),
    checkSessionPasswords(members),
    checkBalance(status),
    checkOwnCertificate(tls),
    ...(status.members.some(({ isServing }) => isServing)
      ? await checkZnodes(world, addresses, servers, reported, { whyQuick, obstacle })
      : [{ findings: [], unchecked: ['znodes, because no member serves.'] }]),
  ])
}

/** Names a finding that explains why no session can be opened, if there is one. */
function sessionObstacle({ hasQuorum, stops, members }: EnsembleStatus): string | undefined {
  if (!hasQuorum || stops?.canCommit === false) return 'writes fail'
  const isLimited = members.some(({ troubles }) => troubles?.connectionTrouble !== undefined)
  return isLimited ? 'connections are refused' : undefined
}

async function checkZnodes(
  world: ToolContext,
  addresses: string | undefined,
  servers: ServerSettings,
  reported: readonly SizedValueOrList[],
  { whyQuick, obstacle }: Readonly<Record<'whyQuick' | 'obstacle', string | undefined>>,
): Promise<readonly Diagnosis[]> {
  const reports: Diagnosis[] = []
  const sizes = 'ACLs, child lists, values and counters'
  try {
    const job = await world.job(addresses, true)
    reports.push(await skipCheckIfDenied('the ACL of /', checkRoot(job.zk)))
    reports.push(await skipCheckIfDenied('quotas', checkQuotas(job.zk, servers)))
    const sources = sizeSources(world, job.zk, addresses, reported)
    if (whyQuick !== undefined) {
      const { findings } = checkReportedSizes(servers, sources.reported)
      const what = findings.length === 0 ? sizes : `the other ${sizes}`
      reports.push({ findings, unchecked: [`${what}, because ${whyQuick}.`] })
    } else
      reports.push(await skipCheckIfDenied(sizes, checkTree(job, servers, Date.now(), sources)))
  } catch (error) {
    if (!(error instanceof ZkError)) throw error
    const why =
      error.code === 'sessionClosedRequireSaslAuth'
        ? 'the servers require a login. Set ZK_AUTH, or the settings for SASL or TLS'
        : obstacle && `no session can be opened while ${obstacle}`
    if (why) return [...reports, { findings: [], unchecked: [`znodes, because ${why}.`] }]
    const text = `The znodes cannot be read: ${error.message}.`
    const remedy = 'Check -server, the credentials and the settings for TLS.'
    reports.push({
      findings: [{ level: 'problem', check: 'session', text, remedy }],
      unchecked: [],
    })
  }
  return reports
}

function sizeSources(
  { settings: { server, options }, signal, terminal }: ToolContext,
  zk: ZkClient,
  addresses: string | undefined,
  reported: readonly SizedValueOrList[],
): SizeSources {
  const top = zk.chroot || '/'
  const ensemble = {
    zk,
    addresses: addresses ?? server,
    options: { ...options, signal },
    note: (line: string) => terminal.printError(line),
  }
  return {
    reported: reported
      .filter(({ path }) => isWithin(path, top))
      .map(sized => ({ ...sized, path: toRelativePath(sized.path, top) })),
    measure: (storedBytes, enoughBytes) => measureMaxBuffer(ensemble, storedBytes, enoughBytes),
  }
}

interface Access {
  /** The zoo.cfg that the user has named. */
  readonly configText?: string | undefined
  readonly auth?: string
}

async function examineListed(
  status: MemberStatus,
  tls: TlsOptions | undefined,
  access: Access,
): Promise<ExaminedMember> {
  const place = parseAddresses(status.server).servers[0]!
  const [examined, certificate] = await Promise.all([
    examine(status, access),
    status.state === 'unknown' ? undefined : tls && shownCertificate(place, tls),
  ])
  return { ...examined, certificate }
}

/** Examines a member, using only its AdminServer. */
async function examine(
  status: MemberStatus,
  { configText, auth }: Access,
): Promise<ExaminedMember> {
  const { admin } = status
  let needsLogin = false
  let isLoginWithheld = false
  const ask = async (command: string): Promise<AdminAnswer | undefined> => {
    if (admin === undefined) return undefined
    const answer = await askWithLogin(admin, command, PATIENT_MS, auth).catch(() => undefined)
    needsLogin ||= answer?.['needs_login'] === true
    isLoginWithheld ||= answer?.['login_withheld'] === true
    return answer?.['error'] === null ? answer : undefined
  }
  const commands = ['monitor', 'system_properties', 'outlook', 'initial_configuration']
  const [monitor, properties, outlook, initial] = await Promise.all(commands.map(ask))
  const text = initial?.['initial_configuration'] ?? configText
  const isPurging = outlook === undefined ? isPurgingIn(text) : outlook['purging'] === true
  return {
    status,
    admin: admin?.address ?? status.missedAdmin?.admin ?? status.server,
    monitor,
    properties,
    outlook,
    isPurging,
    needsLogin,
    isLoginWithheld,
    certificate: undefined,
  }
}

/**
 * Whether a zoo.cfg enables purging. Returns undefined if the value isn't the text of a zoo.cfg.
 */
function isPurgingIn(text: unknown): boolean | undefined {
  if (typeof text !== 'string') return undefined
  return Number(parseProperties(text).entries.get('autopurge.purgeInterval')) > 0
}

/**
 * Reads the validity period of a server's certificate. No data is sent over the connection, so the
 * certificate needn't be trusted. That way, an expired certificate can be read too.
 */
function shownCertificate(
  place: HostPort,
  tls: TlsOptions,
): Promise<CertificateValidity | undefined> {
  const server = { ...place, address: place.host, name: printHostPort(place) }
  return new Promise(resolve => {
    const options = { ...tls, objectionTo: undefined, rejectUnauthorized: false }
    const socket = openSocket(server, options, {
      opened: opened => {
        const certificate = (opened as TLSSocket).getPeerX509Certificate()
        resolve(certificate && validityOf(certificate))
        opened.end()
      },
      received: () => {},
      closed: () => {
        clearTimeout(limit)
        resolve(undefined)
      },
    })
    const limit = setTimeout(() => socket.destroy(), PATIENT_MS)
  })
}

function checkOwnCertificate(tls: TlsOptions | undefined): Diagnosis {
  const own = typeof tls?.cert === 'string' ? validityOf(new X509Certificate(tls.cert)) : undefined
  const finding = own && checkCertificate('The certificate of this client', own, Date.now())
  return { findings: finding === undefined ? [] : [finding], unchecked: [] }
}

function validityOf({ validFrom, validTo }: X509Certificate): CertificateValidity {
  return { fromMs: Date.parse(validFrom), untilMs: Date.parse(validTo) }
}
