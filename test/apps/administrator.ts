/** An administrator who does literally what `zk doctor` and the manual say. */
import { ok } from 'node:assert/strict'
import { join } from 'node:path'
import type { Check, Finding, Report } from '../../cli/doctor/report.ts'
import type { Ensemble } from '../interop/ensemble/ensemble.ts'
import { SECRET } from '../interop/ensemble/super.ts'
import { capture, run } from '../interop/peers/command.ts'

const ZK = join(import.meta.dirname, '..', '..', 'cli', 'io', 'zk.ts')
const LOGIN = { env: { ZK_AUTH: `digest:${SECRET}` } }

/** These depend on the machine, or on which member each client happened to choose. */
const BY_CHANCE: readonly Check[] = ['disk', 'balance']

export class Administrator {
  readonly #ensemble: Ensemble

  constructor(ensemble: Ensemble) {
    this.#ensemble = ensemble
  }

  /** Runs a command of `zk` as the super user, and returns its output. */
  zk(...words: readonly string[]): Promise<string> {
    return run(process.execPath, this.#commandLine(words), LOGIN)
  }

  async findings(): Promise<readonly Finding[]> {
    const adminPorts = this.#ensemble.members.map(({ ports }) => ports.admin).join()
    const args = this.#commandLine(['doctor', '--json', '--admin-port', adminPorts])
    const { stdout, stderr } = await capture(process.execPath, args, LOGIN)
    ok(stdout !== '', stderr)
    return (JSON.parse(stdout) as Report).findings.filter(({ check }) => !BY_CHANCE.includes(check))
  }

  /** Runs the command in each remedy, and returns the checks that had a finding. */
  async followDoctor(): Promise<readonly Check[]> {
    const findings = await this.findings()
    for (const { text, remedy } of findings) {
      const [, command] = /`zk (setAcl [^`]+)`/.exec(remedy) ?? []
      ok(command !== undefined, `The test can't follow this advice: ${text} ${remedy}`)
      await this.zk(...command.split(' '))
    }
    return findings.map(({ check }) => check)
  }

  /** Does what the operator does for a ZkNode with one user. */
  async createZkNode(path: string, user: string): Promise<void> {
    await this.zk('create', path, '', `sasl:${user}:cdrwa`)
  }

  /** Sets the ACLs that the operator sets for `auth.closeRoot`. */
  async closeRoot(rootUsers: readonly string[]): Promise<void> {
    const acl = ['sasl:authenticated:r', ...rootUsers.map(user => `sasl:${user}:cdrwa`)].join()
    for (const path of ['/', '/zookeeper', '/zookeeper/quota']) await this.zk('setAcl', path, acl)
  }

  #commandLine(words: readonly string[]): readonly string[] {
    const servers = this.#ensemble.members.map(({ server }) => server.connectString)
    return [ZK, '-server', servers.join(), ...words]
  }
}
