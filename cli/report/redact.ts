/**
 * Removes secrets from what `zk report` collects. Members already leave theirs out. These rules are
 * for the other sources, such as log files and Kubernetes objects, and are applied to everything.
 */

const HIDDEN = '(hidden)'
const SECRET_NAME = String.raw`[\w.-]{0,80}(?:pass(?:word|wd|phrase)?|secret|token|digest|_auth|_key|credentials?)s?`
/** The advice of `zk doctor` quotes this setting, whose value is no password. */
const PASSWORD_MODE = String.raw`(?:session\.|(?<=session)\.|(?<=session\.))passwords=(?:secret|public)(?![^\s"\\])`

const RULES: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z ]*PRIVATE KEY-----[^"]*?(?:-----END [A-Z ]*-----|(?=")|$)/g, HIDDEN],
  // The login and the query of a URL.
  [/(:\/\/)[^\s"]{0,500}@/g, `$1${HIDDEN}@`],
  [/(:\/\/[^\s"?]{0,500}\?)[^\s"\\]+/g, `$1${HIDDEN}`],
  // The hash in a digest id, from which a weak password can be guessed.
  [/:[A-Za-z0-9+/]{27,86}={1,2}/g, `:${HIDDEN}`],
  // A line of zoo.cfg that resembles no key may be a piece of a secret.
  [
    /(?<="warning":"| warning="|^Warning: )[^"\n]*( in zoo\.cfg has no effect)(?!;)/gm,
    'an unknown key$1',
  ],
  // Fields in JSON, and lines of YAML. The token of `spec.recover` only names the state of the
  // disks, and the command that the operator recommends doesn't work without it.
  [
    new RegExp(
      String.raw`(?<!"recover":\{"member":"[\w.-]{1,63}",)("${SECRET_NAME}" ?: ?")(?:[^"\\\n]|\\.)*`,
      'gi',
    ),
    `$1${HIDDEN}`,
  ],
  [new RegExp(String.raw`^( *${SECRET_NAME}: )\S+$`, 'gim'), `$1${HIDDEN}`],
  // Assignments in properties, Java options, variables and JAAS files.
  [
    new RegExp(
      String.raw`\b(?!${PASSWORD_MODE})((?:${SECRET_NAME}|user_[\w.@-]{1,80}) ?= ?)(?:\\?"[^"\n]*"(?![,}:])|'[^'\n]*'|[^\s"\\]+)`,
      'gi',
    ),
    `$1${HIDDEN}`,
  ],
]

export function redactText(text: string): string {
  return RULES.reduce(
    (result, [pattern, replacement]) => result.replace(pattern, replacement),
    text,
  )
}

/** Applies `redactText` to all strings in a JSON value. */
export function redactedJson(value: unknown): string {
  const redact = (_key: string, each: unknown): unknown =>
    typeof each === 'string' ? redactText(each) : each
  return `${JSON.stringify(value, redact, 2)}\n`
}

/** Redacts a log, and drops the lines of the audit log, which list ACLs and every changed path. */
export function redactLog(text: string): string {
  const isAudit = /"event":"audit"|^\S+ [A-Z]+ +audit /
  const isApacheAudit = (line: string): boolean => line.includes('\toperation=')
  return redactText(
    text
      .split('\n')
      .filter(line => !isAudit.test(line) && !isApacheAudit(line))
      .join('\n'),
  )
}

/** The fields of Kubernetes objects in which users can write anything. */
const FREE_TEXT: ReadonlySet<string> = new Set([
  'annotations',
  'serviceAccountAnnotations',
  'args',
  'command',
  'httpHeaders',
  'options',
  'mountOptions',
  'volumeAttributes',
])

/**
 * Hides the free text and the values of variables in a Kubernetes object. `shownSetting` returns
 * what may be shown of a value in `spec.config`, or undefined if it doesn't know the key.
 */
export function redactObject(
  value: unknown,
  shownSetting: (name: string, value: string) => string | undefined,
): unknown {
  const visit = (each: unknown, key: string, parent: string): unknown => {
    if (FREE_TEXT.has(key) || (parent === 'env' && key === 'value')) return HIDDEN
    if (parent === 'config') return shownSetting(key, String(each)) ?? HIDDEN
    if (Array.isArray(each)) return each.map(item => visit(item, key, parent))
    if (typeof each !== 'object' || each === null) return each
    const fields = Object.entries(each).filter(([name]) => name !== 'managedFields')
    return Object.fromEntries(fields.map(([name, field]) => [name, visit(field, name, key)]))
  }
  return visit(value, '', '')
}
