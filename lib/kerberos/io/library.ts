/** Loads MIT's Kerberos library, and declares its C functions (decision 13; RFC 2744). */
import nodeModule from 'node:module'
import { join } from 'node:path'
import { errorMessageOf } from '../../base/error-message.ts'
import { KerberosError } from '../ports.ts'

const LIBRARY = 'libgssapi_krb5.so.2'

/** An address in the library's memory. */
export type Pointer = bigint | null
/** An output parameter of a C function. */
export type OutputParameter<T> = [T]

/** A gss_buffer_desc that the library fills. The caller must release it. */
export interface OutputBuffer {
  length: number
  value: Pointer
}

/** A C type, as the koffi package describes it. */
type CType = string | object
type CFunction = (...args: readonly unknown[]) => number

/**
 * The part of the koffi package that we use. The package is optional, so its own types may be
 * missing.
 */
interface Koffi {
  load(file: string): { func(name: string, result: CType, args: readonly CType[]): CFunction }
  struct(fields: Readonly<Record<string, CType>>): CType
  pointer(type: CType): CType
  out(type: CType): CType
  inout(type: CType): CType
  decode(pointer: Pointer, type: CType, length?: number): unknown
}

type FunctionName =
  | 'gss_import_name'
  | 'gss_canonicalize_name'
  | 'gss_display_name'
  | 'gss_release_name'
  | 'gss_acquire_cred_from'
  | 'gss_inquire_cred'
  | 'gss_store_cred_into'
  | 'gss_export_cred'
  | 'gss_import_cred'
  | 'gss_release_cred'
  | 'gss_init_sec_context'
  | 'gss_accept_sec_context'
  | 'gss_wrap'
  | 'gss_unwrap'
  | 'gss_delete_sec_context'
  | 'gss_display_status'
  | 'gss_release_buffer'

/**
 * Returns the parameter types of each GSS-API function. Every function's first parameter is a
 * pointer for the minor status code, and the lists leave that parameter out.
 */
function signaturesOf(koffi: Koffi): Record<FunctionName, readonly CType[]> {
  const [opaque, int, flags] = ['void *', 'int', 'uint32_t']
  const pointerTo = (fields: Record<string, CType>): CType => koffi.pointer(koffi.struct(fields))
  const buffer = pointerTo({ length: 'size_t', value: opaque })
  const oid = pointerTo({ length: 'uint32_t', elements: opaque })
  const oids = pointerTo({ count: 'size_t', elements: oid })
  const entry = pointerTo({ key: 'str', value: 'str' })
  const store = pointerTo({ count: 'uint32_t', elements: entry })
  const [outPointer, inOutPointer] = [
    koffi.out(koffi.pointer(opaque)),
    koffi.inout(koffi.pointer(opaque)),
  ]
  const [output, number] = [koffi.out(buffer), koffi.inout(koffi.pointer(flags))]
  return {
    gss_import_name: [buffer, oid, outPointer],
    gss_canonicalize_name: [opaque, oid, outPointer],
    gss_display_name: [opaque, output, opaque],
    gss_release_name: [inOutPointer],
    gss_acquire_cred_from: [opaque, flags, oids, int, store, outPointer, opaque, opaque],
    gss_inquire_cred: [opaque, outPointer, opaque, opaque, opaque],
    gss_store_cred_into: [opaque, int, oid, flags, flags, store, opaque, opaque],
    gss_export_cred: [opaque, output],
    gss_import_cred: [buffer, outPointer],
    gss_release_cred: [inOutPointer],
    gss_init_sec_context: [
      opaque,
      inOutPointer,
      opaque,
      oid,
      flags,
      flags,
      opaque,
      buffer,
      opaque,
      output,
      opaque,
      number,
    ],
    gss_accept_sec_context: [
      inOutPointer,
      opaque,
      buffer,
      opaque,
      outPointer,
      opaque,
      output,
      opaque,
      opaque,
      opaque,
    ],
    gss_wrap: [opaque, int, flags, buffer, opaque, output],
    gss_unwrap: [opaque, buffer, output, opaque, opaque],
    gss_delete_sec_context: [inOutPointer, opaque],
    gss_display_status: [flags, int, opaque, number, output],
    gss_release_buffer: [buffer],
  }
}

/**
 * The upper half of a major status holds the errors, and the lower half only supplementary
 * information.
 */
