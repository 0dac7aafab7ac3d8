let last: NodeJS.MemoryUsage = process.memoryUsage()

/**
 * Like `process.memoryUsage`, which throws if no file descriptor is left. The member must outlive
 * that shortage, so this function then repeats its last result.
 */
export function memoryUsage(): NodeJS.MemoryUsage {
  try {
    last = process.memoryUsage()
  } catch {
    // Keep the last result.
  }
  return last
}
