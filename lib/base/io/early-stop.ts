/** Handles stop signals that arrive before a program has finished loading. */
import { readFileSync } from 'node:fs'

const SIGNALS = { SIGTERM: 15, SIGINT: 2 } as const

/**
 * Installs handlers that end the process. It must be called before any other module is loaded. The
 * kernel drops signals for which the first process of a container has no handler, and loading a
 * program takes longer than starting Node.js.
 */
export function stopEarly(): void {
  if (process.pid !== 1) return
  if (wasStopped()) process.exit()
  for (const signal of Object.keys(SIGNALS)) {
    process.on(signal, () => {
      // If the program has added its own listener in the meantime, that listener stops the process.
      if (process.listenerCount(signal) === 1) process.exit()
    })
  }
}

/**
 * Whether a signal arrived while Node.js started. The early handlers of Node.js run once and then
 * restore the default action, which the kernel does not apply to the first process of a container.
 * So one of the two handlers is missing.
 */
function wasStopped(): boolean {
  try {
    const status = readFileSync('/proc/self/status', 'latin1')
    const caught = BigInt(`0x${/^SigCgt:\s*([0-9a-f]+)$/m.exec(status)?.[1]}`)
    const isCaught = (signal: number): boolean => ((caught >> BigInt(signal - 1)) & 1n) === 1n
    return isCaught(SIGNALS.SIGTERM) !== isCaught(SIGNALS.SIGINT)
  } catch {
    // /proc exists only on Linux.
    return false
  }
}
