import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { Config } from './config.ts'
import { ConfigError } from './problems.ts'
import { parseZooCfg } from './zoo-cfg.ts'

const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule'
const KERBEROS = 'com.sun.security.auth.module.Krb5LoginModule required'
const KEYTAB = `${KERBEROS} useKeyTab=true storeKey=true keyTab="/zk.keytab" principal="zk/a@R"`
const PATH = '/conf/jaas.conf'
const SERVER = `Server { ${MODULE} required user_super="adminpw" user_bob="sec\\"ret" user_jörg="x"; };\n`
const MEMBERS = `
// Members among themselves.
QuorumServer {
  ${MODULE} required
  user_zkq="secretpw";
};
/* As whom
   they connect */
QuorumLearner { ${MODULE} required username="zkq" password="secretpw"; };
`
const QUORUM = `initLimit=5
syncLimit=2
server.1=a:2888:3888
server.2=b:2888:3888
server.3=c:2888:3888
quorum.auth.enableSasl=true
`

interface Outcome {
  readonly config?: Config
  readonly problems: readonly string[]
  /** Problems and warnings. */
  readonly message?: string
}

/** `jaas` is undefined if no file is configured. */
function read(
  lines: string,
  jaas: string | undefined,
  more: Readonly<Record<string, string>> = {},
): Outcome {
  const files: Record<string, string | undefined> = { '/d/myid': '1', [PATH]: jaas }
  const file = { 'java.security.auth.login.config': PATH }
  const properties = Object.entries({ ...(jaas === undefined ? {} : file), ...more })
  try {
    const config = parseZooCfg({
      text: `dataDir=/d\nclientPort=1\n${lines}`,
      path: undefined,
      systemProperties: new Map(properties),
      readFile: path => files[path],
    })
    return { config, problems: [] }
  } catch (error) {
    ok(error instanceof ConfigError)
    return { problems: error.problems, message: error.message }
  }
}

function configOf(lines: string, jaas: string): Config {
  const { config, problems } = read(lines, jaas)
  ok(config !== undefined, problems.join('\n'))
  return config
}

test('users of clients are in the section Server, and those of members in two others', () => {
  const config = configOf(QUORUM, SERVER + MEMBERS)
  equal(config.auth.sasl.users?.get('bob')?.reveal(), 'sec"ret')
  equal(config.auth.sasl.users?.get('jörg')?.reveal(), 'x')
  equal(config.quorum?.sasl.users.get('zkq')?.reveal(), 'secretpw')
  equal(config.quorum?.sasl.login?.user, 'zkq')
  equal(config.quorum?.sasl.login?.password.reveal(), 'secretpw')
  const { users, ...sasl } = config.auth.sasl
  const shown = JSON.stringify([sasl, [...(users ?? [])], config.quorum?.sasl])
  for (const secret of ['adminpw', 'sec\\"ret', 'secretpw']) ok(!shown.includes(secret), secret)
})

test('a file with only sections for members enables no SASL for clients', () => {
  equal(configOf(QUORUM, MEMBERS).auth.sasl.users, undefined)
  // The file may exist before SASL is enabled.
  const { auth, warnings } = configOf('', MEMBERS)
  equal(auth.sasl.users, undefined)
  match(warnings.join(), /clients have no SASL, .+ lacks the section Server; it has QuorumServer, /)
})

test('a file that cannot be read is not said to lack a section', () => {
  const { problems, message } = read('', `${SERVER}Client { ${MODULE} }`)
  match(problems.join(), /line \d+: expected required/)
  equal(message, problems.join())
})

test('system properties are expanded in used sections, as in Java', () => {
  const foreign =
    'Client { com.sun.security.auth.module.Krb5LoginModule required keyTab="${no}"; };'
  const users = 'a="${zk.pw}" user_b="x${{zk.pw}}y" user_c="${open" user_d="${zookeeper.own}${/}"'
  const { config, problems } = read(
    'own=from zoo.cfg',
    `${foreign}\nServer { ${MODULE} required user_${users} useless="\${no}"; };`,
    {
      'zk.pw': 'hush',
      'java.security.auth.login.config': '=file://${etc}/jaas.conf',
      etc: '/conf',
    },
  )
  deepEqual(problems, [])
  const { users: found, path } = config!.auth.sasl
  const passwords = [...found!].map(([name, password]) => `${name} ${password.reveal()}`)
  deepEqual(passwords, ['a hush', 'b x${{zk.pw}}y', 'c ${open', 'd from zoo.cfg/'])
  equal(path, PATH)
})

