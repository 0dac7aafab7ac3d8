/** Machines with a real systemd, in a network of their own. Each has our packages in /srv/admin. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { eventually, Project } from './project.ts'

const ROOT = join(import.meta.dirname, '..', '..')
export const HOSTS: readonly string[] = ['zk1', 'zk2', 'zk3']

export class Machines {
  readonly #project: Project

  private constructor(project: Project) {
    this.#project = project
  }

  /** The repository and `folders` are mounted read-only, at the same paths as here. */
  static async boot(
    t: TestContext,
    image: 'bare' | 'apache',
    hosts: readonly string[] = HOSTS,
    folders: readonly string[] = [],
  ): Promise<Machines> {
    const volumes = [ROOT, ...folders].map(folder => `${folder}:${folder}:ro`)
    const machine = (hostname: string): object => ({
      image: `zkcluster-machine-${image}:test`,
      hostname,
      volumes,
      working_dir: '/srv/admin',
      cgroup: 'private',
      cap_add: ['SYS_ADMIN', 'SYS_PTRACE'],
      // Docker's AppArmor profile forbids the mounts that systemd needs.
      security_opt: ['apparmor=unconfined'],
      tmpfs: ['/run', '/run/lock'],
    })
    const command = ['node', join(import.meta.dirname, 'writer.ts')]
    const services = {
      ...Object.fromEntries(hosts.map(host => [host, machine(host)])),
      writer: { image: 'node:26-bookworm-slim', volumes, command },
    }
    const file = JSON.stringify({ services, networks: { default: { internal: true } } })
    const machines = new Machines(new Project(t).save('compose.yaml', file))
    await machines.#project.compose('up', '--detach', ...hosts)
    for (const host of hosts) {
      await machines.#awaitBoot(host)
      await machines.on(host, `ln -s '${ROOT}'/build/packages/* .`)
    }
    return machines
  }

  async reboot(host: string): Promise<void> {
    await this.#project.compose('restart', '--timeout=60', host)
    await this.#awaitBoot(host)
  }

  #awaitBoot(host: string): Promise<void> {
    return eventually(`${host} has booted`, async () =>
      /running|degraded/.test(await this.on(host, 'systemctl is-system-running --wait || true')),
    )
  }

  /** Runs commands until one fails. The error then has their output and the end of the journal. */
  async on(host: string, commands: string | undefined): Promise<string> {
    assert.ok(commands !== undefined)
    try {
      return await this.#project.exec(host, 'bash', '-ec', commands)
    } catch (error) {
      const { message, stdout } = error as Error & { stdout: string }
      const journal = await this.#project.exec(host, 'journalctl', '--lines=25')
      throw new Error(`${message}\n${stdout}\n${journal}`, { cause: error })
    }
  }

  onAll(commands: string | undefined): Promise<string[]> {
    return Promise.all(HOSTS.map(host => this.on(host, commands)))
  }

  /** Runs the commands on one machine at a time, and waits for a new write after each. */
  async inTurn(commands: string | undefined, hosts: readonly string[] = HOSTS): Promise<string> {
    let printed = ''
    for (const host of hosts) {
      printed = await this.on(host, commands)
      await this.#nextWrite()
    }
    return printed
  }

  /** Fails if a client loses its session or an acknowledged write during `work`. */
  async underWrites(work: () => Promise<void>): Promise<void> {
    await this.#project.compose('up', '--detach', 'writer')
    await this.#nextWrite()
    await work()
    await this.#project.compose('stop', '--timeout=60', 'writer')
    assert.equal(await this.#project.exitCodeOf('writer'), 0)
  }

  async #nextWrite(): Promise<void> {
    const before = await this.#project.logOf('writer')
    await eventually(
      'the client writes',
      async () => (await this.#project.logOf('writer')) !== before,
    )
  }
}