const ERROR_SHIFT = 16
const MAJOR_STATUS = 1
const MINOR_STATUS = 2

export class GssLibrary {
  readonly #koffi: Koffi
  readonly #functions: Readonly<Record<FunctionName, CFunction>>
  readonly #initContext: CFunction
  readonly #hostRealm: CFunction

  /**
   * Loads the library. If it isn't installed, throws a KerberosError that names the missing
   * package.
   */
  constructor() {
    const koffi = loadKoffi()
    const file = loadFile(koffi)
    const minor = koffi.out(koffi.pointer('uint32_t'))
    const functions = Object.entries(signaturesOf(koffi)).map(([name, args]) => {
      return [name, file.func(name, 'uint32_t', [minor, ...args])]
    })
    this.#koffi = koffi
    this.#functions = Object.fromEntries(functions) as Record<FunctionName, CFunction>
    const outPointer = koffi.out(koffi.pointer('void *'))
    this.#initContext = file.func('krb5_init_context', 'int', [outPointer])
    this.#hostRealm = file.func('krb5_get_host_realm', 'int', ['void *', 'str', outPointer])
  }

  /**
   * Calls a GSS-API function. If the function fails, throws a KerberosError with the library's
   * message.
   */
  call(name: FunctionName, ...args: readonly unknown[]): void {
    const minor: OutputParameter<number> = [0]
    const major = this.#functions[name](minor, ...args)
    if (major >>> ERROR_SHIFT === 0) return
    // Prefer the text of the minor status, which names the cause. The major status usually says
    // only "Unspecified GSS failure".
    const cause = minor[0] === 0 ? '' : this.#statusText(minor[0], MINOR_STATUS)
    const hasCause = !/^(|Success|Unknown (code|error) 0)$/.test(cause)
    throw new KerberosError(hasCause ? cause : this.#statusText(major, MAJOR_STATUS))
  }

  /**
   * Calls `fill` with an output buffer for the library to write into, and returns a copy of the
   * bytes that were written.
   */
  bytesOf(fill: (output: OutputBuffer) => void): Buffer {
    const output: OutputBuffer = { length: 0, value: null }
    try {
      fill(output)
      if (output.length === 0) return Buffer.alloc(0)
      return Buffer.from(this.#koffi.decode(output.value, 'uint8_t', output.length) as Uint8Array)
    } finally {
      if (output.value !== null) this.call('gss_release_buffer', output)
    }
  }

  /**
   * Returns the realm that krb5.conf assigns to a host, or '' if there is none. It may query DNS
   * and leaks memory, so only ticket-process.ts may call it.
   */
  realmOfHost(host: string): string {
    const [context, realms]: [OutputParameter<Pointer>, OutputParameter<Pointer>] = [[null], [null]]
    if (this.#initContext(context) !== 0) return ''
    if (this.#hostRealm(context[0], host, realms) !== 0) return ''
    return (this.#koffi.decode(realms[0], 'str') as string | null) ?? ''
  }

  #statusText(status: number, kind: number): string {
    const show = this.#functions.gss_display_status
    return this.bytesOf(text => show([0], status, kind, null, [0], text)).toString()
  }
}

let loaded: GssLibrary | undefined

/**
 * Loads the library at the first call. If a package is missing, throws a KerberosError that names
 * it.
 */
export function loadGssLibrary(): GssLibrary {
  return (loaded ??= new GssLibrary())
}

/**
 * Loads the package koffi at run time. With an `import`, bundlers would insist that koffi is
 * installed, although few users need it.
 */
function loadKoffi(): Koffi {
  try {
    return nodeModule.createRequire(join(import.meta.dirname, 'library.js'))('koffi') as Koffi
  } catch (error) {
    const remedy = 'run `npm install koffi`, or use an image of the target `kerberos`'
    throw new KerberosError(`Kerberos needs the npm package koffi: ${remedy} (${causeOf(error)})`)
  }
}

function loadFile(koffi: Koffi): ReturnType<Koffi['load']> {
  try {
    return koffi.load(LIBRARY)
  } catch (error) {
    const remedy = 'install libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Red Hat, Alpine)'
    throw new KerberosError(
      `Kerberos needs MIT's library ${LIBRARY}: ${remedy} (${causeOf(error)})`,
    )
  }
}

function causeOf(error: unknown): string {
  return errorMessageOf(error).split('\n')[0] ?? ''
}
