/** Parses the answer to `srvr`. Servers allow this four-letter word by default. */

export { saysNotAllowed, saysNotServing } from './apache-sentences.ts'

/**
 * A four-letter word that only zkcluster has. Like `srvr`, it is always allowed. Its answer is a
 * line in the format of `srvr`, with the port of the member's AdminServer.
 */
export const ADMIN_PORT_WORD = 'admp'
export const ADMIN_PORT_FIELD = 'Admin port'
/** A second line, which is there if the AdminServer accepts only HTTPS. */
export const ADMIN_HTTPS_LINE = 'Admin scheme: https\n'
/** A random name of the process. Its AdminServer states the same one, which proves whose it is. */
export const INSTANCE_FIELD = 'Instance'
/** A line that tells `zk` not to send `mntr`, which the member would count as a refusal. */
export const NO_MNTR_LINE = 'Refuses: mntr\n'

const MODES = ['leader', 'follower', 'observer', 'standalone', 'read-only'] as const
export type SrvrMode = (typeof MODES)[number]

/**
 * Parses a mode, and returns undefined for any other text. `monitor` uses the same words for
 * `server_state`.
 */
export function parseMode(text: unknown): SrvrMode | undefined {
  return MODES.find(mode => mode === text)
}

/** The value of a line `name: value`. */
export function srvrField(srvr: string, name: string): string | undefined {
  const line = srvr.split('\n').find(each => each.startsWith(`${name}: `))
  return line?.slice(name.length + 2).trim()
}

/**
 * Returns the mode from an answer to `srvr`. Returns undefined if the server isn't serving
 * requests, or doesn't allow `srvr`.
 */
export function srvrMode(srvr: string): SrvrMode | undefined {
  return parseMode(srvrField(srvr, 'Mode'))
}
