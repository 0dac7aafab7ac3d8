/**
 * Rereads the JAAS file of a running member, so that passwords can change without a restart. The
 * JAAS file is interpreted with the settings that the member started with, and no other file is
 * read. That is deliberate: other files may have changed since the start, and an error in one of
 * them must never keep a revoked password valid.
 */
import { buildClientLogins, buildQuorumSasl } from './build-security.ts'
import type { ClientLogins, JaasFile, QuorumSaslConfig } from './config.ts'
import type { ReadFile } from './ensemble.ts'
import type { SystemPropertyLookup } from './jaas.ts'
import type { ParsedSettings } from './keys.ts'
import { ConfigFindings } from './problems.ts'
import { SaslSections } from './sasl-users.ts'

export class JaasFileReader implements JaasFile {
  readonly #settings: ParsedSettings
  readonly #propertyOf: SystemPropertyLookup

  constructor(settings: ParsedSettings, propertyOf: SystemPropertyLookup) {
    this.#settings = settings
    this.#propertyOf = propertyOf
  }

  readClients(readFile: ReadFile): ClientLogins {
    return this.#read(readFile, (sections, findings) => {
      const logins = buildClientLogins(this.#settings, sections, findings)
      if (sections.isRead && logins.users === undefined) {
        findings.problem('the section with the passwords of clients is missing')
      }
      return logins
    })
  }

  readClientNames(readFile: ReadFile): ReadonlySet<string> | undefined {
    const { path, section } = this.#settings.auth.sasl
    const sections = new SaslSections(path, readFile, this.#propertyOf, new ConfigFindings())
    return sections.userNamesOf(section)
  }

  readMembers(readFile: ReadFile): QuorumSaslConfig {
    return this.#read(readFile, sections => buildQuorumSasl(this.#settings, sections))
  }

  #read<T>(readFile: ReadFile, build: (sections: SaslSections, findings: ConfigFindings) => T): T {
    const findings = new ConfigFindings()
    const { path } = this.#settings.auth.sasl
    const result = build(new SaslSections(path, readFile, this.#propertyOf, findings), findings)
    findings.throwIfAny()
    return result
  }
}
