/**
 * `zkTxnLogToolkit.sh`: prints a transaction log, or writes a repaired or truncated copy of it,
 * like Apache's tool of that name.
 */
import { existsSync, fsyncSync, openSync, writeSync } from 'node:fs'
import { basename } from 'node:path'
import { createInterface } from 'node:readline/promises'
import { Writer } from '../../../lib/wire/writer.ts'
import {
  beginRecord,
  endRecord,
  LOG_HEADER_BYTES,
  LOG_MAGIC,
  RECORD_HEAD_BYTES,
} from '../../../node/storage/log/txn-log.ts'
import { apacheTxnText } from '../../disk/apache-text.ts'
import { decodeLogEntry, type LogEntry, logEntries } from '../../disk/log-entries.ts'
import { CommandError } from '../../errors.ts'
import { type CommandOptions, flagOption, valueOption } from '../../options.ts'
import { parseWords } from '../arguments.ts'
import { shortDateText } from '../local-dates.ts'
import type { Terminal } from '../terminal.ts'
import { fileSizeBytes, LOCAL_DISK } from './disk-files.ts'

/** The long options. Each can also be given by its first letter. */
const LONG_OPTIONS: CommandOptions = {
  chop: flagOption('writes a shorter copy'),
  dump: flagOption('prints all transactions'),
  help: flagOption('prints the usage'),
  recover: flagOption('writes a copy with correct checksums'),
  verbose: flagOption('prints all transactions during a recovery'),
  yes: flagOption('does not ask'),
  zxid: valueOption('zxid', 'the last transaction of the copy'),
}
const OPTIONS: CommandOptions = {
  ...LONG_OPTIONS,
  ...Object.fromEntries(Object.entries(LONG_OPTIONS).map(([name, each]) => [name.charAt(0), each])),
}

const USAGE = `usage: TxnLogToolkit [-dhrvc] <txn_log_file_name> (-z <zxid>)
 -c,--chop         Write a copy that ends with the transaction of -z.
 -d,--dump         Print all transactions (default).
 -h,--help         Print this text.
 -r,--recover      Write a copy with correct checksums to <txn_log_file_name>.fixed.
 -v,--verbose      With -r: print all transactions, not only those with a wrong checksum.
 -y,--yes          With -r: correct every checksum without asking.
 -z,--zxid <arg>   The last transaction that -c keeps.`

/** How many bytes are written to the output file at a time. */
const CHUNK_BYTES = 1 << 20
const EXIT_INVALID = 2

/** Runs the command, and returns its exit code. Rejects with CommandError. */
export async function runTxnLogToolkit(
  args: readonly string[],
  terminal: Terminal,
  input: NodeJS.ReadableStream,
): Promise<number> {
  const { words, flags, values } = parseWords(args, OPTIONS, USAGE)
  const has = (name: string): boolean => flags.has(name) || flags.has(name.charAt(0))
  const [file] = words
  if (has('help') || file === undefined) {
    terminal.print(USAGE)
    return has('help') ? 0 : 1
  }
  if (fileSizeBytes(file) === undefined) throw new CommandError(`${file} is a folder`)
  const zxid = values.get('zxid') ?? values.get('z')
  if (has('chop') && zxid !== undefined) return await chop(file, zxid, terminal)
  await printHeader(file, terminal)
  if (!has('recover')) return await dump(file, terminal)
  const questions = has('yes') ? undefined : new Questions(input, terminal)
  try {
    return await recover(file, has('verbose'), questions, terminal)
  } finally {
    questions?.close()
  }
}

async function printHeader(file: string, terminal: Terminal): Promise<void> {
  const head = await LOCAL_DISK.read(file, 0, LOG_HEADER_BYTES)
  const view = new DataView(head.buffer, head.byteOffset, head.length)
  if (head.length < LOG_HEADER_BYTES) {
    throw new CommandError(`${file} has ${head.length} bytes: nothing was written to it`)
  }
  if (view.getInt32(0) !== LOG_MAGIC) {
    const message = `Invalid magic number for ${basename(file)}`
    throw new CommandError(message, undefined, EXIT_INVALID)
  }
  const facts = `dbid ${view.getBigInt64(8)} txnlog format version ${view.getInt32(4)}`
  terminal.print(`ZooKeeper Transactional Log File with ${facts}`)
}

function print(entry: LogEntry, terminal: Terminal, prefix: string = ''): void {
  terminal.print(prefix + apacheTxnText(decodeLogEntry(entry), shortDateText))
}

/** Calls `take` for every transaction, prints how the log ends, and returns the exit code. */
async function forEach(
  file: string,
  terminal: Terminal,
  take: (entry: LogEntry) => Promise<void> | void,
): Promise<number> {
  const entries = logEntries(LOCAL_DISK, file)
  for (let count = 0; ; count++) {
    const next = await entries.next()
    if (next.done !== true) {
      await take(next.value)
      continue
    }
    const { kind, offset, problem } = next.value
    if (problem === undefined && (kind !== 'torn' || (await isCut(file, offset)))) {
      terminal.print(`EOF reached after ${count} txns.`)
      return 0
    }
    terminal.printError(problem ?? 'Last transaction was partial.')
    return 1
  }
}

