import { equal } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { certificateSubjectOf, isDistinguishedName } from './distinguished-name.ts'

/** The subjects that Java 17 gives for these certificates. */
const SUBJECTS = new URL('./testdata/subjects.tsv', import.meta.url)

test('subjects of certificates equal those of Java, and are valid names', () => {
  const lines = readFileSync(SUBJECTS, 'utf8').trimEnd().split('\n')
  equal(lines.length, 9)
  for (const line of lines) {
    const [name = '', certificate = ''] = line.split('\t')
    equal(certificateSubjectOf(Buffer.from(certificate, 'base64')), name)
    equal(isDistinguishedName(name), true, name)
  }
})

test('exactly the names that Java accepts are valid', () => {
  const names = `
    CN=a|cn=a, o=b|CN=a;O=b|CN=|1.2.3=a|1.2.3=#0c0161|CN="a,b"|CN=a+O=b|EMAILADDRESS=a|CN=a=b
    OID.1.2.3=a|SURNAME=x|T=x| CN = a |CN=a\\,b`
  const others = `
    a|=a|XX=a|CN=a,|CN=a,,O=b|E=a|CN=#zz|SN=x|CN=a<b|GN=x|alice@X|CN=a\\`
  const each = (list: string): readonly string[] => list.trim().split(/\||\n +/)
  equal(isDistinguishedName(''), true)
  for (const name of each(names)) equal(isDistinguishedName(name), true, name)
  for (const other of each(others)) equal(isDistinguishedName(other), false, other)
  // A full check would take long.
  equal(isDistinguishedName(`CN=${'a'.repeat(1_000_000)}`), false)
})