test('escapes and comments are those of Java', () => {
  const options = String.raw`user_a="\101\60\7411\v" user_b="x//y" / a comment`
  const text = `/ a comment\nServer { ${MODULE} required ${options}\n/* another */; };`
  const users = configOf('', text).auth.sasl.users
  equal(users?.get('a')?.reveal(), 'A0<11\v')
  equal(users?.get('b')?.reveal(), 'x//y')
})

test('placeholders that never close do not delay the start', () => {
  const open = '${'.repeat(300_000)
  const config = configOf('', `Server { ${MODULE} required user_a="${open}"; };`)
  equal(config.auth.sasl.users?.get('a')?.reveal(), open)
})

test('the login module of a section does not matter', () => {
  const kafka = 'org.apache.kafka.common.security.plain.PlainLoginModule'
  const all = (SERVER + MEMBERS).replaceAll(MODULE, kafka)
  const config = configOf(QUORUM, all)
  equal(config.auth.sasl.users?.size, 3)
  equal(config.quorum?.sasl.login?.user, 'zkq')
})

test('the section and the super password can be configured', () => {
  const config = configOf(
    'sasl.serverconfig=Zk\nSASLAuthenticationProvider.superPassword=better',
    SERVER.replace('Server', 'Zk'),
  )
  equal(config.auth.sasl.users?.get('super')?.reveal(), 'better')
  const [warning = ''] = configOf(
    'SASLAuthenticationProvider.superPassword=better',
    SERVER.replace('user_super', 'user_sue'),
  ).warnings
  match(warning, /no user_super in the section Server/)
})

/** Lines of zoo.cfg, the JAAS file, and the only problem that they must cause. */
const REFUSED: readonly (readonly [string, string | undefined, RegExp])[] = [
  [
    'sasl.serverconfig=Zk',
    SERVER,
    /^\/conf\/jaas.conf, section Zk: sasl.serverconfig=Zk needs it; the file has Server$/,
  ],
  ['sasl.serverconfig=Zk', '', /the file has no section at all$/],
  ['', `Server { ${KERBEROS} useTicketCache=true; };`, /Server: expected useKeyTab=true keyTab=/],
  [
    QUORUM,
    `QuorumServer { ${KEYTAB}; }; QuorumLearner { ${KERBEROS}; };`,
    /or useTicketCache=true$/,
  ],
  ['security.auth_to_local=RULE:[1:$1]/L', `Server { ${KEYTAB}; };`, /local: "\/L" is no rule/],
  ['', `Server { ${MODULE} required username="a"; };`, /there is no user; expected user_<name>=/],
  ['', `Server { ${MODULE} user_a="b"; };`, /^\/conf\/jaas.conf, line 1: expected required, req/],
  ['', `Server {\n${MODULE} required\nuser_a="b" };`, /line 3: expected an option, or ;/],
  ['', `Server {\n${MODULE} required\nuser_a="b`, /line 3: .*quotation marks that close$/],
  ['', SERVER.replace(/;\n$/, ''), /line 1: expected ;$/],
  ['', SERVER + SERVER, /line 2: expected a section that comes once$/],
  [
    '',
    `Server { ${MODULE} required user_a="\${zk.pw}"; };`,
    /Server: user_a contains \$\{name\}, which is not a system property; expected -Dname=<value>$/,
  ],
  [
    QUORUM,
    MEMBERS.replace('password=', 'pasword='),
    /section QuorumLearner: expected both username/,
  ],
  [
    'enforce.auth.enabled=true\nenforce.auth.schemes=sasl',
    undefined,
    /names sasl: .* a section Server>$/,
  ],
]

test('an error has its position and the valid form, and no secrets', () => {
  for (const [lines, jaas, expected] of REFUSED) {
    const { problems } = read(lines, jaas)
    const [problem = ''] = problems
    equal(problems.length, 1, `${lines}\n${jaas}\n${problems.join('\n')}`)
    match(problem, expected)
    ok(!/secret|adminpw/.test(problem), problem)
  }
})

test('sections for Kerberos name keytabs or ticket caches, also in FIPS mode', () => {
  const lines =
    'fips-mode=true\nquorum.auth.learnerRequireSasl=true\nsessionRequireClientSASLAuth=true'
  const { auth, quorum, warnings } = configOf(
    QUORUM + lines,
    `Server { ${KERBEROS} useKeyTab="TRUE" keyTab="file:///all.keytab" principal="*"; };
    QuorumServer { ${KEYTAB} debug=false; };
    QuorumLearner { ${KERBEROS} useKeyTab=false keyTab="/no" useTicketCache=true ticketCache="/cc"; };`,
  )
  deepEqual(auth.sasl.service, { principal: undefined, keytab: '/all.keytab' })
  equal(auth.sasl.users, undefined)
  deepEqual(quorum?.sasl.service, { principal: 'zk/a@R', keytab: '/zk.keytab' })
  deepEqual(quorum?.sasl.kerberosLogin, {
    principal: undefined,
    keytab: undefined,
    ticketCache: '/cc',
  })
  deepEqual(
    warnings.filter(each => /SASL|DIGEST/i.test(each)),
    [],
  )
})

