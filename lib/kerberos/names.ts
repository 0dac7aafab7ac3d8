/** Principals, and the ids that they have in ACLs (kerberos.md "Ids in ACLs"). */

export interface Principal {
  readonly service: string
  /** The host part. It is undefined for a principal with one component, such as a user. */
  readonly host: string | undefined
  readonly realm: string
}

/** Parses `name@REALM` or `service/host@REALM`. Returns undefined for any other text. */
export function parsePrincipal(text: string): Principal | undefined {
  const [, service, host, realm] = /^([^/@]*)(?:\/([^/@]*))?@([^/@]*)$/.exec(text) ?? []
  return service === undefined || realm === undefined ? undefined : { service, host, realm }
}

/** Replaces `_HOST` in `service/_HOST[@REALM]` with the host name in lower case. */
export function expandHostPlaceholder(pattern: string, host: string): string {
  return pattern.replace(/(?<=^[^/]*\/)_HOST(?=@|$)/, () => host.toLowerCase())
}

/**
 * One rule of `security.auth_to_local`. Returns undefined if the rule doesn't match the principal.
 */
type Rule = (principal: Principal, defaultRealm: string) => string | undefined

export type NameRules = readonly Rule[]

/** Thrown for rules that can't be parsed. The message quotes the invalid part. */
export class RuleError extends Error {}

const FORMAT = /\[(?<count>\d+):(?<format>[^\]]*)\]/.source
const FILTER = /\((?<filter>[^)]*)\)/.source
const SUBSTITUTION = /s\/(?<from>[^/]*)\/(?<to>[^/]*)\/(?<all>g)?/.source
const RULE = new RegExp(`\\s*(?:DEFAULT|RULE:${FORMAT}(?:${FILTER})?(?:${SUBSTITUTION})?)`, 'y')

const DEFAULT: Rule = ({ service, realm }, defaultRealm) => {
  return realm === defaultRealm ? service : undefined
}

/** Throws RuleError. */
export function parseNameRules(text: string): NameRules {
  const rules: Rule[] = []
  const end = text.trimEnd().length
  for (let at = 0; at < end; at = RULE.lastIndex) {
    RULE.lastIndex = at
    const groups = RULE.exec(text)?.groups
    if (groups === undefined) {
      const form = 'DEFAULT or RULE:[n:format](regex)s/from/to/g'
      throw new RuleError(`"${text.slice(at).trim()}" is no rule; expected ${form}`)
    }
    rules.push(groups['count'] === undefined ? DEFAULT : ruleOf(groups))
  }
  return rules
}

function ruleOf(parts: Readonly<Record<string, string | undefined>>): Rule {
  const { count, format = '', filter = '[^]*', from, to = '', all = '' } = parts
  const whole = new RegExp(`^(?:${patternOf(filter, '').source})$`)
  const replaced = from === undefined ? undefined : patternOf(from, all)
  // Convert the rule's replacement string from Java's syntax to JavaScript's. Java writes the whole
  // match as $0, and escapes literal characters with a backslash.
  const replacement = to.replaceAll(/\\(.)|\$0/g, (_, literal?: string) => {
    return literal === undefined ? '$&' : literal.replace('$', '$$$$')
  })
  const missing = format.match(/\$\d*/g)?.find(n => n === '$' || Number(n.slice(1)) > Number(count))
  if (missing !== undefined) {
    throw new RuleError(`[${count}:${format}] has ${missing}; expected $0 to $${count}`)
  }
  return ({ service, host, realm }) => {
    const values = host === undefined ? [realm, service] : [realm, service, host]
    if (values.length - 1 !== Number(count)) return undefined
    const name = format.replaceAll(/\$(\d+)/g, (_, n: string) => values[Number(n)] ?? '')
    if (!whole.test(name)) return undefined
    return replaced === undefined ? name : name.replace(replaced, replacement)
  }
}

/**
 * Matches syntax that only Java's regular expressions have. JavaScript would silently read it as
 * ordinary characters.
 */
const JAVA_ONLY = /(?<!\\)(?:\\\\)*(\\[pPQAZzGhHRVXae])|\[[^\]]*(&&)/

function patternOf(text: string, flags: string): RegExp {
  const [, escape, intersection] = JAVA_ONLY.exec(text) ?? []
  const own = escape ?? intersection
  if (own !== undefined) {
    throw new RuleError(`${own} in "${text}" is Java's own; expected characters and classes`)
  }
  const isCaseless = text.startsWith('(?i)')
  try {
    return isCaseless ? new RegExp(text.slice(4), `${flags}i`) : new RegExp(text, flags)
  } catch {
    throw new RuleError(`"${text}" cannot be read; expected a regular expression`)
  }
}

export interface PrincipalNaming {
  readonly rules: NameRules
  readonly removesHost: boolean
  readonly removesRealm: boolean
}

/**
 * Returns the ACL id of an authenticated principal. If no rule gives a short name, the id is the
 * full principal.
 */
export function aclIdOfPrincipal(
  text: string,
  naming: PrincipalNaming,
  defaultRealm: string,
): string {
  const principal = parsePrincipal(text)
  const name = principal && shortNameOf(principal, naming.rules, defaultRealm)
  if (principal === undefined || name === undefined) return text
  const host = naming.removesHost || principal.host === undefined ? '' : `/${principal.host}`
  return name + host + (naming.removesRealm ? '' : `@${principal.realm}`)
}

function shortNameOf(
  principal: Principal,
  rules: NameRules,
  defaultRealm: string,
): string | undefined {
  for (const rule of rules) {
    const name = rule(principal, defaultRealm)
    if (name !== undefined) return /[/@]/.test(name) ? undefined : name
  }
  return undefined
}
