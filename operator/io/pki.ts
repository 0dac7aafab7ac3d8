/**
 * Creates and reads X.509 certificates. Node.js generates the keys, and signs and parses the
 * certificates. It can't encode a certificate, so node-forge does that part. node-forge never gets
 * a private key.
 */
import { createPrivateKey, generateKeyPair, randomBytes, sign, X509Certificate } from 'node:crypto'
import { promisify } from 'node:util'
import type { asn1 as asn1Types } from 'node-forge'
import type { Certificate, CertificateRequest, KeyPair, Pki } from '../ports/pki.ts'

/**
 * The key sizes. A CA's key is longer, because it is used for years and a member's only for months.
 */
const KEY_BITS = { authority: 3072, member: 2048 } as const
const DNS_NAME = 2
const SHA256_WITH_RSA = '1.2.840.113549.1.1.11'
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

export const systemPki: Pki = {
  read: pem => (pem.match(PEM) ?? []).flatMap(each => readOne(each) ?? []),
  hasKey: ({ pem }, key) => {
    try {
      return new X509Certificate(pem).checkPrivateKey(createPrivateKey(key))
    } catch {
      return false
    }
  },
  isIssuedBy: (certificate, authority) => {
    const [own, issuer] = [new X509Certificate(certificate.pem), new X509Certificate(authority.pem)]
    return own.checkIssued(issuer) && own.verify(issuer.publicKey)
  },
  // OpenSSL finds an issuer by its name, so a CA must not have the name of its predecessor.
  createAuthority: request =>
    create({ ...request, name: `${request.name} CA ${randomBytes(4).toString('hex')}` }, [
      { name: 'basicConstraints', critical: true, cA: true, pathLenConstraint: 0 },
      { name: 'keyUsage', critical: true, keyCertSign: true },
    ]),
  issue: (request, hosts, authority) => {
    const altNames = [hosts].flat().map(value => ({ type: DNS_NAME, value }))
    const extensions = [
      { name: 'basicConstraints', critical: true, cA: false },
      { name: 'keyUsage', critical: true, digitalSignature: true, keyEncipherment: true },
      { name: 'extKeyUsage', serverAuth: altNames.length > 0, clientAuth: true },
      ...(altNames.length > 0 ? [{ name: 'subjectAltName', altNames }] : []),
    ]
    return create(request, extensions, authority)
  },
}

function readOne(pem: string): Certificate | undefined {
  try {
    const parsed = new X509Certificate(pem)
    return {
      pem: parsed.toString(),
      fingerprint: parsed.fingerprint256,
      fromMs: parsed.validFromDate.getTime(),
      untilMs: parsed.validToDate.getTime(),
    }
  } catch {
    return undefined
  }
}

/** Creates a key and a certificate. Without `authority`, the certificate is self-signed. */
async function create(
  { name, organization, fromMs, untilMs }: CertificateRequest,
  extensions: readonly object[],
  authority?: KeyPair,
): Promise<KeyPair> {
  const { asn1, pki } = (await import('node-forge')).default
  const { privateKey: key, publicKey } = await promisify(generateKeyPair)('rsa', {
    modulusLength: authority === undefined ? KEY_BITS.authority : KEY_BITS.member,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  })
  const draft = pki.createCertificate()
  draft.publicKey = pki.publicKeyFromPem(publicKey)
  // Start the serial number with the byte 01, so that it is positive and has no leading zero in its
  // encoding.
  draft.serialNumber = `01${randomBytes(16).toString('hex')}`
  draft.validity.notBefore = new Date(fromMs)
  draft.validity.notAfter = new Date(untilMs)
  draft.setSubject([
    ...(organization === undefined ? [] : [{ name: 'organizationName', value: organization }]),
    { name: 'commonName', value: name },
  ])
  const issuer = authority === undefined ? draft : pki.certificateFromPem(authority.certificate)
  draft.setIssuer(issuer.subject.attributes)
  const keyIdentifier = issuer.generateSubjectKeyIdentifier().getBytes()
  draft.setExtensions([
    ...extensions,
    { name: 'subjectKeyIdentifier' },
    { name: 'authorityKeyIdentifier', keyIdentifier },
  ])
  draft.signatureOid = draft.siginfo.algorithmOid = SHA256_WITH_RSA
  // The signature covers only the first element of the certificate's ASN.1 sequence (RFC 5280,
  // 4.1).
  const [content] = pki.certificateToAsn1({ ...draft, signature: '' }).value as asn1Types.Asn1[]
  const signed = Buffer.from(asn1.toDer(content!).getBytes(), 'binary')
  draft.signature = (await promisify(sign)('sha256', signed, authority?.key ?? key)).toString(
    'binary',
  )
  return { key, certificate: pki.certificateToPem(draft).replaceAll('\r', '') }
}
