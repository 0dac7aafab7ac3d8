/**
 * `npm run bench:fleet`: measures one operator with many ensembles on a real API server, and fails
 * if a goal is missed. test/bench/README.md describes the method and the options.
 */
import { ok } from 'node:assert/strict'
import { once } from 'node:events'
import { parseArgs } from 'node:util'
import { findAccount } from '../../../lib/kubernetes/io/account.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import { startServer } from '../../interop/harness/server.ts'
import { pause, until } from '../../interop/harness/wait.ts'
import { ApiServer } from '../../interop/operator/api-server.ts'
import { processTimes } from '../proc.ts'
import { Fleet, PATIENCE_MS } from './fleet.ts'
import { peakMiB, prepareAudit, requestsBetween, startOperator } from './operator.ts'

const { values: options } = parseArgs({
  options: {
    ensembles: { type: 'string', default: '100' },
    'rest-seconds': { type: 'string', default: '60' },
    set: { type: 'string', multiple: true, default: [] },
  },
})
const SIZE = Number(options.ensembles)
const REST_SECONDS = Number(options['rest-seconds'])
ok(Number.isInteger(SIZE) && SIZE >= 4 && SIZE <= 250, '--ensembles: expected 4 to 250')
ok(REST_SECONDS > 0, '--rest-seconds: expected a positive number')
/** So many ensembles exist first and have the applications. As many others become unreachable. */
const FIRST = Math.round(SIZE * 0.3)
const APPLICATIONS = SIZE * 10
/** Within this time, both of the operator's loops visit each cluster. */
const ROUND_MS = 32_000

let isMet = true

function say(text: string): void {
  console.log(`${(performance.now() / 1000).toFixed(0).padStart(4)} s  ${text}`)
}

function report(what: string, value: number, goal: number, unit: string): void {
  isMet &&= value <= goal
  say(`${value <= goal ? 'met' : 'MISSED'}: ${what}: ${value.toFixed(1)} ${unit} (goal: ${goal})`)
}

function range(from: number, to: number): readonly number[] {
  return Array.from({ length: to - from }, (_, i) => from + i)
}

function isReady(fleet: Fleet, ensembles: number): boolean {
  return (
    fleet.ready(KINDS.cluster).length === ensembles &&
    [KINDS.user, KINDS.znode].every(kind => fleet.ready(kind).length === APPLICATIONS)
  )
}

/** Keeps editing the first ensembles until `isOver`, and reports the slowest reactions. */
async function measureEdits(fleet: Fleet, when: string, isOver: () => boolean): Promise<void> {
  const specs: number[] = []
  const users: number[] = []
  const edit = async (): Promise<boolean> => {
    const i = specs.length
    specs.push(await fleet.changeSpec(i % FIRST))
    const user = (i + 1) % APPLICATIONS
    users.push(await fleet.revoke(user % FIRST, `app${user}`))
    return isOver()
  }
  await until(`the end of the edits ${when}`, edit, PATIENCE_MS, 2000)
  report(`a changed spec ${when}, worst of ${specs.length}`, Math.max(...specs), 5, 's')
  report(`a revoked user ${when}, worst of ${users.length}`, Math.max(...users), 5, 's')
}

async function measureRest(fleet: Fleet, pid: number): Promise<void> {
  await until('everything is Ready', () => isReady(fleet, SIZE), PATIENCE_MS, 1000)
  await pause(ROUND_MS)
  const [fromMs, before] = [Date.now(), processTimes(pid)]
  await pause(REST_SECONDS * 1000)
  const millicores = (processTimes(pid).cpuUs - before.cpuUs) / REST_SECONDS / 1000
  const requests = requestsBetween(fromMs, fromMs + REST_SECONDS * 1000)
  ok(requests.length > 0, 'the audit log has none of the requests')
  ok(isReady(fleet, SIZE), 'the fleet has not stayed Ready')
  report('requests at rest', requests.length / REST_SECONDS, 5, 'per second')
  const counts = [...Map.groupBy(requests, what => what)].map(
    ([what, all]) => `${all.length} ${what}`,
  )
  say(`these were ${counts.join(', ')}, and the operator used ${millicores.toFixed(0)}m of CPU`)
}

async function measure(fleet: Fleet, pid: number): Promise<void> {
  say(`creating ${FIRST} ensembles, ${APPLICATIONS} ZkUsers and ${APPLICATIONS} ZkNodes`)
  await fleet.addNodes()
  await Promise.all(range(0, FIRST).map(i => fleet.addEnsemble(i)))
  await Promise.all(range(0, APPLICATIONS).map(i => fleet.addApplication(i % FIRST, `app${i}`)))
  await until('the first ensembles are Ready', () => isReady(fleet, FIRST), PATIENCE_MS, 1000)
  const readyCount = (): number => fleet.ready(KINDS.cluster).length

  say(`creating ${SIZE - FIRST} more ensembles`)
  await Promise.all([
    ...range(FIRST, SIZE).map(i => fleet.addEnsemble(i)),
    // The ensemble that was edited last may not be Ready again yet.
    measureEdits(fleet, 'while ensembles are created', () => readyCount() >= SIZE - 1),
  ])

  await measureRest(fleet, pid)

  for (const i of range(SIZE - FIRST, SIZE)) fleet.members.get(i)!.areSilent = true
  const endMs = performance.now() + 1.5 * ROUND_MS
  const isOver = (): boolean => performance.now() > endMs && readyCount() <= SIZE - FIRST
  await measureEdits(fleet, `beside ${FIRST} unreachable ensembles`, isOver)
  report("the peak of the operator's memory", peakMiB(pid), 200, 'MiB')
}

const server = new ApiServer()
// This member serves all ensembles, each of which has another password for the operator.
const sasl = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
const member = await startServer('ours', {
  cfg: { skipACL: 'yes', maxClientCnxns: 0, 'authProvider.sasl': sasl },
})
const ending = new AbortController()
try {
  await server.start(prepareAudit())
  process.env['KUBECONFIG'] = server.kubeconfig
  const admin = await findAccount({ KUBECONFIG: server.kubeconfig }, Date.now)
  const operator = await startOperator(server, admin, ['watchSecrets=true', ...options.set])
  const fleet = new Fleet(admin, member.port)
  const failure = (message: string) => () => Promise.reject(new Error(message))
  await Promise.race([
    fleet.watch(ending.signal),
    measure(fleet, operator.pid!),
    once(operator, 'exit').then(failure('the operator has ended: see build/fleet/operator.log')),
    ...['SIGINT', 'SIGTERM'].map(signal => once(process, signal).then(failure(signal))),
  ])
} finally {
  ending.abort()
  await member.stop()
  await server.stop()
}
process.exit(isMet ? 0 : 1)
