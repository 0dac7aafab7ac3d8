/** Handles stop signals that arrive before a program has finished loading. */
import { readFileSync } from 'node:fs'

const SIGNALS = { SIGTERM: 15, SIGINT: 2 } as const

/**
 * Installs handlers that end the process on SIGTERM and SIGINT. Call this before any other module
 * is loaded. If the first process of a container has no handler for a signal, the kernel drops that
 * signal. So without these handlers, a stop signal would be lost while the modules load, and
 * loading them takes longer than starting Node.js itself.
 */
export function stopEarly(): void {
  if (process.pid !== 1) return
  if (wasStopped()) process.exit()
  for (const signal of Object.keys(SIGNALS)) {
    process.on(signal, () => {
      // If the program has since added its own listener for this signal, leave it to that listener
      // to stop the process.
      if (process.listenerCount(signal) === 1) process.exit()
    })
  }
}

/**
 * Checks whether SIGTERM or SIGINT arrived while Node.js was starting. Node.js installs a built-in
 * handler for each of the two signals. When a signal arrives, that handler removes itself and
 * relies on the kernel's default action to end the process. But the first process of a container is
 * exempt from the default action, and keeps running. So if one of the two handlers is missing, its
 * signal has arrived.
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
