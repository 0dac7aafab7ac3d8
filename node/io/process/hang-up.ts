/** Handles SIGHUP, which a process gets when its terminal is closed. */
import { isatty } from 'node:tty'

/**
 * Node.js does not keep the setting of `nohup` to ignore this signal, and would end without a
 * message. A process that was started with `nohup` or by a service manager has no terminal, so it
 * ignores the signal here.
 */
export function onHangUp(stop: () => void): void {
  const hasTerminal = [0, 1, 2].some(file => isatty(file))
  process.on('SIGHUP', () => {
    if (hasTerminal) stop()
  })
}
