/**
 * A test setup: an ensemble in this process, an archive in a folder, and archivers that copy from
 * one to the other.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import type { Log } from '../../../lib/base/ports.ts'
import { type HostPort, parseMembership } from '../../../lib/wire/config-string.ts'
import type { ArchiverStatus } from '../../../lib/wire/status/archiver-status.ts'
import { startEnsemble, type TestEnsemble } from '../../../node/io/dev/testing.ts'
import { ArchiveError, WriteRefusal } from '../../errors.ts'
import type { ByteChunks } from '../../store.ts'
import { ArchiveHistory } from '../archive-history.ts'
import { Archiver, type ArchiverOptions } from '../archiver.ts'
import { FolderStore } from '../folder-store.ts'
import { plaintextMemberAccess } from '../member-access.ts'

/** A folder store that can simulate the faults of real stores. */
class FaultyStore extends FolderStore {
  fault: 'down' | 'forgets' | 'never deletes' | 'immutable' | undefined = undefined
  /** If true, a write succeeds, but its answer is lost. */
  losesAnswers = false

  override async write(key: string, chunks: ByteChunks): Promise<void> {
    if (this.fault === 'down') throw new ArchiveError('store', 'the store is down')
    if (this.fault === 'immutable' && existsSync(join(this.location, key))) {
      throw new WriteRefusal('store', 'the object is locked')
    }
    if (this.fault !== 'forgets') await super.write(key, chunks)
    if (this.losesAnswers) throw new ArchiveError('store', 'the connection was reset')
  }

  override async remove(key: string): Promise<void> {
    const isLocked = this.fault === 'never deletes' || this.fault === 'immutable'
    if (isLocked) throw new ArchiveError('store', 'the object is locked')
    await super.remove(key)
  }
}

export interface Running {
  readonly archiver: Archiver
  /** The lines that the archiver has logged. */
  readonly lines: readonly string[]
  readonly until: (
    isSo: (status: ArchiverStatus) => boolean | Promise<boolean>,
  ) => Promise<ArchiverStatus>
  /** Waits until the archiver is healthy and the store has this transaction. */
  readonly reaches: (zxid: bigint) => Promise<ArchiverStatus>
  readonly copy: () => Promise<void>
  readonly ended: Promise<boolean>
  readonly stop: () => Promise<boolean>
}

export interface Served {
  readonly ensemble: TestEnsemble
  readonly client: ZkClient
  readonly ports: readonly HostPort[]
}

const WAIT_MS = 30_000

export class Stage implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-archive-'))
  readonly store: FaultyStore = new FaultyStore(this.folder)
  readonly warnings: string[] = []
  readonly history: ArchiveHistory = new ArchiveHistory(this.store, {}, line => {
    this.warnings.push(line)
  })
  readonly #ends: (() => Promise<unknown>)[] = []

  async serve(
    config: Readonly<Record<string, string | number>> = {},
    voters: number = 1,
  ): Promise<Served> {
    const ensemble = await startEnsemble({ voters, config })
    const client = await connect(ensemble.connectString)
    this.#ends.push(() => ensemble.stop())
    this.#ends.push(() => client.close())
    const { members } = parseMembership((await client.getConfig()).text, true)
    const ports = members.flatMap(({ addresses }) =>
      addresses.map(({ host, quorumPort }) => ({ host, port: quorumPort })),
    )
    return { ensemble, client, ports }
  }

  archive({ ports }: Pick<Served, 'ports'>, options: Partial<ArchiverOptions> = {}): Running {
    const lines: string[] = []
    const say = (event: string, facts: object = {}): void => {
      lines.push(`${event} ${Object.values(facts).join(' ')}`)
    }
    const log: Log = { trace: say, debug: say, info: say, warn: say, error: say }
    const archiver = new Archiver({
      store: this.store,
      ensemble: plaintextMemberAccess(ports),
      onMembers: () => {},
      intervalMs: 20,
      checkMs: 500,
      bufferBytes: 1 << 20,
      schedule: afterMs => afterMs + 3_600_000,
      retentionMs: 3_600_000,
      log,
      ...options,
    })
    const ending = new AbortController()
    const ended = archiver.run(ending.signal)
    const stop = (): Promise<boolean> => {
      ending.abort()
      return ended
    }
    // Ignore errors during the cleanup. If `ended` rejects and the test doesn't expect that, the
    // rejection already fails the test.
    this.#ends.push(() => stop().catch(() => undefined))
    const until: Running['until'] = async isSo => {
      for (const endMs = Date.now() + WAIT_MS; ; await pause(10)) {
        const status = archiver.status()
        if (await isSo(status)) return status
        if (Date.now() < endMs) continue
        throw new Error(
          [String(isSo), JSON.stringify(archiver.status()), ...lines.slice(-20)].join('\n'),
        )
      }
    }
    let copies = 0
    return {
      archiver,
      lines,
      until,
      stop,
      ended,
      reaches: zxid =>
        until(each => each.reason === 'Archiving' && BigInt(each.lastZxid ?? -1) >= zxid),
      copy: async () => {
        const name = String(copies++)
        archiver.requestCopy(name)
        await until(({ requests }) => requests[name] !== null)
      },
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.store.fault = undefined
    for (const end of this.#ends.toReversed()) await end()
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 3 })
  }
}
