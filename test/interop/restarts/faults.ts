/** Faults that a running ensemble doesn't feel, and harmless changes that look like them. */
import { chmodSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { hostOf } from '../faults/cables.ts'
import { ok } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { run } from '../peers/command.ts'
import type { HiddenFault } from './hidden-fault.ts'
import type { RestartSite } from './site.ts'
import { START_MISTAKES } from './start-mistakes.ts'

const NOTICED_MS = 30_000
const SYN = 'tcp flags & (syn | ack) == syn'

const dataOf = ({ dataDir }: Member): string => join(dataDir, 'version-2')
const from = ({ id }: Member): string => `ip saddr ${hostOf(id, 1)}`

function logs(members: readonly Member[], pattern: RegExp): Promise<void> {
  const haveLogged = (): boolean => members.every(member => member.logged(pattern) !== undefined)
  return until(`the members log ${pattern}`, haveLogged, NOTICED_MS, 200)
}

async function dropOn(
  site: RestartSite,
  member: Member,
  ...matches: readonly string[]
): Promise<void> {
  await site.machines.machine(member.id).drop(matches)
}

export const HIDDEN_FAULTS: Readonly<Record<string, HiddenFault>> = {
  none: { plant: () => {}, answers: { leader: 'yes', sick: 'yes' } },
  'expired-certificates': {
    plant: async site => {
      for (const { id } of site.ensemble.members) site.writeCertificate(id, { days: -1 })
      await logs(site.ensemble.members, /is not valid now/)
    },
    answers: { leader: 'no', sick: 'no' },
    names: /certificate expired/,
  },
  'renewed-certificates': {
    plant: site => site.ensemble.members.map(({ id }) => site.writeCertificate(id)),
    answers: { leader: 'yes' },
  },
  'certificate-of-another-ca': {
    plant: site => site.writeCertificate(site.sick.id, {}, new Authority('staging')),
    answers: { sick: 'no', other: 'yes' },
    names: /connect/,
  },
  'key-file-gone': {
    plant: site => rmSync(site.file(`key-${site.sick.id}.pem`)),
    answers: { sick: 'no', leader: 'yes' },
    names: /TLS cannot be used: .*key-/,
  },
  'wrong-password': {
    plant: site => site.writeJaas(site.sick.id, 'mistyped'),
    answers: { sick: 'no' },
    names: /SASL/,
  },
  'new-connections-dropped': {
    plant: site =>
      Promise.all(site.ensemble.members.map(each => dropOn(site, each, `iifname net1 ${SYN}`))),
    answers: { leader: 'no', sick: 'no' },
    names: /firewall/,
  },
  'followers-cut-off': {
    plant: site =>
      Promise.all([
        dropOn(site, site.sick, from(site.other)),
        dropOn(site, site.other, from(site.sick)),
      ]),
    answers: { leader: 'no', sick: 'yes' },
    names: /cannot open a new connection/,
  },
  'large-packets-dropped': {
    plant: site =>
      Promise.all([
        dropOn(site, site.sick, `${from(site.other)} ip length > 1200`),
        dropOn(site, site.other, `${from(site.sick)} ip length > 1200`),
      ]),
    answers: { leader: 'no' },
    names: /MTU/,
  },
  'one-quorum-port-closed': {
    plant: site => dropOn(site, site.sick, `tcp dport ${site.sick.ports.quorum}`),
    answers: { leader: 'yes', sick: 'yes' },
  },
  'followers-quorum-ports-closed': {
    plant: site =>
      Promise.all(
        [site.sick, site.other].map(each => dropOn(site, each, `tcp dport ${each.ports.quorum}`)),
      ),
    answers: { leader: 'no', sick: 'yes' },
    names: /the quorum port/,
  },
  'names-gone-from-dns': {
    plant: site => site.writeHosts(site.sick.id, [site.sick.id]),
    answers: { sick: 'no', leader: 'yes' },
    names: /cannot be resolved/,
  },
  'full-disk': {
    plant: async site => {
      site.disks.of(site.sick).fill()
      await logs([site.sick], /the disk is nearly full/)
    },
    answers: { other: 'no', leader: 'no', sick: 'yes' },
    names: /cannot write/,
    isSickUseless: true,
  },
  'read-only-folder': {
    plant: site => chmodSync(dataOf(site.sick), 0o555),
    answers: { leader: 'no', sick: 'no', other: 'yes' },
    names: /EACCES/,
  },
  'immutable-epoch': {
    plant: site => run('chattr', ['+i', join(dataOf(site.sick), 'acceptedEpoch')]),
    answers: { leader: 'no' },
    names: /acceptedEpoch/,
  },
  'damaged-epoch': {
    plant: site => writeFileSync(join(dataOf(site.sick), 'currentEpoch'), 'garbage'),
    answers: { sick: 'no' },
    names: /currentEpoch/,
  },
  'damaged-snapshot': {
    plant: site => {
      const names = readdirSync(dataOf(site.sick)).filter(name => name.startsWith('snapshot.'))
      for (const name of names)
        writeFileSync(join(dataOf(site.sick), name), 'garbage', { flag: 'r+' })
    },
    // The member fetches the data again.
    answers: { sick: 'yes' },
  },
  'files-deleted-on-one': {
    plant: async site => {
      rmSync(dataOf(site.sick), { recursive: true })
      await logs([site.sick], /"level":"error"/)
    },
    answers: { other: 'no', sick: 'yes' },
    names: /has lost files/,
  },
  'files-deleted-on-all': {
    plant: async site => {
      for (const member of site.ensemble.members) rmSync(dataOf(member), { recursive: true })
      await logs(site.ensemble.members, /"level":"error"/)
    },
    answers: { leader: 'no' },
    names: /last copy/,
  },
  typo: {
    plant: site =>
      site.editConfig(site.sick, text => text.replace('tickTime=2000', 'tickTime=2ooo')),
    answers: { sick: 'no', leader: 'yes' },
    names: /tickTime=2ooo/,
  },
  'log-folder-added': {
    plant: site =>
      site.editConfig(site.sick, text => `${text}dataLogDir=${site.sick.dataDir}/log\n`),
    answers: { sick: 'no' },
    names: /names other folders/,
  },
  'harmless-edit': {
    plant: site => site.editConfig(site.sick, text => `${text}maxClientCnxns=100\n`),
    answers: { sick: 'yes' },
  },
  'mistyped-server-line': {
    plant: site =>
      site.editConfig(site.sick, text => text.replace(`:${site.leader.ports.quorum}:`, ':2887:')),
    answers: { sick: 'no' },
    names: /After a restart, .* the quorum port/,
  },
  'tls-turned-off': {
    plant: site => site.editConfig(site.sick, text => text.replace('sslQuorum=true', '')),
    answers: { sick: 'no' },
    names: /After a restart/,
  },
  'other-myid': {
    plant: site => writeFileSync(join(site.sick.dataDir, 'myid'), `${site.other.id}\n`),
    answers: { sick: 'no' },
    names: /myid|clientPort/,
  },
  'far-behind': {
    plant: async site => {
      site.disks.of(site.sick).slowDown(site.sick.server.pid, { bytes: 200_000 })
      const client = await site.leader.connect()
      for (let i = 0; i < 250; i++) ok(await client.setData('/', new Uint8Array(100_000)))
      await client.close()
    },
    answers: { other: 'no' },
    names: /behind|hangs/,
    pauseMaxMs: 2000,
  },
  ...START_MISTAKES,
}
