import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { test } from 'node:test'
import {
  Authority,
  type Certificate,
  type Subject,
} from '../../../tools/test-helpers/certificates.ts'
import { judgeCertificate, type TlsSide } from './certificate-path.ts'
import { JAVA_STRENGTH, OPENSSL_STRENGTH, type RequiredStrength } from './weakness.ts'

const NAME = 'authority'
const [old, renewed, untrusted] = [new Authority(NAME), new Authority(NAME), new Authority(NAME)]
const BOTH = [old, renewed]

type Holder = Authority | Certificate

function read({ certificate }: Holder): X509Certificate {
  return new X509Certificate(certificate)
}

/** The subjects on the certificate's path, or the rejection. */
function judge(
  own: Holder,
  trusted: readonly Holder[],
  shown: readonly Holder[] = [],
  side: TlsSide = 'client',
  strength: RequiredStrength = OPENSSL_STRENGTH,
): string | readonly string[] {
  const trust = { authorities: trusted.map(read), strength }
  const verdict = judgeCertificate(read(own), shown.map(read), trust, side)
  if ('rejection' in verdict) return verdict.rejection
  return verdict.path.map(({ subject }) => subject)
}

test('every authority with the right name is tried', () => {
  for (const authority of BOTH) {
    const own = authority.issue({ name: 'alice' })
    deepEqual(judge(own, BOTH), ['CN=alice', 'CN=authority'])
    deepEqual(judge(own, BOTH.toReversed()), ['CN=alice', 'CN=authority'])
  }
  match(String(judge(untrusted.issue({ name: 'alice' }), BOTH)), /^CN=alice is signed by no auth/)
})

test('a certificate with the name of its authority is no authority itself', () => {
  deepEqual(judge(old.issue({ name: NAME }), BOTH), ['CN=authority', 'CN=authority'])
  // `issue` signs with the authority of that name, which is not an authority here.
  const impostor = new Authority(NAME, renewed, { extensions: [] })
  const rejection = judge(impostor.issue({ name: 'mallory' }), BOTH, [impostor])
  equal(rejection, 'CN=authority is no authority')
})

test('every intermediate authority that the peer sent is tried', () => {
  const between = [old, renewed].map(root => new Authority('between', root))
  for (const issuer of between) {
    const own = issuer.issue({ name: 'alice' })
    const path = ['CN=alice', 'CN=between', 'CN=authority']
    deepEqual(judge(own, BOTH, between), path)
    deepEqual(judge(own, BOTH, between.toReversed()), path)
    // A trusted authority need not be a root.
    deepEqual(judge(own, between), path.slice(0, 2))
    match(String(judge(own, BOTH)), /signed by no authority/)
  }
})

test('an invalid path has a reason', () => {
  const constraints = { name: 'basicConstraints', cA: true, critical: true }
  const last = new Authority('last', old, {
    extensions: [{ ...constraints, pathLenConstraint: 0 }],
  })
  const below = new Authority('below', last)
  const unread = { id: '1.2.3.4', critical: true, value: '\x05\x00' }
  const limited = new Authority('limited', old, {
    extensions: [constraints, { id: '2.5.29.30', value: '\x30\x00' }],
  })
  const name = 'alice'
  const cases: readonly [Holder, RegExp, Authority?, Authority?][] = [
    [old.issue({ name, days: -0.5 }), /^CN=alice expired at \S+Z$/],
    [
      old.issue({ name, extensions: [{ name: 'extKeyUsage', serverAuth: true }] }),
      /not for client/,
    ],
    [old.issue({ name, extensions: [{ name: 'keyUsage', cRLSign: true }] }), /not for TLS clients/],
    [old.issue({ name, extensions: [unread] }), /not understood here \(1\.2\.3\.4\)$/],
    [below.issue({ name }), /^CN=last may not vouch for other authorities$/, below, last],
    [limited.issue({ name }), /^CN=limited has an extension .*2\.5\.29\.30/, limited],
  ]
  for (const [own, reason, ...shown] of cases) {
    const issuers = shown.filter(each => each !== undefined)
    match(String(judge(own, BOTH, issuers)), reason)
  }
  const usual = [
    { name: 'keyUsage', digitalSignature: true },
    { name: 'extKeyUsage', clientAuth: true },
  ]
  deepEqual(judge(old.issue({ name, extensions: usual }), BOTH), ['CN=alice', 'CN=authority'])
  deepEqual(judge(last.issue({ name }), BOTH, [last]).length, 3)
})

test('weak keys and signatures are reported, and accepted only as far as in Java', () => {
  const name = 'alice'
  const weak = new Authority(NAME, undefined, { bits: 1024, digest: 'sha1' })
  const cases: readonly [Authority, Partial<Subject>, RegExp, RegExp | undefined][] = [
    [old, { bits: 1024 }, /^CN=alice has an RSA key of 1024 bits, 2048 are needed$/, undefined],
    [old, { digest: 'sha1' }, /^CN=alice has a signature with SHA-1, SHA-256 is/, undefined],
    [weak, {}, /^CN=authority has an RSA key of 1024 bits/, undefined],
    [old, { bits: 768 }, /RSA key of 768 bits, 2048/, /RSA key of 768 bits, 1024 are needed/],
    [old, { digest: 'md5' }, /with MD5/, /with MD5/],
  ]
  for (const [authority, more, strong, asJava] of cases) {
    const own = authority.issue({ name, ...more })
    const trusted = [...BOTH, weak]
    match(String(judge(own, trusted)), strong)
    const verdict = judge(own, trusted, [], 'client', JAVA_STRENGTH)
    if (asJava === undefined) deepEqual(verdict, ['CN=alice', 'CN=authority'])
    else match(String(verdict), asJava)
  }
})

test('many certificates with the same name do not block the member', t => {
  const root = new Authority(NAME, undefined, { bits: 512 })
  const many = Array.from({ length: 40 }, () => new Authority(NAME, root, { bits: 512 }))
  const own = many[0]!.issue({ name: 'alice' })
  const { mock } = t.mock.method(X509Certificate.prototype, 'verify')
  match(String(judge(own, BOTH, many.toReversed())), /signed by no authority/)
  ok(mock.callCount() < 50, `${mock.callCount()} signatures were checked`)
})
