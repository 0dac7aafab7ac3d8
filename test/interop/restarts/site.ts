/** Three voters, each with its own machine, disk, hosts file, certificate and JAAS file. */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ensemble, OURS } from '../ensemble/ensemble.ts'
import { NamedSite } from '../faults/named-site.ts'

const IDS = [1, 2, 3]

/** What the members start with, beyond the usual settings. */
export interface SiteSetup {
  readonly cfg?: Readonly<Record<string, string | number | boolean>>
  /** Returns the text of a script like /etc/default/zkcluster. */
  readonly variables?: () => string
}

export class RestartSite extends NamedSite {
  /** The members lack root's power to ignore permissions. */
  override surroundingsOf(id: number): readonly string[] {
    const unprivileged = [
      'setpriv',
      '--bounding-set=-dac_override,-dac_read_search',
      '--inh-caps=-all',
    ]
    // The package's start script does the same with /etc/default/zkcluster.
    const script = 'set -a; . "$0" || exit 3; ZK_SETTINGS_FILES=$0; exec "$@"'
    return [...unprivileged, 'sh', '-c', script, this.file(`variables-${id}`)]
  }

  async start(setup: SiteSetup = {}): Promise<void> {
    await this.prepareMachines(IDS)
    const plans = IDS.map(id => {
      writeFileSync(this.file(`variables-${id}`), `${setup.variables?.() ?? ''}\n`)
      const cfg = { 'ssl.quorum.keyStore.location': this.file(`key-${id}.pem`) }
      return { ...OURS, cfg, jvm: { 'java.security.auth.login.config': this.file(`jaas-${id}`) } }
    })
    const cfg = {
      tickTime: 2000,
      initLimit: 10,
      syncLimit: 5,
      forceSync: 'yes',
      'admin.enableServer': true,
      'fips-mode': false,
      sslQuorum: true,
      'ssl.quorum.trustStore.location': this.file('ca.pem'),
      'quorum.auth.enableSasl': true,
      'quorum.auth.learnerRequireSasl': true,
      'quorum.auth.serverRequireSasl': true,
      ...setup.cfg,
    }
    const { machines: route, disks } = this
    await this.assignRoles(await Ensemble.start(plans, { route, disks, cfg, keepConfig: true }))
  }

  /** Runs the real `zk` on the administrator's machine. */
  zk(...args: readonly string[]): Promise<{ readonly out: string; readonly exitCode: number }> {
    const servers = this.ensemble.members.map(({ port }) => `127.0.0.1:${port}`).join()
    const line = [join(import.meta.dirname, '../../../cli/io/zk.ts'), '-server', servers, ...args]
    return new Promise(resolve => {
      execFile(process.execPath, line, (error, out, problems) => {
        resolve({ out: out + problems, exitCode: Number(error?.code ?? 0) })
      })
    })
  }
}
