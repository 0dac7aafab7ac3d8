/** Tells systemd or zkServer.sh that the member has started successfully. */
import { closeSync, writeSync } from 'node:fs'
import type { Log } from '../../../lib/base/ports.ts'

/**
 * Reports the start. Call this when the data is loaded and the ports are open. It must not wait for
 * a quorum, because the administrator may start the next member only after this one.
 */
export function reportStarted(log: Log): void {
  const { NOTIFY_SOCKET: systemd, ZK_STARTED_FD: pipe } = process.env
  const warn = (error: unknown): void =>
    log.warn('the start could not be reported to the service manager', { error: String(error) })
  if (systemd) {
    // Run `systemd-notify`, because systemd listens on a Unix datagram socket, which Node.js can't
    // open.
    process
      .getBuiltinModule('node:child_process')
      .execFile('systemd-notify', ['--ready'], error => {
        if (error !== null) warn(error)
      })
  }
  if (!pipe) return
  try {
    // `zkServer.sh start` reads this pipe until it is closed.
    writeSync(Number(pipe), 'started')
    closeSync(Number(pipe))
  } catch (error) {
    warn(error)
  }
}
