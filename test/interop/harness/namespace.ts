/**
 * Network namespaces: each one acts as a separate machine, with network cables that can be pulled.
 * They need root and a kernel that allows them, and end with this process.
 */
import { type ChildProcess, fork, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { needProgram, run } from '../peers/command.ts'
import { hasNetAdmin, skipBecause } from './capabilities.ts'
import { within } from './wait.ts'

/** Why this process cannot create namespaces. Undefined if it can. */
export function checkNamespaceSupport(): string | undefined {
  if (!hasNetAdmin()) return skipBecause('network namespaces need Linux and CAP_NET_ADMIN')
  const { status, stderr, error } = spawnSync('unshare', ['--net', 'true'], { encoding: 'utf8' })
  if (status === 0) return undefined
  return skipBecause(
    `network namespaces cannot be created here: ${error?.message ?? stderr.trim()}`,
  )
}

export class Namespace {
  readonly #proxy: ChildProcess

  private constructor(proxy: ChildProcess) {
    this.#proxy = proxy
  }

  static async make(): Promise<Namespace> {
    await needProgram('ip', ['iproute2'])
    const proxy = fork(join(import.meta.dirname, 'namespace-proxy.ts'), [], {
      execPath: 'unshare',
      execArgv: ['--net', process.execPath],
    })
    // Until its first message, the child may still be in our namespace.
    await within(once(proxy, 'message'), 'a network namespace')
    return new Namespace(proxy)
  }

  /** The arguments before a command that should run inside. */
  get prefix(): readonly string[] {
    return ['nsenter', `--net=/proc/${this.#proxy.pid}/ns/net`]
  }

  /** Runs `ip` inside, with one command per line. */
  async ip(...commands: readonly string[]): Promise<void> {
    const [program = '', ...args] = this.prefix
    await run(program, [...args, 'ip', '-batch', '-'], { input: `${commands.join('\n')}\n` })
  }

  /**
   * From now on, drops the arriving packets that one of these nftables expressions matches. The
   * sender gets no signal, unless `how` says so.
   */
  async drop(
    matches: readonly string[],
    how: 'drop' | 'reject with tcp reset' = 'drop',
  ): Promise<void> {
    const [program = '', ...args] = this.prefix
    const commands = [
      'add table ip faults',
      'add chain ip faults arriving { type filter hook input priority 0; }',
      'flush chain ip faults arriving',
      ...matches.map(match => `add rule ip faults arriving ${match} ${how}`),
    ]
    await run(program, [...args, 'nft', commands.join('; ')])
  }

  /**
   * Connects a cable to a bridge of `other`. Its interface is named `cable` there and `network`
   * here.
   */
  async connect(other: Namespace, cable: string, bridge: string, network: string): Promise<void> {
    const there = this.#proxy.pid
    await other.ip(
      `link add ${cable} type veth peer name ${network} netns ${there}`,
      `link set ${cable} master ${bridge} up`,
    )
  }

  /** Forwards 127.0.0.1:port outside to 127.0.0.1:port inside. */
  async open(port: number): Promise<void> {
    const listener = createServer()
    listener.listen(port, '127.0.0.1')
    await once(listener, 'listening')
    const isOpen = once(this.#proxy, 'message')
    this.#proxy.send(port, listener)
    await within(isOpen, `a proxy to port ${port} of a namespace`)
    listener.close()
  }

  /** Ends the last process of the namespace, which removes the namespace and its cables. */
  stop(): void {
    this.#proxy.kill('SIGKILL')
  }
}
