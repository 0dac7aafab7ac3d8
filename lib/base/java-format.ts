/**
 * Numbers and dates as Java prints them, because scripts parse the output of monitoring commands.
 */

/**
 * Formats a number like Java's `Double.toString`: `0.0`, `1.3847552E7`, `NaN`. There is at least
 * one digit after the point. Values of 1.0E7 or more, and values below 0.001, use scientific
 * notation.
 */
export function javaDouble(value: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? 'Infinity' : '-Infinity'
  if (Object.is(value, -0)) return '-0.0'
  const size = Math.abs(value)
  if (size === 0) return '0.0'
  if (size >= 1e-3 && size < 1e7) {
    const text = String(value)
    return text.includes('.') ? text : `${text}.0`
  }
  const [digits, exponent] = value.toExponential().split('e')
  const mantissa = digits!.includes('.') ? digits! : `${digits!}.0`
  return `${mantissa}E${Number(exponent)}`
}

/**
 * Rounds an average to four decimals, with halves rounded to even: `1.0455`, `14.5`, `0.0`. The
 * result is a number, to be printed by `javaDouble`.
 */
export function fourDecimals(value: number): number {
  const scaled = value * 10_000
  const floor = Math.floor(scaled)
  // Round to even only if `value` is exactly halfway. `scaled` may also end in .5 because of a
  // rounding error in the multiplication.
  const isHalf = scaled - floor === 0.5 && (floor + 0.5) / 10_000 === value
  if (isHalf) return (floor % 2 === 0 ? floor : floor + 1) / 10_000
  return Math.round(scaled) / 10_000
}

/** Formats a time like Java's `Date.toString` in UTC: `Sun Nov 22 12:23:23 UTC 2026`. */
export function javaDate(wallMs: number): string {
  // ECMAScript specifies this form: `Sun, 22 Nov 2026 12:23:23 GMT`.
  const [weekday, day, month, year, time] = new Date(wallMs).toUTCString().split(/,? /)
  return `${weekday} ${month} ${day} ${time} UTC ${Number(year)}`
}

/**
 * Formats an IPv6 address like Java's `Inet6Address`, as eight groups without leading zeros and
 * without `::`. Any other text is returned unchanged.
 */
export function expandedAddress(address: string): string {
  if (!address.includes(':')) return address
  const plain = address.split('%')[0]!
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(plain)
  if (mapped !== null) return mapped[1]!
  const [head, tail] = plain.split('::')
  const front = head === '' ? [] : head!.split(':')
  const back = tail === undefined || tail === '' ? [] : tail.split(':')
  const gap = plain.includes('::') ? Math.max(0, 8 - front.length - back.length) : 0
  return [...front, ...Array.from({ length: gap }, () => '0'), ...back]
    .map(group => group.replace(/^0+(?=.)/, '').toLowerCase())
    .join(':')
}

/**
 * Formats an address like Java's `InetSocketAddress.toString`: `/127.0.0.1:2181`,
 * `/[0:0:0:0:0:0:0:1]:2181`.
 */
export function javaSocketAddress(address: string, port: number): string {
  return `/${hostAndPort(address, port)}`
}

/** Formats an address for JSON answers, which leave out the leading slash. */
export function hostAndPort(address: string, port: number): string {
  const plain = expandedAddress(address)
  return plain.includes(':') ? `[${plain}]:${port}` : `${plain}:${port}`
}
