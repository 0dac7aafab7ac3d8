/** Reads SASL users, logins and Kerberos keytabs from the JAAS file (client.md "SASL"). */

import type { KerberosLogin, KerberosService } from '../../lib/kerberos/ports.ts'
import { invalidPathReason } from '../../lib/wire/paths.ts'
import type { ClientLogins, SaslLogin, SaslUsers } from './config.ts'
import type { ReadFile } from './ensemble.ts'
import {
  expandSystemProperties,
  JaasError,
  type JaasSections,
  MissingProperty,
  parseJaas,
  type SystemPropertyLookup,
} from './jaas.ts'
import { type ConfigFindings, formatSetting } from './problems.ts'
import { Secret } from './secret.ts'

export const JAAS_KEY = 'java.security.auth.login.config'
const USER_PREFIX = 'user_'
const PREVIOUS_PREFIX = 'previous_'
const CERTIFICATE_PREFIX = 'certificate_'
const SUBTREES_PREFIX = 'subtrees_'
/** Where Java looks for a keytab that the section does not name, on most machines. */
const DEFAULT_KEYTAB = '/etc/krb5.keytab'

/**
 * The JAAS file of a member. Some methods have a parameter `neededBy`. It is the configuration key
 * that requires the section, and appears in error messages.
 */
export class SaslSections {
  /** The path of the file, or undefined if there is none. */
  readonly path: string | undefined
  /** The system properties from which the file takes passwords, as `${name}`. */
  readonly passwordProperties: Set<string> = new Set()
  readonly #sections: JaasSections | undefined
  readonly #propertyOf: SystemPropertyLookup
  readonly #findings: ConfigFindings

  /** `given` is the value of JAAS_KEY. Without it, there are no sections. */
  constructor(
    given: string | undefined,
    readFile: ReadFile,
    propertyOf: SystemPropertyLookup,
    findings: ConfigFindings,
  ) {
    this.#propertyOf = propertyOf
    this.#findings = findings
    this.path = given === undefined ? undefined : this.#pathOf(given)
    this.#sections = this.path === undefined ? undefined : read(this.path, readFile, findings)
  }

  /**
   * Extracts the file path from the value of the system property `JAAS_KEY`. As in Java, the value
   * may be a `file:` URL. It may also start with an extra `=`, as in `-Dname==path`, which tells
   * Java to read no other JAAS file.
   */
  #pathOf(given: string): string {
    const path = given.replace(/^=/, '')
    try {
      return expandSystemProperties(path, this.#propertyOf).replace(/^file:(\/\/(?=\/))?/, '')
    } catch (error) {
      if (!(error instanceof MissingProperty)) throw error
      this.#findings.problem(`${formatSetting(JAAS_KEY, given)}: ${error.message}`)
      return path
    }
  }

  /**
   * Whether the file was read. It is false if no file is configured, or if the file is missing or
   * invalid, which has then been reported.
   */
  get isRead(): boolean {
    return this.#sections !== undefined
  }

  /** Names of the sections, for messages. */
  get names(): string {
    return [...(this.#sections?.keys() ?? [])].join(', ') || 'no section at all'
  }

  has(section: string): boolean {
    return this.#sections?.has(section) === true
  }

  /**
   * Checks whether a section uses the Kerberos login module. For any other login module, Apache
   * ignores the module's class name and reads only its options.
   */
  isKerberos(section: string): boolean {
    return this.#kerberosOptions(section) !== undefined
  }

  /** Reads the principal and keytab with which a Kerberos section accepts tickets. */
  serviceOf(section: string): KerberosService | undefined {
    const { principal, keytab } = this.#kerberosOf(section)
    if (principal !== undefined && keytab !== undefined) {
      return { principal: principal === '*' ? undefined : principal, keytab }
    }
    this.#problem(section, 'expected useKeyTab=true keyTab="<path>" principal="<service>/<host>"')
    return undefined
  }

  /**
   * Reads where a Kerberos section gets its tickets. A keytab takes precedence over a ticket cache.
   */
  kerberosLoginOf(section: string): KerberosLogin | undefined {
    const { usesCache, ...login } = this.#kerberosOf(section)
    if (login.keytab !== undefined && login.principal !== undefined) return login
    if (usesCache) return { ...login, keytab: undefined }
    const keytab = 'useKeyTab=true keyTab="<path>" principal="<name>"'
    this.#problem(section, `expected ${keytab}, or useTicketCache=true`)
    return undefined
  }

  #kerberosOptions(section: string): ReadonlyMap<string, string> | undefined {
    return this.#sections?.get(section)?.find(({ className }) => className.includes('Krb5'))
      ?.options
  }

  #kerberosOf(section: string): KerberosLogin & { readonly usesCache: boolean } {
    const option = (name: string): string | undefined => {
      const value = this.#kerberosOptions(section)?.get(name)
      return value === undefined ? undefined : this.#expand(section, value)
    }
    const isOn = (name: string): boolean => option(name)?.toLowerCase() === 'true'
    const pathOf = (text: string): string => text.replace(/^(WR)?FILE:(\/\/(?=\/))?/i, '')
    return {
      principal: option('principal'),
      keytab: isOn('useKeyTab') ? pathOf(option('keyTab') ?? DEFAULT_KEYTAB) : undefined,
      ticketCache: option('ticketCache'),
      usesCache: isOn('useTicketCache'),
    }
  }

  /** Reads `user_<name>="<password>"` for every user that may authenticate. */
  usersOf(section: string, neededBy: string): SaslUsers {
    const options = this.#optionsOf(section, neededBy)
    const users = this.#passwordsOf(section, USER_PREFIX)
    if (options !== undefined && users.size === 0) {
      this.#problem(section, 'there is no user; expected user_<name>="<password>" for each')
    }
    return users
  }

