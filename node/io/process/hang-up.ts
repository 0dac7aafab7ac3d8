/** Handles SIGHUP, which a process gets when its terminal is closed. */
import { isatty } from 'node:tty'

/**
 * Calls `stop` on SIGHUP if the process has a terminal, and ignores the signal otherwise. A process
 * that was started by `nohup` or a service manager has no terminal. `nohup` sets the signal to be
 * ignored, but Node.js resets that setting. Without this handler, the process would exit without a
 * message even under `nohup`.
 */
export function onHangUp(stop: () => void): void {
  const hasTerminal = [0, 1, 2].some(file => isatty(file))
  process.on('SIGHUP', () => {
    if (hasTerminal) stop()
  })
}
