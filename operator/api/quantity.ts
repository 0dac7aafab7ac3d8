/** Kubernetes quantities of bytes. */

const FACTORS: Readonly<Record<string, number>> = {
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
}

/** Converts a quantity such as `8Gi` to bytes. Returns undefined for any other text. */
export function parseQuantity(text: string | undefined): number | undefined {
  const match = /^(\d+(?:\.\d+)?)(m|[kMGTPE]|[KMGTPE]i)?$/.exec(text ?? '')
  if (match === null) return undefined
  // The API server rewrites sizes: 1.5Gi becomes 1610612736, and a size that isn't a whole number
  // of bytes is written in thousandths of a byte, with the suffix `m`.
  if (match[2] === 'm') return Number(match[1]) / 1000
  return Number(match[1]) * (FACTORS[match[2] ?? ''] ?? 1)
}

/** Formats an exact number of bytes in the largest unit that divides it, such as `8Gi`. */
export function printQuantity(bytes: number): string {
  let value = bytes
  let unit = 0
  while (value > 0 && value % 1024 === 0 && unit < UNITS.length - 1) {
    value /= 1024
    unit++
  }
  return `${value}${UNITS[unit]}`
}

const UNITS: readonly string[] = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei']

/** Formats a size for messages, rounded down, so that `1536Mi` becomes `1.5Gi`. */
export function inBinaryUnits(bytes: number): string {
  let value = bytes
  let unit = 0
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024
    unit++
  }
  const shown = value < 10 && unit > 0 ? Math.floor(value * 10) / 10 : Math.floor(value)
  return `${shown}${UNITS[unit]}`
}
