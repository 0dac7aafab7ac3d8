/** Collects the report of an ensemble whose members this machine can reach. */
import { parseAddresses } from '../../../client/addresses.ts'
import { formatDuration } from '../../../lib/base/amounts.ts'
import { type HostPort, parseMembership, printHostPort } from '../../../lib/wire/config-string.ts'
import { asText } from '../../../lib/wire/status/admin-answers.ts'
import { threadWait } from '../../../node/io/watchdog/thread-state.ts'
import type { ReportSubject } from '../../report/evidence.ts'
import { formatStackFrames, logEntry } from '../../report/summary.ts'
import type { MemberStatus } from '../../status/status.ts'
import { adminGapText, diagnoseStatus } from '../../status/status-findings.ts'
import { quorumText, statusTable, statusText } from '../../status/status-text.ts'
import { adminAuth } from '../members/admin-login.ts'
import { examineEnsemble } from '../members/doctor-command.ts'
import { ensembleStatus, findEnsemble, memberAddressesOf, PATIENT_MS } from '../members/members.ts'
import { askWord, tlsOptionsOf } from '../members/probes.ts'
import { examinedStatus } from '../members/status-command.ts'
import type { ConnectionSettings } from '../settings.ts'
import type { ToolContext } from '../tool.ts'
import type { EvidenceCollector } from './evidence-collector.ts'
import {
  acceptsConnections,
  configFileOf,
  findListeningProcess,
  journalLines,
  readFileTail,
  resolveToOwnAddresses,
  type StuckMember,
  stuckMembers,
} from './local-machine.ts'
import { adminCommandRunner, collectMember, collectProfiles } from './member-files.ts'

/** Where our packages and images keep zoo.cfg. */
const USUAL_CONFIGS = ['/etc/zkcluster/zoo.cfg', '/conf/zoo.cfg']

export interface ServerRequest {
  readonly zooCfg: string | undefined
  readonly adminPorts: readonly number[] | undefined
  /** 0 if no profiles are wanted. */
  readonly profileSeconds: number
}

export async function collectServers(
  collection: EvidenceCollector,
  world: ToolContext,
  request: ServerRequest,
): Promise<void> {
  const { adminPorts, profileSeconds } = request
  const stuck = await stuckMembers()
  const server = await withPeersOfStuck(world.settings.server, stuck)
  const zooCfg = request.zooCfg ?? (await zooCfgOfSilent({ ...world.settings, server }))
  const listed = await ensembleStatus(
    { ...world.settings, server, adminMs: PATIENT_MS },
    zooCfg,
    adminPorts,
  )
  const status = await examinedStatus(listed, world.settings, adminPorts, 'quick')
  const verdict = quorumText(status, diagnoseStatus(status).outage)
  collection.status = status
  collection.overview = [...statusTable(status), '', verdict].join('\n')
  collection.addText('status.txt', statusText(status))
  collection.addJson('status.json', status)
  const members = status.members.map(async member => {
    const { id, unlisted } = member
    const place = parseAddresses(member.server).servers[0]!
    const subject =
      id === undefined
        ? collection.subject(`Server ${member.server}`, `members/${fileName(member.server)}`)
        : collection.subject(`Member ${id}`, `members/${id}`)
    const { name } = subject
    const fromAdmin = collection.step(`${name}'s answers over HTTP`, async () => {
      const { admin } = member
      if (admin === undefined) throw new Error(whyUnasked(member))
      // Any machine can connect as an observer, so one without a server line gets no credentials.
      const auth = unlisted === undefined ? adminAuth(world.settings) : undefined
      const ask = adminCommandRunner(admin, auth)
      const isOurs = (await collectMember(collection, subject, ask)) !== undefined
      if (profileSeconds === 0) return
      await collection.step(`${name}'s profiles`, async () => {
        if (!isOurs) throw new Error('its version cannot record them')
        if (auth === undefined) throw new Error('it has no server line; name it with -server')
        await collectProfiles(collection, subject, admin, profileSeconds, auth)
      })
    })
    if (unlisted === undefined && member.state !== 'unknown') {
      await collection.step(`${name}'s process`, () =>
        inspectProcess(collection, subject, member, place),
      )
    }
    await fromAdmin
  })
  const doctor = collection.step('The findings of zk doctor', async () => {
    const found = { listed, status, zooCfg }
    collection.checks.push(await examineEnsemble(world, found, 'reading all znodes adds load'))
  })
  const journal = collection.step('The journal', async () => {
    const hosts = status.members.map(each => parseAddresses(each.server).servers[0]!.host)
    const isHere = (await Promise.all(hosts.map(resolveToOwnAddresses))).flat().length > 0
    const text = isHere ? await journalLines() : ''
    if (text === '') return
    collection.addLog(collection.subject('The unit zkcluster', 'logs'), 'journal.log', text)
  })
  await Promise.all([...members, doctor, journal])
}

function whyUnasked(member: MemberStatus): string {
  const { missedAdmin: missed } = member
  if (missed?.cause === 'silent' && missed.httpsFailure === undefined)
    return `no AdminServer answers at ${missed.admin}; try zk report on that machine`
  return adminGapText([member]).replace(/\.$/, '') || 'its AdminServer was not found'
}