test('rules for Kerberos names do not stop a member without Kerberos', () => {
  deepEqual(read('security.auth_to_local=none', SERVER).problems, [])
})

test('passwords work without fips-mode, and host names of members stay unchecked', () => {
  const config = configOf(`${QUORUM}quorum.auth.learnerRequireSasl=true`, SERVER + MEMBERS)
  deepEqual([config.auth.fipsMode, config.tls.quorum.hostnameVerification], [false, false])
  ok(!config.warnings.join().includes('fips-mode'))
})

test('fips-mode=true refuses DIGEST-MD5', () => {
  ok(read('', SERVER, { 'zookeeper.fips-mode': 'true' }).config?.auth.fipsMode)
  const fips = `${QUORUM}fips-mode=true\n`
  const [forMembers = '', forClients = ''] = configOf(fips, SERVER + MEMBERS).warnings.slice(-2)
  match(forMembers, /^quorum.auth.enableSasl=true with fips-mode=true/)
  match(forClients, /^java.security.auth.login.config with fips-mode=true: clients cannot/)
  const { problems } = read(`${fips}quorum.auth.learnerRequireSasl=true`, MEMBERS)
  match(problems.join(), /^quorum.auth.learnerRequireSasl=true: expected fips-mode=false/)
})

test('sessionRequireClientSASLAuth alone decides whether clients must log in', () => {
  for (const isRequired of [false, true]) {
    const { auth } = configOf(`sessionRequireClientSASLAuth=${isRequired}`, SERVER)
    deepEqual(auth.enforce, { enabled: isRequired, schemes: isRequired ? ['sasl'] : [] })
  }
})

test('sessionRequireClientSASLAuth overrides enforce.auth.schemes, with a warning', () => {
  const other = 'enforce.auth.enabled=true\nenforce.auth.schemes=digest\n'
  const config = configOf(`${other}sessionRequireClientSASLAuth=true`, SERVER)
  deepEqual(config.auth.enforce, { enabled: true, schemes: ['sasl'] })
  match(config.warnings.join(), /enforce.auth.schemes has no effect with it/)
  deepEqual(configOf(other, SERVER).auth.enforce.schemes, ['digest'])
})

test('SASL between members needs a JAAS file with both sections', () => {
  const { problems } = read(QUORUM, undefined)
  deepEqual(problems, [
    'quorum.auth.enableSasl=true: expected -Djava.security.auth.login.config=' +
      '<path of a JAAS file with a section QuorumServer>',
    'quorum.auth.enableSasl=true: expected -Djava.security.auth.login.config=' +
      '<path of a JAAS file with a section QuorumLearner>',
  ])
})

test('a user has the subtrees and the previous password of the section, and a typo frees no one', () => {
  const jaas = (more: string) =>
    `Server { ${MODULE} required user_a="1"; ${MODULE} required user_b="2" ${more}; };`
  const { sasl } = configOf(
    '',
    jaas('subtrees_a="/x, /y" subtrees_b="" previous_b="old" revision="7"'),
  ).auth
  deepEqual(Object.fromEntries(sasl.subtrees), { a: ['/x', '/y'], b: [] })
  deepEqual(
    [sasl.users?.size, sasl.previousPasswords.get('b')?.reveal(), sasl.revision],
    [2, 'old', 7],
  )
  match(read('', jaas('subtrees_c="/x"')).problems.join(), /expected user_c beside it/)
  match(read('', jaas('subtrees_a="/x,y"')).problems.join(), /expected paths/)
})

test('a JAAS file that is missing prevents the start', () => {
  const { problems } = read('', undefined, { 'java.security.auth.login.config': PATH })
  match(problems.join(), /expected a file that exists/)
})

test('a member can log in with a keytab while it still accepts passwords', () => {
  const { sasl } = configOf(
    QUORUM,
    `QuorumServer { ${MODULE} required user_a="1"; }; QuorumLearner { ${KEYTAB} useTicketCache=true; };`,
  ).quorum!
  deepEqual([sasl.users.size, sasl.kerberosLogin?.keytab], [1, '/zk.keytab'])
})

test('an empty system property does not become an empty password', () => {
  const { problems } = read('', `Server { ${MODULE} required user_a="\${pw}"; };`, { pw: '' })
  match(problems.join(), /user_a contains .*expected -Dname=<value>/)
})
