/**
 * Writes the subject of a certificate as Java's `X500Principal.getName()` does (RFC 2253). ACLs
 * contain that text, so every character matters.
 */
import { decodeUtf8 } from '../../lib/wire/utf8.ts'
import { type DerValue, derChildren, printOid, readDerValue } from './der.ts'

/** The attributes that Java prints by name. Others are shown by number, with their value in hex. */
const KEYWORDS: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
])

const CONTEXT_0 = 0xa0
/** The DER tags of UTF8, printable, T61, IA5, general, universal and BMP strings. */
const STRINGS: ReadonlySet<number> = new Set([0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1c, 0x1e])

/**
 * Returns the subject of a DER-encoded certificate. The certificate must already have been accepted
 * in a TLS handshake.
 */
export function certificateSubjectOf(certificate: Uint8Array): string {
  const [signed] = derChildren(certificate, readDerValue(certificate, 0))
  const fields = derChildren(certificate, signed!)
  // The subject follows the serial number, algorithm, issuer and validity. Those are preceded by a
  // version, except in old certificates.
  const subject = fields[fields[0]!.tag === CONTEXT_0 ? 5 : 4]!
  return derChildren(certificate, subject)
    .reverse()
    .map(set =>
      derChildren(certificate, set)
        .map(pair => printPair(certificate, pair))
        .join('+'),
    )
    .join(',')
}

function printPair(bytes: Uint8Array, pair: DerValue): string {
  const [type, value] = derChildren(bytes, pair)
  const oid = printOid(bytes.subarray(type!.start, type!.end))
  const keyword = KEYWORDS.get(oid)
  if (keyword !== undefined && STRINGS.has(value!.tag)) {
    return `${keyword}=${escape(decodeUtf8(bytes, value!.start, value!.end))}`
  }
  const der = bytes.subarray(value!.from, value!.end)
  const hex = Array.from(der, byte => byte.toString(16).padStart(2, '0'))
  return `${keyword ?? oid}=#${hex.join('')}`
}

function escape(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|[ \r]+$/g, blanks => blanks.replace(/./gs, '\\$&'))
}

/**
 * The attribute names that Java accepts before the `=`, in upper or lower case. It also accepts
 * numeric OIDs.
 */
const TYPES: string = [
  'CN|C|L|S|ST|O|OU|T|IP|STREET|DC|DNQ|DNQUALIFIER|UID|SURNAME|GIVENNAME|INITIALS',
  'GENERATION|EMAIL|EMAILADDRESS|SERIALNUMBER',
].join('|')
const TYPE = `(?:${TYPES}|(?:OID\\.)?\\d+(?:\\.\\d+)+)`
const VALUE = /(?:\s*#(?:[0-9a-f]{2})+\s*|\s*"(?:[^"\\]|\\.)*"\s*|(?:[^,;+<>"\\#]|\\.)*)/
const PAIR: string = `\\s*${TYPE}\\s*=${VALUE.source}`
const NAME = new RegExp(`^(?:${PAIR}(?:[,;+]${PAIR})*)?$`, 'is')

/**
 * The length limit for a distinguished name. No real certificate has a longer name. Without the
 * limit, checking a name of one megabyte would take a quarter of a second.
 */
const NAME_MAX = 10_000

/**
 * Whether Java would accept the text as a distinguished name. Only such names are valid as `x509`
 * ids in an ACL.
 */
export function isDistinguishedName(text: string): boolean {
  return text.length <= NAME_MAX && NAME.test(text)
}
