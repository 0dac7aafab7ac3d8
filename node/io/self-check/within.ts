/** Resolves like `work`, or to `late` if that takes longer than `limitMs`. */
export function within<T>(limitMs: number, work: Promise<T>, late: T): Promise<T> {
  return new Promise((resolve, reject) => {
    const limit = setTimeout(() => resolve(late), limitMs).unref()
    work.then(resolve, reject).finally(() => clearTimeout(limit))
  })
}
