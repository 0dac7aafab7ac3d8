/** Members that each have their own machine, disk, hosts file, certificate and JAAS file. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import type { Authority, Subject } from '../../../tools/test-helpers/certificates.ts'
import type { Ensemble, Member, Place } from '../ensemble/ensemble.ts'
import { AUTHORITY } from '../harness/tls-files.ts'
import { needProgram } from '../peers/command.ts'
import { Cables, hostOf } from './cables.ts'
import { SmallDisks } from './disks.ts'

export const DIGEST_MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
const MEMBER_PASSWORD = 'password-of-the-ensemble'

/** The members find each other by name. */
class NamedMachines extends Cables {
  readonly #site: NamedSite

  constructor(site: NamedSite) {
    super(1)
    this.#site = site
  }

  override addressesOf(_from: number, { id, ports }: Place): readonly QuorumAddress[] {
    return [{ host: `zk${id}`, quorumPort: ports.quorum, electionPort: ports.election }]
  }

  override prefixOf(id: number): readonly string[] {
    const ownHosts = ['sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"']
    const machine = [...super.prefixOf(id), 'unshare', '--mount', ...ownHosts]
    return [...machine, this.#site.file(`hosts-${id}`), ...this.#site.surroundingsOf(id)]
  }
}

export class NamedSite {
  readonly #folder = mkdtempSync(join(tmpdir(), 'zkcluster-site-'))
  readonly machines: Cables = new NamedMachines(this)
  readonly disks: SmallDisks = new SmallDisks(256 << 20)
  /** What must end before the members do. */
  readonly cleanups: AsyncDisposableStack = new AsyncDisposableStack()
  /** The sections of each JAAS file beside those for members. */
  protected clientSections = ''
  ensemble!: Ensemble
  leader!: Member
  /** The follower that gets a fault, if only one member does. */
  sick!: Member
  other!: Member

  /** Further programs through which a process on this machine is started. */
  surroundingsOf(_id: number): readonly string[] {
    return []
  }

  protected async prepareMachines(
    ids: readonly number[],
    known: readonly number[] = ids,
  ): Promise<void> {
    await needProgram('nft', ['nftables'])
    writeFileSync(this.file('ca.pem'), AUTHORITY.certificate)
    for (const id of ids) {
      this.writeHosts(id, known)
      this.writeCertificate(id)
      this.writeJaas(id, MEMBER_PASSWORD)
    }
  }

  protected async assignRoles(ensemble: Ensemble): Promise<void> {
    this.ensemble = ensemble
    this.leader = await ensemble.leader()
    const others = ensemble.members.filter(each => each !== this.leader)
    ;[this.sick, this.other] = others as [Member, Member]
  }

  file(name: string): string {
    return join(this.#folder, name)
  }

  writeHosts(id: number, known: readonly number[], ownAddress: string = hostOf(id, 1)): void {
    const lines = known.map(each => `${each === id ? ownAddress : hostOf(each, 1)} zk${each}\n`)
    writeFileSync(this.file(`hosts-${id}`), `127.0.0.1 localhost\n${lines.join('')}`)
  }

  writeCertificate(id: number, changes: Partial<Subject> = {}, by: Authority = AUTHORITY): void {
    const { key, certificate } = by.issue({ ...this.subjectOf(id), ...changes })
    writeFileSync(this.file(`key-${id}.pem`), key + certificate)
  }

  protected subjectOf(id: number): Subject {
    return { name: `zk${id}`, hosts: [`zk${id}`] }
  }

  writeJaas(id: number, ownPassword: string): void {
    const server = `QuorumServer { ${DIGEST_MODULE} user_member="${MEMBER_PASSWORD}"; };`
    const learner = `QuorumLearner { ${DIGEST_MODULE} username="member" password="${ownPassword}"; };`
    writeFileSync(this.file(`jaas-${id}`), `${server}\n${learner}\n${this.clientSections}`)
  }

  editConfig({ server }: Member, edit: (text: string) => string): void {
    writeFileSync(server.configFile, edit(readFileSync(server.configFile, 'utf8')))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A process can't end while it waits for its disk.
    for (const member of this.ensemble?.members ?? []) this.disks.of(member).speedUp()
    await this.cleanups.disposeAsync()
    await this.ensemble?.stop()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
