/** Three voters, an observer and an administrator, each on a machine of its own. */
import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import type { Subject } from '../../../tools/test-helpers/certificates.ts'
import {
  Ensemble,
  type Member,
  OUR_OBSERVER,
  OURS,
  type Place,
  type Settings,
} from '../ensemble/ensemble.ts'
import { Cables, hostOf } from '../faults/cables.ts'
import { DIGEST_MODULE, NamedSite } from '../faults/named-site.ts'
import type { Namespace } from '../harness/namespace.ts'
import { AUTHORITY } from '../harness/tls-files.ts'

const IDS = [1, 2, 3, 4]
export const ADMINISTRATOR = 99
const SUPER = 'super:password-of-super'
export const PAGE_LOGIN = 'viewer:password-of-the-page'

export class IncidentSite extends NamedSite {
  /** Whether the ensemble follows the manual's security advice. */
  readonly isSecured: boolean
  protected override clientSections =
    `Server { ${DIGEST_MODULE} user_app="password-of-the-app"; };\n`

  constructor(isSecured: boolean) {
    super()
    this.isSecured = isSecured
  }

  get observer(): Member {
    return this.ensemble.member(4)
  }

  async start(
    settings: Settings = {},
    observerJvm: Readonly<Record<string, number>> = {},
  ): Promise<void> {
    await this.prepareMachines([...IDS, ADMINISTRATOR], IDS)
    const cfg: Record<string, Settings[string]> = {
      tickTime: 2000,
      initLimit: 10,
      syncLimit: 5,
      forceSync: 'yes',
      maxClientCnxns: 60,
      'autopurge.purgeInterval': 1,
      'session.passwords': 'secret',
      '4lw.commands.whitelist': 'srvr',
      'admin.enableServer': true,
      'admin.serverAddress': '0.0.0.0',
      'dashboard.enabled': true,
      ...(this.isSecured && this.#security()),
      ...settings,
    }
    const plans = IDS.map(id => ({
      ...(id === 4 ? OUR_OBSERVER : OURS),
      ...(this.isSecured && { cfg: this.#stores(['ssl.', 'ssl.quorum.'], id) }),
      jvm: {
        ...(this.isSecured && { 'java.security.auth.login.config': this.file(`jaas-${id}`) }),
        ...(id === 4 && observerJvm),
      },
    }))
    const { machines, disks } = this
    const route = Object.assign(machines, {
      prepare: async (places: readonly Place[]): Promise<void> => {
        await Cables.prototype.prepare.call(machines, places)
        await machines.attach(ADMINISTRATOR, places)
        const scheme = this.isSecured ? 'https' : 'http'
        const urls = places.map(({ id, ports }) => `${id}=${scheme}://zk${id}:${ports.admin}`)
        cfg['dashboard.members'] = urls.join()
      },
    })
    const options = { route, disks, cfg, keepConfig: true, clientHost: '0.0.0.0' }
    await this.assignRoles(await Ensemble.start(plans, options))
    if (!this.isSecured) return
    // With a protected znode, the AdminServers show their details only after a login.
    const zk = await this.session(this.leader)
    await zk.create('/protected', '', { acl: [{ scheme: 'digest', id: 'ann:hash', perms: 31 }] })
    await zk.close()
  }

  #security(): Settings {
    mkdirSync(this.file('login'))
    const [username = '', password = ''] = PAGE_LOGIN.split(':')
    for (const [name, text] of Object.entries({ username, password })) {
      writeFileSync(this.file(`login/${name}`), text)
    }
    const digest = createHash('sha1').update(SUPER).digest('base64')
    return {
      'fips-mode': false,
      sslQuorum: true,
      'quorum.auth.enableSasl': true,
      'quorum.auth.learnerRequireSasl': true,
      'quorum.auth.serverRequireSasl': true,
      // `zk` uses TLS. The test itself watches the members without it.
      'client.portUnification': true,
      'admin.forceHttps': true,
      'admin.needClientAuth': true,
      'dashboard.credentials': this.file('login'),
      'DigestAuthenticationProvider.superDigest': `super:${digest}`,
    }
  }

  #stores(prefixes: readonly string[], id: number): Readonly<Record<string, string>> {
    return Object.fromEntries(
      prefixes.flatMap(prefix => [
        [`${prefix}keyStore.location`, this.file(`key-${id}.pem`)],
        [`${prefix}trustStore.location`, this.file('ca.pem')],
      ]),
    )
  }

  machineOf({ id }: Member): Namespace {
    return this.machines.machine(id)
  }

  protected override subjectOf(id: number): Subject {
    return { ...super.subjectOf(id), days: 365, addresses: ['127.0.0.1', hostOf(id, 1)] }
  }

  /** The administrator's key and CA. */
  get tls(): { readonly key: string; readonly cert: string; readonly ca: string } {
    const own = readFileSync(this.file(`key-${ADMINISTRATOR}.pem`), 'utf8')
    return { key: own, cert: own, ca: AUTHORITY.certificate }
  }

  /** Opens a session that the member sees as coming from its own machine. */
  async session({ port }: Member): Promise<ZkClient> {
    const zk = await connect(`127.0.0.1:${port}`)
    this.cleanups.defer(() => zk.close().catch(() => undefined))
    return zk
  }

  /** The arguments that run a program on the administrator's machine. */
  get prefix(): readonly string[] {
    return this.machines.prefixOf(ADMINISTRATOR)
  }

  /** Runs the real `zk` on the administrator's machine. */
  zk(...args: readonly string[]): Promise<{ readonly out: string; readonly exitCode: number }> {
    const voters = this.ensemble.members.slice(0, 3).map(({ id, port }) => `zk${id}:${port}`)
    const entry = join(import.meta.dirname, '../../../cli/io/zk.ts')
    const [program, ...line] = [...this.prefix, process.execPath, entry]
    const properties = {
      'zookeeper.client.secure': true,
      ...this.#stores(['zookeeper.ssl.'], ADMINISTRATOR),
    }
    const flags = Object.entries(properties).map(([key, value]) => `-D${key}=${value}`)
    const secured = { CLIENT_JVMFLAGS: flags.join(' '), ZK_AUTH: `digest:${SUPER}` }
    const env = { ...process.env, ...(this.isSecured && secured) }
    return new Promise(resolve => {
      execFile(
        program,
        [...line, '-server', voters.join(), ...args],
        { env },
        (error, out, err) => {
          resolve({ out: out || err, exitCode: Number(error?.code ?? 0) })
        },
      )
    })
  }
}
