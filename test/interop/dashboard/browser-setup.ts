/** An ensemble whose members serve the dashboard, and a browser. */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { build } from 'vite'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { type Disks, Ensemble, type Member } from '../ensemble/ensemble.ts'
import { jaasFile } from '../harness/jaas.ts'
import { openBrowser } from '../peers/chromium.ts'

/** How long a page may take to show what is so: only a test that fails waits for it. */
export const TIMEOUT_MS = 30_000

/** Each member has its own host, so that the policy of a page must name those of the others. */
function hostOf(id: number): string {
  return `127.0.0.${id}`
}

/** Reports also what the page has tried and caught, which is no error of a script. */
const REPORT_VIOLATIONS = `addEventListener('securitypolicyviolation', event => {
  console.error('violation of ' + event.violatedDirective + ': ' + event.blockedURI)
})`

const USERS = jaasFile({ Server: { user_bob: 'secret' } })

/** Builds what members serve. */
export async function buildDashboard(): Promise<void> {
  const configFile = join(import.meta.dirname, '..', '..', '..', 'dashboard', 'vite.config.ts')
  await build({ configFile, logLevel: 'warn' })
}

export class Scene {
  readonly ensemble: Ensemble
  readonly browser: Browser
  /** What browsers complain about, violations of the content security policy among it. */
  readonly browserErrors: string[] = []
  readonly #adminPorts: readonly number[]

  private constructor(ensemble: Ensemble, browser: Browser, adminPorts: readonly number[]) {
    this.ensemble = ensemble
    this.browser = browser
    this.#adminPorts = adminPorts
  }

  /** Three voters and an observer. */
  static async open(disks?: Disks, moreCfg: Readonly<Record<string, number>> = {}): Promise<Scene> {
    const ports = await freePorts(4)
    const urls = ports.map((port, i) => `${i + 1}=http://${hostOf(i + 1)}:${port}`)
    const cfg = {
      // Long enough that a busy machine causes no election.
      tickTime: 3000,
      syncLimit: 10,
      'admin.enableServer': true,
      'dashboard.enabled': true,
      'dashboard.writable': true,
      'dashboard.members': urls.join(','),
      maxClientCnxns: 0,
      'fips-mode': false,
      'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'DigestAuthenticationProvider.superDigest': `super:${createHash('sha1').update('super:secret').digest('base64')}`,
      ...moreCfg,
    }
    const plans = ports.map((port, i) => {
      const role = i === 3 ? 'observer' : 'participant'
      return {
        kind: 'ours',
        role,
        cfg: { 'admin.serverAddress': hostOf(i + 1), 'admin.serverPort': port },
      } as const
    })
    const jvm = { 'java.security.auth.login.config': USERS }
    const [ensemble, browser] = await Promise.all([
      Ensemble.start(plans, { cfg, jvm, ...(disks && { disks }) }),
      openBrowser(),
      buildDashboard(),
    ])
    return new Scene(ensemble, browser, ports)
  }

  async close(): Promise<void> {
    await this.browser.close()
    await this.ensemble.stop()
  }

  urlOf({ id }: Member): string {
    return `http://${hostOf(id)}:${this.#adminPorts[id - 1]}`
  }

  /** A window of its own, at a view such as `znodes/a`. */
  async page(member: Member, view: string = ''): Promise<Page> {
    const page = await this.browser.newPage()
    page.setDefaultTimeout(TIMEOUT_MS)
    await page.addInitScript(REPORT_VIOLATIONS)
    page.on('pageerror', error => this.browserErrors.push(String(error)))
    page.on('console', message => {
      if (message.type() === 'error') this.browserErrors.push(message.text())
    })
    await page.goto(`${this.urlOf(member)}/dashboard/#/${view}`)
    return page
  }
}
