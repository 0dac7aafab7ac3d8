/** Reads what only Linux knows about TCP sockets: their buffers, and which ones listen. */
import { endianness } from 'node:os'
import { type ReadFile, readSystemFile } from '../../../lib/base/io/control-groups.ts'
import { javaAddress } from '../../auth/ip.ts'
import type { SocketQueues } from '../../pipeline/memory/system-memory.ts'

/**
 * Matches a socket whose send or receive queue isn't empty. Captures the peer's address and port,
 * and the number of bytes in each queue (proc_net(5)).
 */
const BUSY = /^ *\d+: \S+ (\w+):(\w+) \w+ (?!0{8}:0{8})(\w+):(\w+) /gm

/**
 * Matches a socket in the state LISTEN (0A). Captures its local address and port, its user id and
 * its inode.
 */
const LISTENING = /^ *\d+: (\w+):(\w+) \S+ 0A \S+ \S+ \S+ +(\d+) +\S+ (\d+)/gm
const TABLES: readonly string[] = ['/proc/self/net/tcp', '/proc/self/net/tcp6']

export interface ListeningSocket {
  readonly host: string
  readonly port: number
  readonly uid: number
  readonly inode: string
}

/** The listening TCP sockets of this machine. Undefined on systems other than Linux. */
export function listeningSockets(): readonly ListeningSocket[] | undefined {
  const table = TABLES.map(file => readSystemFile(file)).join('')
  if (table === '') return undefined
  return Array.from(table.matchAll(LISTENING), ([, address = '', port = '', uid, inode = '']) => ({
    host: addressText(address),
    port: Number.parseInt(port, 16),
    uid: Number(uid),
    inode,
  }))
}

/**
 * Returns the number of bytes in the kernel's send and receive buffers of each TCP connection. The
 * key is the peer's `address:port`.
 */
export function socketBytesByPeer(
  read: ReadFile = readSystemFile,
): ReadonlyMap<string, SocketQueues> {
  const byPeer = new Map<string, SocketQueues>()
  for (const file of TABLES) {
    for (const [, address = '', ...numbers] of read(file).matchAll(BUSY)) {
      const [port, toSend = 0, toRead = 0] = numbers.map(text => Number.parseInt(text, 16))
      const peer = `${addressText(address)}:${port}`
      const { sendBytes = 0, receiveBytes = 0 } = byPeer.get(peer) ?? {}
      byPeer.set(peer, { sendBytes: sendBytes + toSend, receiveBytes: receiveBytes + toRead })
    }
  }
  return byPeer
}

/** Decodes an address, which the kernel prints as 32-bit words in the machine's byte order. */
function addressText(hex: string): string {
  const bytes = Buffer.from(hex, 'hex')
  if (endianness() === 'LE') bytes.swap32()
  const digits = bytes.toString('hex')
  if (/^(0{20}ffff)?.{8}$/.test(digits)) return bytes.subarray(-4).join('.')
  return javaAddress(digits.replace(/.{4}(?!$)/g, '$&:'))
}
