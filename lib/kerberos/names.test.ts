/** test/interop/kerberos/clients.ts compares ids with those of Apache. */
import { equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { aclIdOfPrincipal, expandHostPlaceholder, parseNameRules } from './names.ts'

/** Rules, principal, and its id without host and realm. */
const IDS: readonly (readonly [string, string, string])[] = [
  ['DEFAULT', 'hbase/rs1@R', 'hbase'],
  ['DEFAULT', 'alice@R', 'alice'],
  ['DEFAULT', 'alice@OTHER', 'alice@OTHER'],
  ['DEFAULT', 'a/b/c@R', 'a/b/c@R'],
  ['DEFAULT', 'alice\\@x@R', 'alice\\@x@R'],
  ['', 'alice@R', 'alice@R'],
  ['RULE:[2:$1@$0](hbase@R)s/.*/svc/ DEFAULT', 'hbase/rs1@R', 'svc'],
  ['RULE:[2:$1@$0](base@R)s/.*/svc/DEFAULT', 'hbase/rs1@R', 'hbase'],
  ['RULE:[1:$1](a|b)s/.*/svc/ DEFAULT', 'ab@R', 'ab'],
  ['RULE:[1:$1@$0](.*@AD)s/@.*//\nDEFAULT', 'alice@AD', 'alice'],
  ['RULE:[1:$1@$0] DEFAULT', 'alice@R', 'alice@R'],
  ['RULE:[2:$2-$1]s/a/o/g', 'papa/mama@X', 'momo-popo'],
  ['RULE:[1:$1]s/(?i)(AL)ice/$0-$1\\$1/', 'alice@X', 'alice-al$1'],
]

test('the first rule that fits gives the name; without one the id is the principal', () => {
  for (const [text, principal, id] of IDS) {
    const naming = { rules: parseNameRules(text), removesHost: true, removesRealm: true }
    equal(aclIdOfPrincipal(principal, naming, 'R'), id, `${text} for ${principal}`)
  }
})

test('host and realm stay unless they are removed', () => {
  const rules = parseNameRules('RULE:[2:svc]')
  equal(
    aclIdOfPrincipal('a/h@R', { rules, removesHost: false, removesRealm: false }, 'R'),
    'svc/h@R',
  )
  equal(aclIdOfPrincipal('a/h@R', { rules, removesHost: true, removesRealm: false }, 'R'), 'svc@R')
  equal(aclIdOfPrincipal('a/h@R', { rules, removesHost: false, removesRealm: true }, 'R'), 'svc/h')
})

test('rules that would give other names than in Java are refused', () => {
  throws(() => parseNameRules('DEFAULT RULE:[1:$1]s/a/b//L'), /"\/L" is no rule/)
  throws(() => parseNameRules('RULE:[1:$2]'), /has \$2; expected \$0 to \$1/)
  throws(() => parseNameRules('RULE:[1:$1](\\p{Lower}+)'), /\\p in .* is Java's own/)
  throws(() => parseNameRules('RULE:[1:$1](a++)'), /cannot be read/)
})

test('_HOST stands for the host in lower case', () => {
  equal(expandHostPlaceholder('zk/_HOST', 'ZK1.Example'), 'zk/zk1.example')
  equal(expandHostPlaceholder('zk/_HOST@R', 'a'), 'zk/a@R')
  equal(expandHostPlaceholder('zk/_HOSTS', 'a'), 'zk/_HOSTS')
})

test('a rule applies only to principals with its number of components', () => {
  const naming = {
    rules: parseNameRules('RULE:[1:user] RULE:[2:service]'),
    removesHost: true,
    removesRealm: true,
  }
  equal(aclIdOfPrincipal('a/h@R', naming, 'R'), 'service')
  equal(aclIdOfPrincipal('a@R', { ...naming, rules: naming.rules.toReversed() }, 'R'), 'user')
})
