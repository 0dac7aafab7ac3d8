/** Handles SIGHUP, which a process gets when its terminal is closed. */
import { isatty } from 'node:tty'

/**
 * Calls `stop` at SIGHUP, but only if the process has a terminal. `nohup` makes a process ignore
 * the signal, but Node.js resets that setting, and would exit without a message. A process started
 * by `nohup` or a service manager has no terminal, so we ignore the signal for it.
 */
export function onHangUp(stop: () => void): void {
  const hasTerminal = [0, 1, 2].some(file => isatty(file))
  process.on('SIGHUP', () => {
    if (hasTerminal) stop()
  })
}
