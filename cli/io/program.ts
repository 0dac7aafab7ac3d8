/** The startup code that `zk` shares with the smaller programs, such as zkTxnLogToolkit.sh. */
import { nameSystemError } from '../../lib/base/io/system-errors.ts'
import { commandError, EXIT_FAILED, errorText } from '../errors.ts'
import { StandardOutput } from './standard-output.ts'
import { type OutputStream, Terminal } from './terminal.ts'

/** Runs a program and sets the exit code. An error is printed on one or two lines. */
export async function runProgram(
  run: (terminal: Terminal) => Promise<number>,
  isJson: boolean = false,
): Promise<void> {
  process.stdout.on('error', endAfterOutputError)
  const terminal = new Terminal(standardOutput(), process.stderr)
  try {
    process.exitCode = await run(terminal)
  } catch (thrown) {
    const error = commandError(nameSystemError(thrown))
    terminal.printError(errorText(error, isJson ? 'json' : 'plain'))
    process.exitCode = error.exitCode
  }
}

function standardOutput(): OutputStream {
  if (process.stdout.isTTY) return process.stdout
  const output = new StandardOutput(process.stdout.fd, endAfterOutputError)
  process.on('exit', () => output.flush())
  return output
}

function endAfterOutputError({ code, message }: NodeJS.ErrnoException): void {
  // A closed pipe, as in `zkTxnLogToolkit.sh log.1 | head`, is not an error.
  if (code === 'EPIPE' || code === 'ECONNRESET') process.exit()
  process.stderr.write(`The output is incomplete: ${message}\n`)
  process.exit(EXIT_FAILED)
}
