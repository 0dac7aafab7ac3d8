/** Takes the stack of the main thread from another thread. */
import { withSourceLines } from '../../../lib/base/io/source-lines.ts'

/**
 * V8 interrupts the main thread to evaluate this, so the error's stack continues with the frames
 * that were running. Unlike a breakpoint, that neither pauses the thread nor discards its
 * optimized code.
 */
const CAPTURE = `(() => {
  const limit = Error.stackTraceLimit
  Error.stackTraceLimit = 42
  const { stack } = new Error()
  Error.stackTraceLimit = limit
  return stack
})()`
/** The error's message, and the two frames of `CAPTURE`. */
const OWN_LINES = 3

/**
 * V8 doesn't support running JavaScript in an interrupt (nodejs/node#65028). These major versions
 * of Node.js have passed the stress test in main-stack.test.ts, and no others get a stack.
 */
export const TESTED_NODE_VERSIONS: readonly number[] = [24, 26]

/**
 * Resolves to the frames, innermost first. There are none if the thread is between two tasks. If
 * the thread is in a system call, this waits until that call returns.
 *
 * The calling thread must run until the process ends. Node.js aborts if that thread is ending while
 * the main thread closes its side of the session.
 */
export function mainStack(version: string = process.versions.node): Promise<readonly string[]> {
  if (!TESTED_NODE_VERSIONS.includes(Number.parseInt(version, 10))) {
    return Promise.reject(new Error(`taking stacks has not been tested on Node.js ${version}`))
  }
  // The session uses a channel within the process, and opens no port.
  const session = new (process.getBuiltinModule('node:inspector').Session)()
  session.connectToMainThread()
  return new Promise((resolve, reject) => {
    session.post('Runtime.evaluate', { expression: CAPTURE, silent: true }, (error, answer) => {
      // A connected session would keep the process from exiting.
      setImmediate(() => session.disconnect())
      if (error !== null) return reject(error)
      const lines = withSourceLines(String(answer.result.value)).split('\n')
      resolve(lines.slice(OWN_LINES).map(line => line.replace(/^\s*at /, '')))
    })
  })
}