  /** Lists the users of a section with passwords. Returns undefined if there is no such section. */
  userNamesOf(section: string): ReadonlySet<string> | undefined {
    if (!this.has(section) || this.isKerberos(section)) return undefined
    const options = [...this.#presentOptions(section).keys()]
    const users = options.filter(name => name.startsWith(USER_PREFIX))
    return new Set(users.map(name => name.slice(USER_PREFIX.length)))
  }

  /** Reads `previous_<name>="<password>"`, which Apache ignores. */
  previousPasswordsOf(section: string): SaslUsers {
    return this.#passwordsOf(section, PREVIOUS_PREFIX)
  }

  /** Reads `subtrees_<name>="<path>,<path>"`, which Apache ignores. */
  subtreesOf(section: string): ReadonlyMap<string, readonly string[]> {
    const options = this.#presentOptions(section)
    const subtrees = new Map<string, readonly string[]>()
    for (const [name, value] of options) {
      if (!name.startsWith(SUBTREES_PREFIX)) continue
      const user = name.slice(SUBTREES_PREFIX.length)
      const paths = value === '' ? [] : value.split(',').map(path => path.trim())
      if (paths.some(path => invalidPathReason(path) !== undefined)) {
        this.#problem(section, `${name}: expected paths between commas, such as "/a,/b/c"`)
      }
      // Report a `subtrees_<name>` option for a user who doesn't exist. The name may be a typo, and
      // the intended user would then have no subtree restriction at all.
      if (!options.has(USER_PREFIX + user)) {
        this.#problem(section, `${name}: expected ${USER_PREFIX}${user} beside it`)
      }
      subtrees.set(user, paths)
    }
    return subtrees
  }

  /** Reads `"certificate_<subject>"="<user>"` and `userCertificates`, which Apache ignores. */
  certificatesOf(section: string): ClientLogins['certificates'] {
    const options = this.#presentOptions(section)
    const users = [...options]
      .filter(([name]) => name.startsWith(CERTIFICATE_PREFIX) && name !== CERTIFICATE_PREFIX)
      .map(([name, user]) => [name.slice(CERTIFICATE_PREFIX.length), user] as const)
    return { users: new Map(users), reservedSuffix: options.get('userCertificates') }
  }

  /** Reads `revision="<number>"`, which Apache ignores. */
  revisionOf(section: string): number | undefined {
    const text = this.#presentOptions(section).get('revision') ?? ''
    return /^\d{1,15}$/.test(text) ? Number(text) : undefined
  }

  #passwordsOf(section: string, prefix: string): SaslUsers {
    return new Map(
      [...this.#presentOptions(section)]
        .filter(([name]) => name.startsWith(prefix))
        .map(([name, value]) => [name.slice(prefix.length), this.#password(section, name, value)]),
    )
  }

  #presentOptions(section: string): ReadonlyMap<string, string> {
    return new Map(this.#sections?.get(section)?.flatMap(({ options }) => [...options]))
  }

  /**
   * Reads `username="<name>"` and `password="<password>"`, with which this member logs in to other
   * members.
   */
  loginOf(section: string, neededBy: string): SaslLogin | undefined {
    const options = this.#optionsOf(section, neededBy)
    if (options === undefined) return undefined
    const [user, password] = [options.get('username'), options.get('password')]
    if (user !== undefined && password !== undefined) {
      return {
        user: this.#expand(section, user),
        password: this.#password(section, 'password', password),
      }
    }
    this.#problem(section, 'expected both username="<name>" and password="<password>"')
    return undefined
  }

  #password(section: string, option: string, value: string): Secret {
    const propertyOf: SystemPropertyLookup = name => {
      this.passwordProperties.add(name)
      return this.#propertyOf(name)
    }
    // The name in `${…}` may be the password itself, or a piece of it.
    const problem = `${option} contains \${name}, which is not a system property; expected -Dname=<value>`
    return new Secret(this.#expand(section, value, propertyOf, problem))
  }

  #expand(
    section: string,
    value: string,
    propertyOf: SystemPropertyLookup = this.#propertyOf,
    problem?: string,
  ): string {
    try {
      return expandSystemProperties(value, propertyOf)
    } catch (error) {
      if (!(error instanceof MissingProperty)) throw error
      this.#problem(section, problem ?? error.message)
      return ''
    }
  }

  /**
   * Returns the options of a section. If it is missing or unusable, reports that and returns
   * undefined.
   */
  #optionsOf(section: string, neededBy: string): ReadonlyMap<string, string> | undefined {
    if (this.path === undefined) {
      this.#findings.problem(
        `${neededBy}: expected -D${JAAS_KEY}=<path of a JAAS file with a section ${section}>`,
        'noJaasFile',
      )
      return undefined
    }
    // The file itself is missing or unreadable, which has been reported.
    if (this.#sections === undefined) return undefined
    if (!this.has(section)) {
      this.#problem(section, `${neededBy} needs it; the file has ${this.names}`)
      return undefined
    }
    return this.#presentOptions(section)
  }

  #problem(section: string, sentence: string): void {
    this.#findings.problem(`${this.path}, section ${section}: ${sentence}`)
  }
}

function read(
  path: string,
  readFile: ReadFile,
  findings: ConfigFindings,
): JaasSections | undefined {
  const text = readFile(path)
  if (text === undefined) {
    findings.problem(`${formatSetting(JAAS_KEY, path)}: expected a file that exists`)
    return undefined
  }
  try {
    return parseJaas(text)
  } catch (error) {
    if (!(error instanceof JaasError)) throw error
    findings.problem(`${path}, ${error.message}`)
    return undefined
  }
}
