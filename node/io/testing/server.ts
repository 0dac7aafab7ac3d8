/** A whole member in the process of a test, built from keys of zoo.cfg, with its data in memory. */
import { fail } from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import { NO_AUDIT } from '../../../lib/base/audit.ts'
import type { Config } from '../../config/config.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import type { Network } from '../../member/ports.ts'
import { fixedMemory } from '../../pipeline/memory/system-memory.ts'
import { type Keys, NO_LOG } from '../../pipeline/testing/member.ts'
import { Server, type ServerPorts } from '../../server.ts'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import { systemClock, systemLoop, systemRandom, systemTimers } from '../clock.ts'
import { zlibCompression } from '../disk/gzip.ts'
import { systemHash } from '../hash.ts'
import { systemInfo } from '../process/system-info.ts'

export const HOST = '127.0.0.1'

const KEYS: Keys = {
  dataDir: '/data',
  clientPort: 2181,
  clientPortAddress: HOST,
  'admin.serverAddress': HOST,
  'metricsProvider.httpHost': HOST,
  preAllocSize: 8,
}

/** The keys of an ensemble with one voter. */
export const ONLY_VOTER: Keys = {
  initLimit: 10,
  syncLimit: 5,
  standaloneEnabled: false,
  'server.1': `${HOST}:1:2`,
}

/** Builds a member's configuration from zoo.cfg keys. `jaas` is the text of its JAAS file. */
export function configOf(keys: Keys, jaas?: string): Config {
  const login: Keys = jaas === undefined ? {} : { 'java.security.auth.login.config': '/jaas' }
  const entries = Object.entries({ ...KEYS, ...keys, ...login })
  return parseZooCfg({
    text: entries.map(entry => entry.join('=')).join('\n'),
    path: undefined,
    // Some keys are only valid as properties of the JVM.
    systemProperties: new Map(entries.map(([name, value]) => [name, String(value)])),
    readFile: path => (path === '/jaas' ? jaas : path.endsWith('myid') ? '1' : undefined),
  })
}

/** A network without other members. */
const ALONE = {
  start: async () => undefined,
  listen: () => undefined,
  reconfigure: () => undefined,
  notify: () => undefined,
  flush: () => undefined,
  answerChecks: () => undefined,
  takeMovedBytes: () => 0,
  stop: async () => undefined,
} as unknown as Network

export function smallDisk(): MemoryDisk {
  return Object.assign(new MemoryDisk(), { capacityBytes: 32 << 20 })
}

export function openServer(config: Config, ports: Partial<ServerPorts> = {}): Promise<Server> {
  return Server.open(config, {
    disk: smallDisk(),
    compression: zlibCompression,
    clock: systemClock,
    timers: systemTimers,
    loop: systemLoop,
    random: systemRandom,
    hash: systemHash,
    log: NO_LOG,
    audit: NO_AUDIT,
    system: { ...systemInfo('', () => undefined), memory: fixedMemory(2 ** 30) },
    network: () => ALONE,
    configFiles: { writeNext: async () => undefined, activate: async () => undefined },
    askOracle: async () => false,
    onFatal: error => fail(error),
    ...ports,
  })
}

/** Waits until `isDone` returns true. The time limit only keeps a broken test from hanging. */
export async function until(isDone: () => boolean): Promise<void> {
  const endMs = performance.now() + 30_000
  while (!isDone()) {
    if (performance.now() > endMs) fail(`timed out waiting for ${String(isDone)}`)
    await setImmediate()
  }
}
