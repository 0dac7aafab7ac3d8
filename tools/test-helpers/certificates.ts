/** Certificates for tests: a CA and the certificates that it signs. */
import { createPrivateKey, generatePrimeSync, sign } from 'node:crypto'
import forge from 'node-forge'

export interface Certificate {
  readonly key: string
  readonly certificate: string
}

export interface Subject {
  /** The common name, or '' for a certificate without a subject. */
  readonly name: string
  readonly hosts?: readonly string[]
  readonly addresses?: readonly string[]
  /** Validity in days. Default: 1. */
  readonly days?: number
  /** Length of the RSA key. Default: 2048. */
  readonly bits?: number
  /** Hash of the signature. Default: SHA-256. */
  readonly digest?: 'md5' | 'sha1' | 'sha256'
  /** An earlier certificate whose key is used again. */
  readonly renews?: Certificate
  /** Extensions in node-forge's format. */
  readonly extensions?: readonly object[]
}

const DAY_MS = 86_400_000
const DNS_NAME = 2
const IP_ADDRESS = 7

/** A certificate subject with all names and addresses of loopback. */
export const LOCALHOST: Omit<Subject, 'name'> = { hosts: ['localhost'], addresses: ['127.0.0.1'] }

export class Authority {
  readonly #keys: forge.pki.rsa.KeyPair
  readonly #name: string
  readonly certificate: string
  #issued = 0

  /** Without `parent`, creates a root CA. */
  constructor(name: string, parent?: Authority, more: Omit<Subject, 'name'> = {}) {
    this.#keys = makeKeys(more.bits)
    this.#name = name
    const { extensions = [{ name: 'basicConstraints', cA: true, critical: true }] } = more
    const subject = { ...more, name }
    this.certificate = (parent ?? this).#sign(subject, this.#keys.publicKey, extensions)
  }

  issue(subject: Subject): Certificate {
    const { privateKey, publicKey } = keysOf(subject)
    const altNames = [
      ...(subject.hosts ?? []).map(value => ({ type: DNS_NAME, value })),
      ...(subject.addresses ?? []).map(ip => ({ type: IP_ADDRESS, ip })),
    ]
    const names = altNames.length === 0 ? [] : [{ name: 'subjectAltName', altNames }]
    const extensions = [...names, ...(subject.extensions ?? [])]
    const certificate = this.#sign(subject, publicKey, extensions)
    // Convert the key to PKCS #8, because Java reads only that format.
    const key = createPrivateKey(forge.pki.privateKeyToPem(privateKey))
    return { key: key.export({ type: 'pkcs8', format: 'pem' }), certificate }
  }

  #sign(
    { name, days = 1, digest = 'sha256' }: Subject,
    publicKey: forge.pki.PublicKey,
    extensions: readonly object[],
  ): string {
    const certificate = forge.pki.createCertificate()
    certificate.publicKey = publicKey
    certificate.serialNumber = `01${(++this.#issued).toString(16).padStart(4, '0')}`
    certificate.validity.notBefore = new Date(Date.now() - DAY_MS)
    certificate.validity.notAfter = new Date(Date.now() + days * DAY_MS)
    certificate.setSubject(name === '' ? [] : [{ name: 'commonName', value: name }])
    certificate.setIssuer([{ name: 'commonName', value: this.#name }])
    certificate.setExtensions([...extensions])
    // Sign with node:crypto, because node-forge's own RSA takes a tenth of a second for each
    // signature.
    const { privateKey } = this.#keys
    const signNatively = (): string => {
      const signed = Buffer.from(forge.asn1.toDer(certificate.tbsCertificate).getBytes(), 'binary')
      return sign(digest, signed, forge.pki.privateKeyToPem(privateKey)).toString('binary')
    }
    certificate.sign({ ...privateKey, sign: signNatively }, forge.md[digest].create())
    return forge.pki.certificateToPem(certificate)
  }
}

function keysOf({ renews, bits }: Subject): forge.pki.rsa.KeyPair {
  if (renews === undefined) return makeKeys(bits)
  const privateKey = forge.pki.privateKeyFromPem(renews.key)
  return { privateKey, publicKey: forge.pki.setRsaPublicKey(privateKey.n, privateKey.e) }
}

const EXPONENT = 65_537n

const primePairs = new Map<number, Iterator<readonly [bigint, bigint], never>>()

/**
 * Yields pairs of primes for RSA keys. Finding primes would take most of the time of a TLS test, so
 * the keys share their primes: ten primes make 45 different keys. Such keys are easy to break, and
 * must protect nothing outside a test.
 */
function* pairsOfPrimes(bits: number): Generator<readonly [bigint, bigint], never> {
  const primes: bigint[] = []
  for (;;) {
    // OpenSSL sets the two highest bits of each prime, so the product of two primes has exactly
    // twice as many bits.
    const prime = generatePrimeSync(bits, { bigint: true })
    if (prime % EXPONENT === 1n) continue
    for (const earlier of primes) yield [earlier, prime]
    primes.push(prime)
  }
}

function makeKeys(bits: number = 2048): forge.pki.rsa.KeyPair {
  const pairs = primePairs.get(bits) ?? pairsOfPrimes(bits / 2)
  primePairs.set(bits, pairs)
  const [p, q] = pairs.next().value
  const d = inverse(EXPONENT, (p - 1n) * (q - 1n))
  const big = (value: bigint) => new forge.jsbn.BigInteger(value.toString(16), 16)
  const [n, e, dP, dQ] = [big(p * q), big(EXPONENT), big(d % (p - 1n)), big(d % (q - 1n))]
  const { setPrivateKey, setPublicKey } = forge.pki.rsa
  return {
    privateKey: setPrivateKey(n, e, big(d), big(p), big(q), dP, dQ, big(inverse(q, p))),
    publicKey: setPublicKey(n, e),
  }
}

/** The modular inverse, by Euclid's algorithm. */
function inverse(value: bigint, modulus: bigint): bigint {
  const rest = value % modulus
  return rest === 1n ? 1n : modulus - (inverse(modulus, rest) * modulus - 1n) / rest
}
