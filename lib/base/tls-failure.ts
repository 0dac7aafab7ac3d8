/**
 * Translates the errors of OpenSSL, and Node.js's own errors about TLS, into a kind and plain
 * words. "The other side" is the server for a client, and the client for a server.
 */

const TEXTS = {
  notTls: 'the other side does not speak TLS on this port',
  versions: 'the two sides have no TLS version in common',
  ciphers: 'the two sides have no TLS cipher suite in common',
  handshakeRefused:
    'the other side refused the TLS handshake, as it does if it misses a certificate or shares no cipher suite with this side',
  certificateNeeded: 'the other side requires a certificate, and this side has shown none',
  ownUntrusted: "the other side does not trust the CA that signed this side's certificate",
  ownExpired: "the other side says that this side's certificate has expired or is not valid yet",
  ownRefused: "the other side refused this side's certificate",
  peerMissing: 'the other side has shown no certificate',
  peerUntrusted: "the other side's certificate is not signed by a CA that is trusted here",
  peerExpired: "the other side's certificate, or that of its CA, has expired",
  peerNotYetValid: "the other side's certificate is not valid yet, so check both clocks",
  peerName: "the other side's certificate is for another host name",
  peerPurpose: "the other side's certificate is not meant for this use (extendedKeyUsage)",
  peerRevoked: "the other side's certificate has been revoked",
  weak: 'a certificate has a key or a signature that is too weak',
  garbled: 'TLS data was damaged on its way, so check any proxy between the two sides',
  password: "the password for the certificate's private key is wrong or missing",
  keyMismatch: 'the private key does not belong to the certificate',
  malformed: 'a certificate or key is damaged or incomplete',
} as const

export type TlsFailureKind = keyof typeof TEXTS | 'other'

export interface TlsFailure {
  readonly kind: TlsFailureKind
  /** A clause without a full stop. */
  readonly text: string
  /** OpenSSL's own words, which belong in the log, because people search the web for them. */
  readonly raw: string
}

/** OpenSSL's names of its reasons, without the prefixes that differ between its versions. */
const REASONS: Readonly<Record<keyof typeof TEXTS, readonly string[]>> = {
  notTls: ['WRONG_VERSION_NUMBER', 'PACKET_LENGTH_TOO_LONG', 'HTTP_REQUEST', 'UNKNOWN_PROTOCOL'],
  versions: [
    'ALERT_PROTOCOL_VERSION',
    'UNSUPPORTED_PROTOCOL',
    'VERSION_TOO_LOW',
    'NO_PROTOCOLS_AVAILABLE',
  ],
  ciphers: ['NO_SHARED_CIPHER', 'NO_CIPHERS_AVAILABLE', 'ALERT_INSUFFICIENT_SECURITY'],
  handshakeRefused: ['ALERT_HANDSHAKE_FAILURE'],
  certificateNeeded: ['ALERT_CERTIFICATE_REQUIRED'],
  ownUntrusted: ['ALERT_UNKNOWN_CA'],
  ownExpired: ['ALERT_CERTIFICATE_EXPIRED'],
  ownRefused: [
    'ALERT_BAD_CERTIFICATE',
    'ALERT_CERTIFICATE_UNKNOWN',
    'ALERT_CERTIFICATE_REVOKED',
    'ALERT_UNSUPPORTED_CERTIFICATE',
    'ALERT_DECRYPT_ERROR',
  ],
  peerMissing: ['PEER_DID_NOT_RETURN_A_CERTIFICATE'],
  peerUntrusted: [
    'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
    'UNABLE_TO_GET_ISSUER_CERT',
    'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
    'DEPTH_ZERO_SELF_SIGNED_CERT',
    'SELF_SIGNED_CERT_IN_CHAIN',
    'CERT_SIGNATURE_FAILURE',
    'CERT_UNTRUSTED',
    'INVALID_CA',
  ],
  peerExpired: ['CERT_HAS_EXPIRED'],
  peerNotYetValid: ['CERT_NOT_YET_VALID'],
  peerName: ['CERT_ALTNAME_INVALID', 'HOSTNAME_MISMATCH'],
  peerPurpose: ['INVALID_PURPOSE'],
  peerRevoked: ['CERT_REVOKED'],
  weak: ['EE_KEY_TOO_SMALL', 'CA_KEY_TOO_SMALL', 'CA_MD_TOO_WEAK'],
  garbled: ['DECRYPTION_FAILED_OR_BAD_RECORD_MAC', 'ALERT_BAD_RECORD_MAC'],
  password: ['BAD_DECRYPT', 'BAD_PASSWORD_READ', 'MISSING_PASSPHRASE'],
  keyMismatch: ['KEY_VALUES_MISMATCH', 'KEY_TYPE_MISMATCH'],
  malformed: [
    'NO_START_LINE',
    'BAD_END_LINE',
    'BAD_BASE64_DECODE',
    'WRONG_TAG',
    'TOO_LONG',
    'HEADER_TOO_LONG',
    'NOT_ENOUGH_DATA',
    'NESTED_ASN1_ERROR',
  ],
}