export function fileName(text: string): string {
  return text.replace(/[^\w.-]/g, '_').slice(-60)
}

/** If the user has named only a stuck member, its watchdog can still list the other members. */
async function withPeersOfStuck(server: string, stuck: readonly StuckMember[]): Promise<string> {
  const [only, ...others] = parseAddresses(server).servers
  if (only === undefined || others.length > 0 || stuck.length === 0) return server
  const own = (await resolveToOwnAddresses(only.host)).length > 0 ? stuckAt(only, stuck) : undefined
  const text = asText(own?.identity['membership'])
  if (text === undefined) return server
  const members = memberAddressesOf(parseMembership(text, true), only.port)
  return members.map(({ place }) => printHostPort(place)).join()
}

/**
 * If the only server is on this machine and is paused or down, finds its zoo.cfg, which lists the
 * other members.
 */
async function zooCfgOfSilent(settings: ConnectionSettings): Promise<string | undefined> {
  const [only, ...others] = parseAddresses(settings.server).servers
  if (only === undefined || others.length > 0) return undefined
  const addresses = await resolveToOwnAddresses(only.host)
  if (addresses.length === 0) return undefined
  const pid = findListeningProcess(addresses, only.port)
  const isPaused = pid !== undefined && /^t$/i.test(threadWait(pid).state)
  if (!isPaused && (await askWord(only, 'srvr', tlsOptionsOf(settings.options))).text !== '')
    return undefined
  const own = pid === undefined ? undefined : configFileOf(pid)
  for (const path of own === undefined ? USUAL_CONFIGS : [own]) {
    const { members = [] } = await findEnsemble(settings, path).catch(() => ({
      members: undefined,
    }))
    if (members.some(({ place }) => place.port === only.port)) return path
  }
  return undefined
}

function stuckAt(
  { port }: HostPort,
  stuck: readonly StuckMember[],
  id?: number,
): StuckMember | undefined {
  return stuck.find(
    ({ identity }) =>
      [identity['client_port'], identity['secure_client_port']].includes(port) &&
      (id ?? identity['server_id']) === identity['server_id'],
  )
}

/** Adds what can be seen of a member from the outside. */
async function inspectProcess(
  collection: EvidenceCollector,
  subject: ReportSubject,
  { id, failure, failureKind, server }: MemberStatus,
  place: HostPort,
): Promise<void> {
  const { name, folder } = subject
  const addresses = await resolveToOwnAddresses(place.host)
  const pid = addresses.length > 0 ? findListeningProcess(addresses, place.port) : undefined
  // If the member writes its log to a file, that file also shows how its earlier runs ended.
  const output = pid === undefined ? '' : await readFileTail(`/proc/${pid}/fd/1`).catch(() => '')
  const hasOutput = output.split('\n').some(logEntry)
  if (hasOutput) collection.addLog(subject, 'output.log', output)
  if (failure === undefined) return
  const stuck = addresses.length > 0 ? stuckAt(place, await stuckMembers(), id) : undefined
  const state = pid === undefined ? '' : threadWait(pid).state
  const explain = (text: string): void => void collection.explanations.set(server, text)
  if (stuck !== undefined) {
    if (stuck.lines !== undefined) collection.addLog(subject, 'log.jsonl', stuck.lines.join('\n'))
    else collection.gaps.push(`${name}'s log: run zk report as the member's user, or as root`)
    collection.addJson(`${folder}/stuck.json`, {
      ...stuck.identity,
      ...stuck.stall,
      stack: stuck.stack,
    })
    explain(
      `${name} ${stuckText(stuck)}. See ${folder}/stuck.json${stuck.lines ? ' and log.jsonl' : ''}.`,
    )
  } else if (/^t$/i.test(state)) {
    explain(
      `${name} does not answer, because it is paused: its process ${pid} was stopped by SIGSTOP, Ctrl-Z or a debugger.`,
    )
  } else if (failureKind === 'timedOut' && (await acceptsConnections(place))) {
    const seen = pid === undefined ? undefined : threadWait(pid)
    const hint =
      seen === undefined
        ? 'Its log says where: run zk report on its machine, or add the log with --log'
        : `Its process ${pid} is in the state ${seen.state}, at ${seen.file ?? seen.kernelFunction ?? 'its own code'}`
    explain(
      `${name} does not answer, although it accepts connections. It is probably stuck or paused. ${hint}.`,
    )
  }
}

function stuckText({ stall, stack }: StuckMember): string {
  const { activity, forMs, cpuMs, waitedForCpuMs, file, kernelFunction } = stall
  const [lasted, used, waited] = [forMs, cpuMs, waitedForCpuMs].map(ms =>
    formatDuration(Number(ms)),
  )
  const at = asText(file) ?? asText(kernelFunction)
  const where = formatStackFrames(stack) || (at === undefined ? '' : ` (${at})`)
  const what = activity === 'not scheduled' ? 'getting almost no CPU' : String(activity)
  return `has been stuck for ${lasted}, in which it has run for ${used} and waited ${waited} for a CPU. Its main thread is ${what}${where}`
}
