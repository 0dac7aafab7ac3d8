/** Reads the answer to `srvr`, the four-letter word that servers answer by default. */

const MODES = ['leader', 'follower', 'observer', 'standalone', 'read-only'] as const
export type Mode = (typeof MODES)[number]

/**
 * Parses a mode, and returns undefined for any other text. `monitor` uses the same words for
 * `server_state`.
 */
export function parseMode(text: unknown): Mode | undefined {
  return MODES.find(mode => mode === text)
}

/** The value of a line `name: value`. */
export function srvrField(srvr: string, name: string): string | undefined {
  const line = srvr.split('\n').find(each => each.startsWith(`${name}: `))
  return line?.slice(name.length + 2).trim()
}

/**
 * Returns the mode in an answer to `srvr`, or undefined if the server doesn't serve or doesn't
 * allow that command.
 */
export function srvrMode(srvr: string): Mode | undefined {
  return parseMode(srvrField(srvr, 'Mode'))
}

export function saysNotServing(srvr: string): boolean {
  return srvr.includes('not currently serving')
}

export function saysNotAllowed(srvr: string): boolean {
  return srvr.includes('not in the whitelist')
}
