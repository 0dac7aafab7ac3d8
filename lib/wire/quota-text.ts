/** The text in a quota's znodes: its limits and its usage. */

/** Usage or limits of a subtree; -1 is "no limit" (client.md "Quotas"). */
export interface QuotaNumbers {
  readonly count: number
  readonly bytes: number
  readonly countHardLimit: number
  readonly byteHardLimit: number
}

/**
 * Parses `count=N,bytes=M`. If there are hard limits, this is followed by
 * `=;byteHardLimit=X;countHardLimit=Y`. Returns undefined if the text is malformed.
 */
export function parseQuota(text: string): QuotaNumbers | undefined {
  const numbers = { count: -1, bytes: -1, countHardLimit: -1, byteHardLimit: -1 }
  for (const part of text.split(/[,;]+/)) {
    if (part === '') continue
    const [key, value, ...rest] = part.split('=')
    if (key === undefined || value === undefined || rest.some(piece => piece !== '')) {
      return undefined
    }
    const number = value === '' ? -1 : Number(value)
    if (!Number.isInteger(number)) return undefined
    if (Object.hasOwn(numbers, key)) numbers[key as keyof typeof numbers] = number
  }
  return numbers
}

export function printQuota(numbers: QuotaNumbers): string {
  const hard: string[] = []
  if (numbers.byteHardLimit >= 0) hard.push(`;byteHardLimit=${numbers.byteHardLimit}`)
  if (numbers.countHardLimit >= 0) hard.push(`;countHardLimit=${numbers.countHardLimit}`)
  const soft = `count=${numbers.count},bytes=${numbers.bytes}`
  return hard.length === 0 ? soft : `${soft}=${hard.join('')}`
}
