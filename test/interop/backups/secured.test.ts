/** The archiver proves itself to the leader as a member does, from a member's zoo.cfg. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { APACHE, type MemberPlan, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { jaasFile } from '../harness/jaas.ts'
import { Kdc, withKeytab } from '../harness/kdc.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { ArchiverProcess } from './commands.ts'

const PRINCIPAL = 'zkquorum/127.0.0.1'

const cfg = {
  ...pemStores('ssl.quorum.', 'member', AUTHORITY.issue({ name: 'member', ...LOCALHOST })),
  sslQuorum: true,
  standaloneEnabled: false,
  'fips-mode': false,
  'quorum.auth.enableSasl': true,
  'quorum.auth.learnerRequireSasl': true,
  'quorum.auth.serverRequireSasl': true,
  'quorum.auth.kerberos.servicePrincipal': PRINCIPAL,
}

function archive(plan: MemberPlan, jvm: Readonly<Record<string, string>>): Promise<void> {
  return withEnsemble([plan], { cfg, jvm }, async ensemble => {
    const folder = mkdtempSync(join(tmpdir(), 'zkcluster-backups-'))
    const [port = 0] = await freePorts(1)
    const flags = Object.entries(jvm).map(([key, value]) => `-D${key}=${value}`)
    const args = ['--interval=0.2s', folder, ensemble.member(1).server.configFile]
    const archiver = new ArchiverProcess(args, { JVMFLAGS: flags.join(' ') }, port, folder)
    archiver.start()
    try {
      await archiver.reaches(0n)
      await archiver.copy('second-link')
    } finally {
      await archiver.end('SIGKILL')
      rmSync(folder, { recursive: true })
    }
  })
}

const passwords = jaasFile({
  QuorumServer: { user_member: 'made-up' },
  QuorumLearner: { username: 'member', password: 'made-up' },
})

void test("TLS and a password, to Apache's leader", () =>
  archive(APACHE, { 'java.security.auth.login.config': passwords }))

void test('TLS and Kerberos, to our leader', () =>
  Kdc.during({}, async kdc => {
    const section = withKeytab(PRINCIPAL, await kdc.add(PRINCIPAL))
    await archive(OURS, kdc.properties({ QuorumServer: section, QuorumLearner: section }))
  }))
