/**
 * Simulates the old members of a migration. In the test model of the ensemble, they are processes
 * without pods.
 */

import type { OldMemberQueries, OldSettings } from '../../../client/migration/old-ensemble.ts'
import { textOfBase64 } from '../../../lib/wire/base64.ts'
import {
  type HostPort,
  type Membership,
  parseMembership,
  printMembership,
} from '../../../lib/wire/config-string.ts'
import { type Disk, emptyDisk, type TestEnsemble } from '../../controller/testing/ensemble.ts'
import { linksOf } from '../../controller/testing/links.ts'
import type { ReconfigOutcome, Reconfiguration } from '../../ports/ensemble-api.ts'
import type { OldCredentials, OldEnsembleApi } from '../old-ensemble.ts'

export const OLD_PASSWORD = 'old'
const DOWN = { failure: 'connection refused' } as const

export class TestOldEnsemble implements OldEnsembleApi {
  /** The old members have the same names as the new pods, but in another namespace. */
  domain = 'zk-headless.old.svc.cluster.local'
  set = 'zk'
  settings: OldSettings = { skipsAcl: false, keys: new Map([['reconfigEnabled', 'true']]) }
  currentSettings: () => OldSettings = () => this.settings
  /** Every host that the operator has contacted. */
  readonly asked: Set<string> = new Set<string>()
  readonly #ensemble: TestEnsemble
  readonly #disks = new Map<number, Disk>()
  #filed: Membership | undefined

  constructor(ensemble: TestEnsemble) {
    this.#ensemble = ensemble
  }

  hostOf(id: number): string {
    return `${this.set}-${id - 1}.${this.domain}`
  }

  /** Starts an old ensemble whose members can reach the new pods. */
  create(voters: readonly number[], observers: readonly number[] = []): void {
    const ids = [...voters, ...observers]
    const lines = ids.map(id => {
      const role = voters.includes(id) ? 'participant' : 'observer'
      return `server.${id}=${this.hostOf(id)}:2888:3888:${role}`
    })
    const config = parseMembership([...lines, 'version=1'].join('\n'), true)
    this.#filed = config
    for (const id of ids) {
      this.#disks.set(id, { ...emptyDisk(), myid: id, hasData: true, zxid: 1n, config })
      this.start(id)
    }
    const shadow = {
      calledBy: ids,
      hasComparedDigests: true,
      digestMismatches: 0,
      treeBytes: 2 ** 30,
    }
    this.#ensemble.shadow = shadow
    this.#ensemble.isServed = () => true
  }

  start(id: number): void {
    const address = this.hostOf(id)
    if (this.#ensemble.processes.has(address)) return
    const unmounted = { firstStartUntil: undefined, firstStartOf: undefined, createdAt: undefined }
    const texts = { members: '', wipe: '', restored: '', inherited: '', settings: '' }
    this.#ensemble.processes.set(address, {
      pod: `old-${id}`,
      podUid: address,
      address,
      firstId: id,
      id,
      isVoter: true,
      isPinned: true,
      isEphemeral: false,
      disk: this.#disks.get(id)!,
      diskBytes: () => undefined,
      mounted: () => ({ ...unmounted, ...texts }),
      links: linksOf(''),
      operator: { digest: OLD_PASSWORD },
      state: 'looking',
      connections: 0,
    })
  }

  diskOf(id: number): Disk {
    return this.#disks.get(id)!
  }

  eraseDisk(id: number): void {
    this.#disks.set(id, emptyDisk())
  }

  stop(id: number): void {
    this.#ensemble.stop(this.hostOf(id))
  }

  /**
   * Restarts these members with their original configuration. That configuration gets a new
   * version, as it does in Apache.
   */
  forget(pods: readonly string[]): void {
    const version = (this.#ensemble.epoch + 1n) << 32n
    this.#ensemble.split(pods, { config: { ...this.#filed!, version }, zxid: version })
  }

  setClients(id: number, count: number): void {
    this.#ensemble.processes.get(this.hostOf(id))!.connections = count
  }

  questions(credentials: OldCredentials): OldMemberQueries {
    const processOf = ({ host }: HostPort) => this.#ensemble.processes.get(host)
    return {
      state: async ({ host }) => {
        this.asked.add(host)
        const answer = await this.#ensemble.describe(host)
        if (answer === undefined) return DOWN
        const { role, zxid, connections } = answer
        return { mode: role === 'looking' ? undefined : role, version: '3.9.6', zxid, connections }
      },
      session: place => {
        const config = processOf(place)?.disk.config
        const session = config && { config: printMembership(config), maxSessionTimeoutMs: 40_000 }
        return Promise.resolve(session ?? DOWN)
      },
      settings: () => {
        const mayReconfig = this.#digestOf(credentials) === OLD_PASSWORD
        return Promise.resolve({ mayReconfig, ...this.currentSettings() })
      },
    }
  }

  reconfig(
    { host }: HostPort,
    credentials: OldCredentials,
    change: Reconfiguration,
  ): Promise<ReconfigOutcome> {
    return this.#ensemble.reconfig(host, { digest: this.#digestOf(credentials) }, change)
  }

  /** With `skipACL`, every client is as good as the super user. */
  #digestOf({ superUser }: OldCredentials): string {
    if (this.currentSettings().skipsAcl === true) return OLD_PASSWORD
    return textOfBase64(superUser?.['password'] ?? '')
  }
}
