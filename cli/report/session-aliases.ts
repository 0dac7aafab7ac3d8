/**
 * Replaces session ids in a report. A session's password follows from its id, so an id in a public
 * bug report would let a reader end that session.
 */

/** Every session id has at least this many digits, because it contains the time. */
const LONG_HEX = /\b0x([0-9a-f]{11,16})\b/gi
/** Apache's AdminServer prints ids as decimal numbers. */
const DECIMAL = /(session[\w ]{0,12}"?[:= ]+)("?)(-?\d{13,19})\b\2/gi
/** Solr and Helix name znodes after their sessions, in decimal and in hexadecimal. */
const IN_PATH = /(?<=[/_]|\w-)(?:(-?\d{17,19})|([0-9a-f]{14,16}))(?![0-9a-z])/gi
/** The text before a number that is certainly a zxid. After a restore, zxids are just as long. */
const BEFORE_ZXID = /zxid\w*\\?"?[:= ]+\\?"?$/i

export class SessionAliases {
  readonly #aliases = new Map<bigint, string>()
  readonly #epochs: ReadonlySet<bigint>

  /** `texts` are all texts of the report. They show which long numbers are zxids. */
  constructor(texts: readonly string[]) {
    const zxids = texts.flatMap(text =>
      [...text.matchAll(LONG_HEX)]
        .filter(({ index }) => BEFORE_ZXID.test(text.slice(Math.max(0, index - 30), index)))
        .map(([number]) => BigInt(number) >> 32n),
    )
    this.#epochs = new Set(zxids)
  }

  /** A session gets the same alias in all texts. */
  apply(text: string): string {
    return text
      .replace(LONG_HEX, number =>
        this.#epochs.has(BigInt(number) >> 32n) ? number : this.#aliasOf(BigInt(number)),
      )
      .replace(IN_PATH, (_, decimal: string | undefined, hex: string | undefined) =>
        this.#aliasOf(BigInt.asUintN(64, BigInt(decimal ?? `0x${hex}`))),
      )
      .replace(DECIMAL, (_, before: string, quote: string, id: string) => {
        const mark = quote || (before.includes('"') ? '"' : '')
        return `${before}${mark}${this.#aliasOf(BigInt.asUintN(64, BigInt(id)))}${mark}`
      })
  }

  #aliasOf(id: bigint): string {
    if (!this.#aliases.has(id)) this.#aliases.set(id, `session-${this.#aliases.size + 1}`)
    return this.#aliases.get(id)!
  }
}
