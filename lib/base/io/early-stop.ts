/** Handles stop signals that arrive before a program has finished loading. */
import { readFileSync } from 'node:fs'

const SIGNALS = { SIGTERM: 15, SIGINT: 2 } as const

/**
 * Installs handlers that end the process. This function must be called before any other module is
 * loaded. The kernel drops a signal if the first process of a container has no handler for it.
 * Without these handlers, a stop signal would be lost while the program loads, which takes longer
 * than starting Node.js.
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
 * Whether SIGTERM or SIGINT arrived while Node.js was starting. Node.js installs its own handlers
 * for both signals. Such a handler runs once, and then restores the default action, which would
 * normally end the process. But the kernel doesn't apply that action to the first process of a
 * container, so the process keeps running. We can therefore detect the signal by checking whether
 * one of the two handlers is gone.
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
