/**
 * All members run in one network namespace, and reach each other through `delay-line.py`. A relay
 * would not do, because it accepts connections at once. Members need `quorumListenOnAllIPs`.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import type { Place, Route } from '../ensemble/ensemble.ts'
import { Namespace } from '../harness/namespace.ts'
import { within } from '../harness/wait.ts'
import { needProgram } from '../peers/command.ts'

export interface Slowness {
  readonly roundTripMs: number
  readonly lossPercent?: number
  /** The members' names also have an IPv6 address, which never answers. */
  readonly dropsIpv6?: boolean
}

export class SlowNetwork implements Route {
  readonly isSameForAll = true
  readonly #slowness: Slowness
  #namespace: Namespace | undefined
  #line: ChildProcess | undefined
  #hostsFile = ''

  constructor(slowness: Slowness) {
    this.#slowness = slowness
  }

  async prepare(places: readonly Place[]): Promise<void> {
    const { roundTripMs, lossPercent = 0, dropsIpv6 = false } = this.#slowness
    await needProgram('python3', ['python3'])
    const namespace = await Namespace.make()
    this.#namespace = namespace
    const script = join(import.meta.dirname, 'delay-line.py')
    const [program, ...args] = [...namespace.prefix, 'python3', script, 'slow']
    const line = spawn(program, [...args, `${roundTripMs / 2}`, `${lossPercent}`], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#line = line
    await within(once(line.stdout, 'data'), 'the delay line')
    await namespace.ip('link set lo up', 'link set slow up', 'addr add 192.0.2.1/24 dev slow')
    if (dropsIpv6) await namespace.ip('addr add 2001:db8::1/64 dev slow nodad')
    const hosts = ['127.0.0.1 localhost']
    for (const { id, ports } of places) {
      hosts.push(`192.0.2.1${id} zk${id}.test`)
      if (dropsIpv6) hosts.push(`2001:db8::1${id} zk${id}.test`)
      await namespace.open(ports.client)
    }
    this.#hostsFile = join(dirname(places[0]!.dataDir), 'hosts')
    writeFileSync(this.#hostsFile, `${hosts.join('\n')}\n`)
  }

  addressesOf(_from: number, { id, ports }: Place): readonly QuorumAddress[] {
    return [{ host: `zk${id}.test`, quorumPort: ports.quorum, electionPort: ports.election }]
  }

  prefixOf(): readonly string[] {
    return [...(this.#namespace?.prefix ?? []), ...withHostsFile(this.#hostsFile)]
  }

  stop(): void {
    this.#line?.kill()
    this.#namespace?.stop()
  }
}

/** The arguments before a command, so that only this command sees the file as /etc/hosts. */
export function withHostsFile(path: string): readonly string[] {
  const script = 'mount --bind "$0" /etc/hosts && RESOLV_MULTI=on exec "$@"'
  return ['unshare', '--mount', 'sh', '-c', script, path]
}
