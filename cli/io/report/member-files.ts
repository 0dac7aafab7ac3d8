/** Collects what a member's AdminServer tells about it. */

import { setTimeout as pause } from 'node:timers/promises'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { largestItems } from '../../../lib/base/largest.ts'
import { type AdminAnswer, asList, asText } from '../../../lib/wire/status/admin-answers.ts'
import { SET_ADMIN_AUTH } from '../../login-advice.ts'
import type { ReportSubject } from '../../report/evidence.ts'
import { askWithLogin } from '../members/admin-login.ts'
import type { EvidenceCollector } from './evidence-collector.ts'

/** Runs a command of one member's AdminServer. Rejects if no answer comes. */
export type AdminCommandRunner = (command: string) => Promise<AdminAnswer>

export const ANSWER_TIMEOUT_MS = 5000
const TOP_MS = 1000
const ADDRESSES_MAX = 50

/** Only these commands are copied. Others, such as Apache's `system_properties`, show passwords. */
const COPIED = ['zabstate', 'delays', 'expiries', 'disks', 'watch_summary', 'observers']

export function adminCommandRunner(
  admin: AdminServer,
  auth: string | undefined,
): AdminCommandRunner {
  return command =>
    askWithLogin(admin, command, ANSWER_TIMEOUT_MS, auth).catch((error: NodeJS.ErrnoException) => {
      if (error.name === 'Error' && error.code === undefined) throw error
      const reason = error.name === 'AbortError' ? 'timed out' : (error.code ?? error.message)
      const advice = error.name === 'AbortError' ? '; try zk report on that machine' : ''
      throw new Error(`no AdminServer answers at ${admin.address} (${reason})${advice}`)
    })
}

/**
 * Collects a member's files, and returns its answer to `diagnostics` if it knows that command.
 * Rejects if the AdminServer doesn't answer.
 */
export async function collectMember(
  collection: EvidenceCollector,
  subject: ReportSubject,
  ask: AdminCommandRunner,
): Promise<AdminAnswer | undefined> {
  const { folder, name } = subject
  const diagnostics = await ask('diagnostics')
  const isOurs = diagnostics['error'] === null
  const needsLogin = diagnostics['needs_login'] === true
  if (isOurs) {
    const { metrics, settings, ...state } = diagnostics
    subject.process = state['process'] as AdminAnswer
    for (const [file, value] of Object.entries({ state, settings, metrics })) {
      if (value !== undefined) collection.addJson(`${folder}/${file}.json`, value)
    }
    if (needsLogin) {
      const advice =
        diagnostics['login_withheld'] === true
          ? 'they need a login, which could not be sent safely'
          : `they need a login, so ${SET_ADMIN_AUTH}, or run zk report in that member's pod or as its user`
      collection.gaps.push(`${name}'s log, settings, clients and paths: ${advice}`)
    }
  } else {
    collection.addJson(`${folder}/settings.json`, await ask('configuration'))
    const reason = 'it is Apache ZooKeeper or an earlier release. Add its log with --log'
    collection.gaps.push(`${name}'s log and most of its settings: ${reason}`)
  }
  const take = (command: string, use: (answer: AdminAnswer) => void): Promise<void> =>
    collection.step(`${name}'s answer to ${command}`, async () => {
      // The first `top` only starts the measurement.
      if (command === 'top') await ask(command).then(() => pause(TOP_MS))
      const { command: _name, error, token: _token, ...answer } = await ask(command)
      // Some commands need a quorum, and other servers lack some. The summary says both already.
      if (error === null) use(answer)
    })
  const copy = (command: string, file = command): Promise<void> =>
    take(command, answer => {
      collection.addJson(`${folder}/${file}.json`, answer)
      if (command === 'top')
        subject.busiest = asList(answer['clients'], each => each as AdminAnswer)[0]
      subject.expiries.push(...asList(answer['expiries'], each => each as AdminAnswer))
    })
  await Promise.all([
    ...[...COPIED, 'top'].map(command => copy(command)),
    !needsLogin &&
      take('stats', answer => collection.addJson(`${folder}/clients.json`, clientsOf(answer))),
    isOurs
      ? !needsLogin &&
        take('recent_log', ({ lines }) => {
          collection.addLog(subject, 'log.jsonl', asList(lines, asText).join('\n'))
        })
      : copy('monitor', 'metrics'),
  ])
  return isOurs ? diagnostics : undefined
}

/** Counts the connections of the addresses that have the most. */
function clientsOf(stats: AdminAnswer): object {
  const counts = new Map<string, number>()
  const all = ['connections', 'secure_connections'].flatMap(list =>
    asList(stats[list], each => asText((each as AdminAnswer)['remote_socket_address'])),
  )
  for (const address of all.map(each => each.replace(/:\d+$/, ''))) {
    counts.set(address, (counts.get(address) ?? 0) + 1)
  }
  const most = largestItems([...counts], ADDRESSES_MAX, ([, count]) => count)
  return { connections: all.length, by_address: Object.fromEntries(most) }
}

export async function collectProfiles(
  collection: EvidenceCollector,
  { folder }: ReportSubject,
  admin: AdminServer,
  seconds: number,
  auth: string,
): Promise<void> {
  const limitMs = seconds * 1000 + 2 * ANSWER_TIMEOUT_MS
  const request = { auth, method: 'POST' } as const
  const { status, text } = await admin.send(`profile?seconds=${seconds}`, limitMs, request)
  const { cpu_profile: cpu, heap_profile: heap, error } = JSON.parse(text) as AdminAnswer
  if (cpu === undefined) {
    const advice = status === 401 || status === 403 ? '. Set ZK_AUTH, as for zk hand-over' : ''
    throw new Error(`${String(error)}${advice}`)
  }
  // Profiles have only the names and places of functions.
  collection.files.set(`${folder}/cpu.cpuprofile`, JSON.stringify(cpu))
  collection.files.set(`${folder}/heap.heapprofile`, JSON.stringify(heap))
}
