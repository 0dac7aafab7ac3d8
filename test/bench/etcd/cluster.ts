/** An etcd cluster on loopback with the default settings, which sync every write to disk. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { startLogged } from '../../interop/harness/logged-process.ts'
import type { BenchEnsemble } from '../ensemble.ts'
import { endOnExit } from '../servers.ts'

export type Cluster = Pick<BenchEnsemble, 'ports' | 'pids' | 'remove'>

const START_LIMIT_MS = 120_000
const POLL_MS = 200

const urlOf = (port: number): string => `http://127.0.0.1:${port}`

export async function startEtcd(program: string, work: string, count: number): Promise<Cluster> {
  const ports = await freePorts(count * 2)
  const clientPorts = ports.slice(0, count)
  const peers = ports.slice(count).map((port, i) => ({ name: `etcd-${i + 1}`, url: urlOf(port) }))
  mkdirSync(work, { recursive: true })
  const members = peers.map(({ name, url }, i) => {
    const clientUrl = urlOf(clientPorts[i]!)
    const args = [
      `--name=${name}`,
      `--data-dir=${join(work, name)}`,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${url}`,
      `--initial-advertise-peer-urls=${url}`,
      `--initial-cluster=${peers.map(peer => `${peer.name}=${peer.url}`).join(',')}`,
    ]
    const log = join(work, `${name}.log`)
    const { child, exited } = startLogged(program, args, log, {})
    endOnExit(child)
    return { child, exited, clientUrl, log }
  })
  const limit = AbortSignal.timeout(START_LIMIT_MS)
  for (const { child, clientUrl, log } of members) {
    while (!(await isHealthy(clientUrl, limit))) {
      if (limit.aborted || child.exitCode !== null)
        throw new Error(`etcd did not start: see ${log}`)
      await pause(POLL_MS)
    }
  }
  return {
    ports: clientPorts,
    pids: members.map(({ child }) => child.pid!),
    async remove() {
      for (const { child } of members) child.kill('SIGKILL')
      await Promise.all(members.map(({ exited }) => exited))
    },
  }
}

async function isHealthy(url: string, signal: AbortSignal): Promise<boolean> {
  const response = await fetch(`${url}/health`, { signal }).catch(() => undefined)
  await response?.body?.cancel()
  return response?.ok === true
}
