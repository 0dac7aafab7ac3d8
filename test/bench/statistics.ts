/** The median. For an even count, the mean of the two middle numbers. */
export function median(values: readonly number[]): number {
  if (values.length === 0) return Number.NaN
  const sorted = values.toSorted((a, b) => a - b)
  const middle = sorted.length >> 1
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
}

/** The 97.5 % quantile of Student's t for 1, 2, … degrees of freedom. The last one is cautious for more. */
const T_QUANTILES = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.2, 2.18]

export interface Estimate {
  readonly ratio: number
  readonly low: number
  readonly high: number
}

/** The geometric mean of a[i] / b[i], and its 95 % interval. One pair gives no interval. */
export function pairedRatio(a: readonly number[], b: readonly number[]): Estimate {
  const logs = a.map((value, i) => Math.log(value / b[i]!))
  const { length } = logs
  const mean = logs.reduce((sum, each) => sum + each, 0) / length
  const variance = logs.reduce((sum, each) => sum + (each - mean) ** 2, 0) / (length - 1)
  const quantile = T_QUANTILES[Math.min(length - 1, T_QUANTILES.length) - 1] ?? Number.NaN
  const margin = quantile * Math.sqrt(variance / length)
  return { ratio: Math.exp(mean), low: Math.exp(mean - margin), high: Math.exp(mean + margin) }
}
