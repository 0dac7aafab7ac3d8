/**
 * Reads the part of Java's command line that has a meaning here: `-Dname=value`. Many
 * administrators set system properties like this, in variables that zkServer.sh or the JVM itself
 * reads.
 */
import type { ConfigFindings } from './problems.ts'
import { quotableName, quotableValue, soundsSecret } from './secret-typos.ts'

/** Variables that configure or monitor a Java process, and what to use instead. */
const JAVA_ONLY: readonly (readonly [string, string])[] = [
  ['ZK_SERVER_HEAP', 'it sizes a Java heap; limit the memory of the process or its container'],
  ['JMXPORT', 'there is no JMX; read the metrics from the AdminServer or Prometheus'],
]

/** The variables that the JVM and the `java` launcher read before the command line. */
const BEFORE_COMMAND: readonly string[] = ['JAVA_TOOL_OPTIONS', 'JDK_JAVA_OPTIONS']
/**
 * The variables that override those in `BEFORE_COMMAND`. zkServer.sh puts the first two on the
 * command line, and the JVM reads the last one after the command line.
 */
const FROM_COMMAND: readonly string[] = ['SERVER_JVMFLAGS', 'JVMFLAGS', '_JAVA_OPTIONS']

/**
 * The environment variables that may contain `-D` flags without causing a warning. The member
 * doesn't read CLIENT_JVMFLAGS, but that variable is included because zkCli.sh reads it.
 */
const READ: ReadonlySet<string> = new Set([...BEFORE_COMMAND, ...FROM_COMMAND, 'CLIENT_JVMFLAGS'])
/** Matches a `-D` flag that sets a system property of a ZooKeeper server. */
const OURS = /(^|[\s"'])-D(zookeeper\.|jute\.|java\.security\.auth\.login\.config)/
/** Matches the common options of the JVM itself. */
const JAVA_OPTION = /^-(X(m[snx]|ss|X:|log)|-add-|(server|ea)$|javaagent:|agentlib:|verbose)/

/**
 * Returns the system properties that environment variables set. The variables are read in the same
 * order as in a JVM, and the last value of a property wins. `ZOO_DATADIR_AUTOCREATE_DISABLE=1` also
 * sets a property, as it does in Apache's zkServer.sh.
 */
export function systemPropertiesOf(
  environment: ReadonlyMap<string, string>,
  findings: ConfigFindings,
): ReadonlyMap<string, string> {
  const properties = new Map<string, string>()
  const takeAll = (variables: readonly string[]): void => {
    for (const variable of variables) {
      takeFlags(variable, environment.get(variable) ?? '', properties, findings)
    }
  }
  takeAll(BEFORE_COMMAND)
  if (environment.get('ZOO_DATADIR_AUTOCREATE_DISABLE') === '1') {
    properties.set('zookeeper.datadir.autocreate', 'false')
  }
  takeAll(FROM_COMMAND)
  for (const [variable, text] of environment) {
    if (READ.has(variable) || !OURS.test(text)) continue
    // Don't warn if this variable's text also appears in a variable that we read. That happens when
    // a shell or Kubernetes expands one variable inside another.
    if (FROM_COMMAND.some(each => environment.get(each)?.includes(text))) continue
    findings.warn(`${variable} has no effect; -D flags belong in SERVER_JVMFLAGS`)
  }
  for (const [variable, advice] of JAVA_ONLY) {
    if ((environment.get(variable) ?? '') !== '') findings.warn(`${variable} is ignored: ${advice}`)
  }
  return properties
}

function takeFlags(
  variable: string,
  text: string,
  properties: Map<string, string>,
  findings: ConfigFindings,
): void {
  const words = splitWords(text)
  if (words === undefined) {
    // The text is not shown, because it may contain a password.
    findings.problem(
      `${variable}: a quotation mark is not closed; expected words and "quoted words"`,
    )
    return
  }
  for (const [i, word] of words.entries()) {
    const match = /^-D([^=]+)(?:=(.*))?$/s.exec(word)
    // A blank after `password=`, or inside a password, turns the password into a word of its own.
    const before = words[i - 1] ?? ''
    const continuesValue = before.endsWith('=') || (soundsSecret(before) && !JAVA_OPTION.test(word))
    const mayBeSecret = continuesValue || !/^[-@]/.test(word)
    if (match !== null) properties.set(match[1]!, match[2] ?? '')
    else if (mayBeSecret)
      findings.warn(`${variable}: word ${i + 1} is ignored; is there a blank in a value?`)
    else if (word.startsWith('@'))
      findings.warn(`${variable}: the file ${quotableValue(variable, word)} is not read`)
    else
      findings.warn(
        `${variable}: ${quotableName(word.split(/[=:]/)[0]!)} is meant for Java and ignored`,
      )
  }
}

const QUOTED = /"[^"]*"|'[^']*'/g
const WORD = /(?:"[^"]*"|'[^']*'|[^\s"'])+/g

/**
 * Splits text at blanks; quotation marks of both kinds group words. Returns undefined if a
 * quotation mark isn't closed.
 */
export function splitWords(text: string): string[] | undefined {
  if (/["']/.test(text.replace(QUOTED, ''))) return undefined
  return (text.match(WORD) ?? []).map(word => word.replace(QUOTED, part => part.slice(1, -1)))
}
