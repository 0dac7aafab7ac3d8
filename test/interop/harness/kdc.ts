/** MIT's KDC with one realm, in a temporary folder. */
import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { run } from '../peers/command.ts'
import { type KerberosPeer, kerberosPeer } from '../peers/kerberos.ts'
import { startLogged } from './logged-process.ts'
import { listensOn } from './sockets.ts'
import { until } from './wait.ts'

export const REALM = 'ZK.TEST'

interface KdcOptions {
  /** The life of tickets, as in kdc.conf. */
  readonly life?: string
  readonly address?: string
}

/** Options of Java's login module by section. */
type Sections = Readonly<Record<string, Readonly<Record<string, string>>>>

export class Kdc {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-kdc-'))
  readonly peer: KerberosPeer
  /** The text of krb5.conf, and its path. */
  readonly config: string
  readonly configPath: string = join(this.folder, 'krb5.conf')
  readonly #port: number
  #child: ChildProcess | undefined = undefined
  #exited: Promise<void> = Promise.resolve()
  #files = 0

  private constructor(peer: KerberosPeer, port: number, options: KdcOptions) {
    const { life = '10h', address = '127.0.0.1' } = options
    const at = `${address}:${port}`
    this.peer = peer
    this.#port = port
    this.config = `[libdefaults]
      default_realm = ${REALM}
      udp_preference_limit = 1
      dns_lookup_kdc = false
      dns_canonicalize_hostname = false
      qualify_shortname = ""
      rdns = false
      [realms]
      ${REALM} = {
        kdc = ${at}
      }\n`.replaceAll(/^ +/gm, '')
    writeFileSync(this.configPath, this.config)
    const own = `[realms]
      ${REALM} = {
        kdc_listen = ${at}
        kdc_tcp_listen = ${at}
        database_name = ${this.folder}/principals
        key_stash_file = ${this.folder}/stash
        max_life = ${life}
      }
      [dbmodules]
      db_module_dir = ${peer.libraries}/krb5/plugins/kdb
      [logging]
      default = STDERR\n`
    writeFileSync(join(this.folder, 'kdc.conf'), own.replaceAll(/^ +/gm, ''))
    process.once('exit', () => this.#child?.kill('SIGKILL'))
  }

  static async start(options: KdcOptions = {}): Promise<Kdc> {
    const [port = 0] = await freePorts(1)
    const kdc = new Kdc(await kerberosPeer(), port, options)
    await kdc.#run('sbin/kdb5_util', 'create', '-s', '-P', 'made-up', '-r', REALM)
    await kdc.launch()
    return kdc
  }

  /** Runs `work` with a KDC, and removes it. */
  static async during(options: KdcOptions, work: (kdc: Kdc) => Promise<void>): Promise<void> {
    const kdc = await Kdc.start(options)
    try {
      await work(kdc)
    } finally {
      await kdc.stop()
    }
  }

  async launch(): Promise<void> {
    const program = join(this.peer.usr, 'sbin', 'krb5kdc')
    const log = join(this.folder, 'kdc.log')
    const { child, exited } = startLogged(program, ['-n'], log, { env: this.#env })
    this.#child = child
    this.#exited = exited
    await until(`the KDC listens (${log})`, () => listensOn(child.pid ?? 0, this.#port))
  }

  /** The KDC accepts connections, but does not answer. */
  suspend(): void {
    this.#child?.kill('SIGSTOP')
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL')
    await this.#exited
  }

  async stop(): Promise<void> {
    await this.kill()
    rmSync(this.folder, { recursive: true, force: true })
  }

  /** Creates the principals, and returns the path of a keytab with them. */
  async add(...principals: readonly string[]): Promise<string> {
    for (const principal of principals) await this.admin('addprinc', '-randkey', principal)
    const keytab = this.#newPath()
    await this.rekey(keytab, ...principals)
    return keytab
  }

  /** Gives the principals new keys. The keytab then has only these. */
  async rekey(keytab: string, ...principals: readonly string[]): Promise<void> {
    const next = this.#newPath()
    await this.admin('ktadd', '-k', next, ...principals)
    renameSync(next, keytab)
  }

  async admin(...command: readonly string[]): Promise<void> {
    await this.#run('sbin/kadmin.local', '-p', 'admin', ...command)
  }

  /** What a shell runs in the place of `kadmin`. */
  get adminCommand(): string {
    const variables = Object.entries(this.#env).map(([name, value]) => `${name}='${value}'`)
    return `${variables.join(' ')} '${join(this.peer.usr, 'sbin/kadmin.local')}' -p admin`
  }

  /** Returns the name of a new ticket cache, as `kinit` fills it. */
  async kinit(principal: string, keytab: string): Promise<string> {
    const cache = `FILE:${this.#newPath()}`
    await this.#run('bin/kinit', '-k', '-t', keytab, '-c', cache, principal)
    return cache
  }

  /** System properties for a program with these sections in its JAAS file. */
  properties(sections: Sections): Readonly<Record<string, string>> {
    const path = this.#newPath()
    const texts = Object.entries(sections).map(([name, options]) => {
      const pairs = Object.entries(options).map(([key, value]) => `${key}="${value}"`)
      return `${name} { com.sun.security.auth.module.Krb5LoginModule required ${pairs.join(' ')}; };\n`
    })
    writeFileSync(path, texts.join(''))
    return { 'java.security.auth.login.config': path, 'java.security.krb5.conf': this.configPath }
  }

  /** Variables that give a program a clock that is one hour ahead. */
  get wrongClock(): Readonly<Record<string, string>> {
    const library = join(this.peer.libraries, 'faketime', 'libfaketimeMT.so.1')
    return { LD_PRELOAD: library, FAKETIME: '+1h', FAKETIME_DONT_FAKE_MONOTONIC: '1' }
  }

  get #env(): Record<string, string> {
    return {
      KRB5_CONFIG: this.configPath,
      KRB5_KDC_PROFILE: join(this.folder, 'kdc.conf'),
      LD_LIBRARY_PATH: this.peer.libraries,
    }
  }

  #newPath(): string {
    return join(this.folder, `file-${++this.#files}`)
  }

  async #run(program: string, ...args: readonly string[]): Promise<void> {
    await run(join(this.peer.usr, program), args, { env: this.#env })
  }
}

/** The options of a JAAS section with a keytab, as Apache's documentation has them. */
export function withKeytab(principal: string, keyTab: string): Readonly<Record<string, string>> {
  return { useKeyTab: 'true', keyTab, storeKey: 'true', useTicketCache: 'false', principal }
}

export function flagsOf(properties: Readonly<Record<string, string>>): string[] {
  return Object.entries(properties).map(([name, value]) => `-D${name}=${value}`)
}
