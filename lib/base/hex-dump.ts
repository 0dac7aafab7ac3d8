/** The output of `get -x`: the table that zkCli.sh prints with Netty. */

const WIDTH = 16
const RULE = `+--------+${'-'.repeat(3 * WIDTH + 1)}+${'-'.repeat(WIDTH)}+`
const HEAD = [
  `         +${'-'.repeat(3 * WIDTH + 1)}+`,
  `         | ${Array.from({ length: WIDTH }, (_, i) => ` ${i.toString(16)}`).join(' ')} |`,
  RULE,
]

export function hexDump(bytes: Uint8Array): string {
  if (bytes.length === 0) return ''
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += WIDTH) {
    const row = [...bytes.subarray(at, at + WIDTH)]
    const digits = row.map(byte => ` ${byte.toString(16).padStart(2, '0')}`).join('')
    const signs = row.map(byte => (byte > 0x1f && byte < 0x7f ? String.fromCharCode(byte) : '.'))
    const place = at.toString(16).padStart(8, '0')
    lines.push(`|${place}|${digits.padEnd(3 * WIDTH)} |${signs.join('').padEnd(WIDTH)}|`)
  }
  return [...HEAD, ...lines, RULE].join('\n')
}