/** Whether the file ends inside the record at `offset`. */
async function isCut(file: string, offset: number): Promise<boolean> {
  const head = await LOCAL_DISK.read(file, offset, RECORD_HEAD_BYTES)
  if (head.length < RECORD_HEAD_BYTES) return true
  const length = new DataView(head.buffer, head.byteOffset).getInt32(8)
  return offset + RECORD_HEAD_BYTES + length >= (fileSizeBytes(file) ?? 0)
}

async function dump(file: string, terminal: Terminal): Promise<number> {
  return await forEach(file, terminal, entry => {
    if (entry.isDamaged) print(entry, terminal, 'CRC ERROR - ')
    print(entry, terminal)
  })
}

async function recover(
  file: string,
  isVerbose: boolean,
  questions: Questions | undefined,
  terminal: Terminal,
): Promise<number> {
  const copy = new LogCopy(file, `${file}.fixed`)
  let fixed = 0
  await copy.begin()
  const exitCode = await forEach(file, terminal, async entry => {
    let isFixed = !entry.isDamaged
    if (entry.isDamaged) {
      print(entry, terminal, questions === undefined ? 'CRC FIXED - ' : 'CRC ERROR - ')
      isFixed = (await questions?.isWanted()) ?? true
      if (isFixed) fixed++
    }
    if (isVerbose) print(entry, terminal)
    await copy.add(entry, isFixed)
  })
  copy.end()
  const sum = `${fixed} fixed CRC error(s)`
  if (exitCode === 0) terminal.print(`Recovery file ${copy.to} has been written with ${sum}`)
  return exitCode
}

async function chop(file: string, text: string, terminal: Terminal): Promise<number> {
  if (!/^(0x[0-9a-f]{1,16}|\d{1,19})$/i.test(text)) throw new CommandError(`${text} is no zxid`)
  const last = BigInt(text)
  const copy = new LogCopy(file, `${file}.chopped${last}`)
  await copy.begin()
  let count = 0
  for await (const entry of logEntries(LOCAL_DISK, file)) {
    if (entry.zxid > last) break
    await copy.add(entry, !entry.isDamaged)
    count++
  }
  copy.end()
  terminal.print(`Chopping at ${last.toString(16)} new log has ${count} records`)
  return 0
}

/** Writes records of a log to another file, which must not exist. */
class LogCopy {
  readonly to: string
  readonly #from: string
  readonly #writer = new Writer()
  #descriptor = -1

  constructor(from: string, to: string) {
    this.#from = from
    this.to = to
    if (existsSync(to)) {
      throw new CommandError(`Recovery file ${to} already exists or not writable`)
    }
  }

  async begin(): Promise<void> {
    this.#descriptor = openSync(this.to, 'wx', 0o600)
    const head = await LOCAL_DISK.read(this.#from, 0, LOG_HEADER_BYTES)
    this.#writer.raw(head, 0, head.length)
  }

  /**
   * Appends an entry to the copy. If `isSound` is true, the checksum is computed anew. Otherwise
   * the entry keeps the checksum that it has in the original file.
   */
  async add({ bytes, offset }: LogEntry, isSound: boolean): Promise<void> {
    const mark = beginRecord(this.#writer)
    this.#writer.raw(bytes, 0, bytes.length)
    endRecord(this.#writer, mark)
    if (!isSound) this.#writer.bytes.set(await LOCAL_DISK.read(this.#from, offset, 8), mark)
    if (this.#writer.length >= CHUNK_BYTES) this.#flush()
  }

  end(): void {
    this.#flush()
    fsyncSync(this.#descriptor)
  }

  #flush(): void {
    const bytes = this.#writer.written()
    for (let at = 0; at < bytes.length; ) at += writeSync(this.#descriptor, bytes, at)
    this.#writer.clear()
  }
}

class Questions {
  readonly #terminal: Terminal
  readonly #lines: ReturnType<typeof createInterface>
  readonly #answers: AsyncIterator<string>

  constructor(input: NodeJS.ReadableStream, terminal: Terminal) {
    this.#terminal = terminal
    this.#lines = createInterface({ input })
    this.#answers = this.#lines[Symbol.asyncIterator]()
  }

  /** Asks whether to repair an entry. Rejects if the user aborts, or if the input has ended. */
  async isWanted(): Promise<boolean> {
    for (;;) {
      this.#terminal.write('Would you like to fix it (Yes/No/Abort) ? ')
      const { done, value } = await this.#answers.next()
      const answer = done === true ? 'A' : value.trim().charAt(0).toUpperCase()
      if (answer === 'A') throw new CommandError('Recovery aborted.', undefined, 0)
      if (answer === 'Y' || answer === 'N') return answer === 'Y'
    }
  }

  close(): void {
    this.#lines.close()
  }
}
