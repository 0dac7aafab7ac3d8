/** Writes files and folders in the ustar format of POSIX. */
import { utf8Bytes } from '../../lib/wire/utf8.ts'

const BLOCK = 512
const NAME_BYTES = 100
const PREFIX_BYTES = 155
const SIZE_MAX: number = 8 ** 11 - 1

export const TAR_END: Uint8Array = new Uint8Array(2 * BLOCK)

/** Packs files into `folder`. */
export function packTar(
  folder: string,
  files: ReadonlyMap<string, string>,
  wallMs: number,
): Uint8Array[] {
  const parts = [...files].flatMap(([name, text]) => {
    const content = utf8Bytes(text)
    const header = tarHeader(`${folder}/${name}`, { size: content.length, wallMs, mode: 0o644 })
    return [header, content, tarPadding(content.length)]
  })
  return [...parts, TAR_END]
}

export function tarPadding(size: number): Uint8Array {
  return new Uint8Array((BLOCK - (size % BLOCK)) % BLOCK)
}

interface TarEntry {
  readonly size: number
  readonly wallMs: number
  readonly mode: number
  readonly isFolder?: boolean
}

/** Throws if the path or the size doesn't fit into the format. */
export function tarHeader(path: string, { size, wallMs, mode, isFolder }: TarEntry): Uint8Array {
  const cut = utf8Bytes(path).length > NAME_BYTES ? path.lastIndexOf('/', path.length - 2) : -1
  const [prefix, name] = [path.slice(0, Math.max(0, cut)), path.slice(cut + 1)]
  if (utf8Bytes(name).length > NAME_BYTES || utf8Bytes(prefix).length > PREFIX_BYTES) {
    throw new Error(`the path ${path} is too long for an archive`)
  }
  if (size > SIZE_MAX)
    throw new Error(`${path} has 8 GiB or more, which is too much for an archive`)
  const header = new Uint8Array(BLOCK)
  const put = (at: number, text: string): void => header.set(utf8Bytes(text), at)
  const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0')
  put(0, name)
  put(100, octal(mode & 0o777, 7))
  put(108, '0000000')
  put(116, '0000000')
  put(124, octal(size, 11))
  put(136, octal(Math.floor(wallMs / 1000), 11))
  // The checksum is computed with spaces in its own field. The type of the entry follows it.
  put(148, `        ${isFolder === true ? 5 : 0}`)
  put(257, 'ustar\u000000')
  put(345, prefix)
  const checksum = header.reduce((sum, byte) => sum + byte)
  put(148, `${octal(checksum, 6)}\0`)
  return header
}
