/** Everyday mistakes that keep a member from coming back, and changes that only look like them. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { hostOf } from '../faults/cables.ts'
import { tlsFile } from '../harness/tls-files.ts'
import type { HiddenFault } from './hidden-fault.ts'
import type { RestartSite } from './site.ts'

const METRICS =
  'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider'
const FREE_PORT = 7123

/** While a file has a neighbour that ends in `.fails`, reading it fails as on a sick disk. */
const FAILING_READS = `import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
const read = fs.readFileSync
fs.readFileSync = (path, ...more) => {
  if (typeof path !== 'string' || !fs.existsSync(path + '.fails')) return read(path, ...more)
  throw Object.assign(new Error('EIO: i/o error, read'), { errno: -5, code: 'EIO', syscall: 'read' })
}
syncBuiltinESMExports()`

const variablesOf = (site: RestartSite): string => site.file(`variables-${site.sick.id}`)

function mistypeZooCfg(site: RestartSite): void {
  site.editConfig(site.sick, text => text.replace('tickTime=2000', 'tickTime=2ooo'))
}

function addMetrics(site: RestartSite, port: number): void {
  site.editConfig(site.sick, text => `${text}\n${METRICS}\nmetricsProvider.httpPort=${port}\n`)
}

/** Starts another program that listens on the machine of the sick member. */
async function occupy(site: RestartSite, port: number): Promise<void> {
  const listen = `require('net').createServer().listen(${port}, () => console.log('open'))
    process.stdin.on('end', () => process.exit()).resume()`
  const [program = '', ...args] = site.machines.machine(site.sick.id).prefix
  const child = spawn(program, [...args, process.execPath, '-e', listen])
  site.cleanups.defer(() => void child.stdin.end())
  await once(child.stdout, 'data')
}

export const START_MISTAKES: Readonly<Record<string, HiddenFault>> = {
  'variables-chmod': {
    plant: site => chmodSync(variablesOf(site), 0o600),
    answers: { sick: 'yes' },
  },
  'variables-chmod-and-typo': {
    plant: site => {
      chmodSync(variablesOf(site), 0o600)
      mistypeZooCfg(site)
    },
    answers: { sick: 'no' },
    names: /tickTime=2ooo/,
  },
  'variables-edited-and-typo': {
    plant: site => {
      appendFileSync(variablesOf(site), 'ZK_LOG_LEVEL=info\n')
      mistypeZooCfg(site)
    },
    answers: { sick: 'no' },
    names: /tickTime=2ooo/,
  },
  'variables-unreadable': {
    plant: site => chmodSync(variablesOf(site), 0),
    answers: { sick: 'no' },
    names: /may not read .*variables-/,
  },
  'own-name-on-loopback': {
    plant: site => site.writeHosts(site.sick.id, [1, 2, 3], '127.0.1.1'),
    answers: { sick: 'no' },
    names: /its own name zk\d now resolves to 127.0.1.1/,
  },
  'own-name-on-loopback-all-ips': {
    plant: site => {
      site.writeHosts(site.sick.id, [1, 2, 3], '127.0.1.1')
      site.editConfig(site.sick, text => `${text}quorumListenOnAllIPs=true\n`)
    },
    answers: { sick: 'yes' },
  },
  'metrics-port-taken': {
    cfg: { reconfigEnabled: true },
    plant: async site => {
      await occupy(site, FREE_PORT)
      addMetrics(site, FREE_PORT)
    },
    answers: { sick: 'no' },
    names: /port 7123 \(metrics\) is in use by another program/,
  },
  'metrics-port-free': {
    cfg: { reconfigEnabled: true },
    plant: site => addMetrics(site, FREE_PORT),
    answers: { sick: 'yes' },
  },
  'port-set-twice': {
    plant: site => {
      addMetrics(site, site.sick.ports.election)
      const host = `metricsProvider.httpHost=${hostOf(site.sick.id, 1)}`
      site.editConfig(site.sick, text => `${text}${host}\n`)
    },
    answers: { sick: 'no' },
    names: /is set twice: elections and metrics/,
  },
  'admin-port-set-twice': {
    plant: site =>
      site.editConfig(site.sick, text => `${text}admin.serverPort=${site.sick.port}\n`),
    // The member runs without its AdminServer.
    answers: { sick: 'yes' },
  },
  'lost-and-found': {
    plant: ({ sick }) => {
      const folder = join(sick.dataDir, 'version-2')
      mkdirSync(join(folder, 'lost+found'), { mode: 0 })
      writeFileSync(join(folder, 'log.1.bak'), 'a copy that root has made', { mode: 0 })
    },
    answers: { sick: 'yes' },
  },
  'passing-read-error': {
    variables: () => `NODE_OPTIONS='--import ${tlsFile('failing-reads.mjs', FAILING_READS)}'`,
    plant: async site => {
      const flag = `${site.file(`key-${site.sick.id}.pem`)}.fails`
      writeFileSync(flag, '')
      site.writeCertificate(site.sick.id)
      await site.zk('ok-to-stop', String(site.sick.id))
      rmSync(flag)
    },
    answers: { sick: 'yes' },
  },
}