const OPENSSL_CODE = /^ERR_(SSL|OSSL|TLS)_/
const CODE_PREFIX =
  /^(ERR_(SSL_|TLS_|OSSL_((ASN1|EVP|PEM|X509)_)?)?)?((SSLV3|TLSV1|TLSV13|SSL\/TLS)_(?=ALERT))?/
/** A failure during a write has only the code EPROTO, and OpenSSL's reason in its message. */
const REASON_IN_MESSAGE = /:error:[0-9A-F]+:[^:]*:[^:]*:([^:]+)/

interface ErrorFields {
  readonly code?: unknown
  readonly reason?: unknown
  readonly message?: unknown
  /** For a wrong host name, the certificate. */
  readonly cert?: { readonly subjectaltname?: string; readonly subject?: { readonly CN?: string } }
  readonly host?: unknown
}

/** Returns undefined for an error that isn't about TLS, such as a refused connection. */
export function explainTlsError(error: unknown): TlsFailure | undefined {
  const fields = Object(error) as ErrorFields
  const [code, message] = [String(fields.code), String(fields.message)]
  const quoted = code === 'EPROTO' ? REASON_IN_MESSAGE.exec(message)?.[1] : undefined
  const raw = quoted ?? (typeof fields.reason === 'string' ? fields.reason : message)
  const name = (quoted?.toUpperCase().replaceAll(' ', '_') ?? code).replace(CODE_PREFIX, '')
  const kinds = Object.keys(REASONS) as (keyof typeof TEXTS)[]
  const kind = kinds.find(each => REASONS[each].includes(name))
  if (kind === 'peerName') return { kind, text: wrongNameText(fields), raw }
  if (kind !== undefined) return { kind, text: TEXTS[kind], raw }
  if (quoted === undefined && !OPENSSL_CODE.test(code)) return undefined
  return { kind: 'other', text: `TLS has failed (${raw})`, raw }
}

/** An error's text for people: the translation if it is about TLS, and otherwise its message. */
export function plainErrorText(error: Error): string {
  // Node.js invents this error, without a system call, if a connection ends during the handshake.
  const { code, syscall } = error as { readonly code?: unknown; readonly syscall?: unknown }
  if (code === 'ECONNRESET' && syscall === undefined && 'localAddress' in error) {
    return 'the other side ended the connection during the TLS handshake'
  }
  return explainTlsError(error)?.text ?? error.message
}

function wrongNameText({ cert, host }: ErrorFields): string {
  const names = cert?.subjectaltname?.replace(/\b(DNS|IP Address):/g, '') ?? cert?.subject?.CN
  if (names === undefined || typeof host !== 'string') return TEXTS.peerName
  return `the other side's certificate is for ${names}, and not for ${host}`
}
