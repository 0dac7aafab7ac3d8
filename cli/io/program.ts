/** What `zk` and the small programs beside it share. */
import { commandError } from '../errors.ts'
import { Terminal } from './terminal.ts'

/** Prints an error on one or two lines, and sets the exit code. */
export async function runProgram(run: (terminal: Terminal) => Promise<number>): Promise<void> {
  // A closed pipe, as in `zkTxnLogToolkit.sh log.1 | head`, is not an error.
  process.stdout.on('error', () => process.exit())
  const terminal = new Terminal(process.stdout, process.stderr)
  try {
    process.exitCode = await run(terminal)
  } catch (thrown) {
    const { message, advice, exitCode } = commandError(thrown)
    terminal.printError(advice === undefined ? message : `${message}\n  ${advice}`)
    process.exitCode = exitCode
  }
}
