/** Writes plain files in the ustar format of POSIX. */
import { utf8Bytes } from '../../lib/wire/utf8.ts'

const BLOCK = 512
const NAME_BYTES = 100

/** Packs files into `folder`. Both the folder and each name may have up to 100 bytes. */
export function packTar(
  folder: string,
  files: ReadonlyMap<string, string>,
  wallMs: number,
): Uint8Array[] {
  const parts = [...files].flatMap(([name, text]) => {
    const content = utf8Bytes(text)
    const padding = new Uint8Array(-content.length & (BLOCK - 1))
    return [headerOf(folder, name, content.length, wallMs), content, padding]
  })
  return [...parts, new Uint8Array(2 * BLOCK)]
}

function headerOf(folder: string, name: string, size: number, wallMs: number): Uint8Array {
  const header = new Uint8Array(BLOCK)
  const put = (at: number, text: string): void =>
    header.set(utf8Bytes(text).subarray(0, NAME_BYTES), at)
  const octal = (value: number, digits: number): string => value.toString(8).padStart(digits, '0')
  put(0, name)
  put(100, '0000644')
  put(108, '0000000')
  put(116, '0000000')
  put(124, octal(size, 11))
  put(136, octal(Math.floor(wallMs / 1000), 11))
  // The checksum is computed with spaces in its own field. The type of a plain file follows it.
  put(148, '        0')
  put(257, 'ustar\u000000')
  put(345, folder)
  put(
    148,
    `${octal(
      header.reduce((sum, byte) => sum + byte),
      6,
    )}\0`,
  )
  return header
}
