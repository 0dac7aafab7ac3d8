import { messageOf } from '../../../lib/base/error-message.ts'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import { textHash } from '../../../lib/base/text-hash.ts'
import type { PasswordOf } from '../../auth/sasl.ts'
import type { SubtreesOf } from '../../auth/subtrees.ts'
import type { Config, QuorumSaslConfig, SaslUsers } from '../../config/config.ts'
import { ConfigError } from '../../config/problems.ts'
import { readText } from '../disk/text-file.ts'
import type { MemberSettings } from './member-config.ts'

const PERIOD_MS = 2000

/** The passwords of the JAAS file as it is now. */
export interface PresentLogins {
  /** Undefined: clients have no passwords. */
  readonly passwordOf: PasswordOf | undefined
  readonly subtreesOf: SubtreesOf
  readonly ofMembers: () => QuorumSaslConfig | undefined
  readonly revision: () => number | undefined
  /** `listener` gets the users of clients after each change. */
  readonly onChange: (listener: (users: SaslUsers) => void) => void
}

/**
 * The file is read again when it changes, so a new password needs no restart. An invalid file
 * changes nothing. It is tried again, because another configuration file may be the cause, and may
 * be unreadable right now.
 */
export function watchSaslUsers(
  { config, readAgain }: MemberSettings,
  timers: Pick<Timers, 'every'>,
  log: Log,
): PresentLogins {
  const { path, users } = config.auth.sasl
  let inForce = { clients: config.auth.sasl, members: config.quorum?.sasl }
  let changed: (users: SaslUsers) => void = () => {}
  const take = (read: Config): void => {
    const clients = read.auth.sasl
    if (users !== undefined && clients.users === undefined) {
      throw new ConfigError(['there is no section for clients any more'])
    }
    // zoo.cfg may already have the keys for the next start, and then yields no login.
    const members = read.quorum?.sasl.login === undefined ? inForce.members : read.quorum.sasl
    inForce = { clients, members }
    if (users !== undefined && clients.users !== undefined) changed(clients.users)
  }
  if (path !== undefined && (users ?? inForce.members?.login) !== undefined) {
    const logReload = (): void =>
      log.info('SASL users changed', { path, users: inForce.clients.users?.size ?? 0 })
    watchFile(path, timers, log, () => take(readAgain()), logReload)
  }
  const passwordOf: PasswordOf = user => {
    const present = inForce.clients.users?.get(user)?.reveal()
    const previous = inForce.clients.previousPasswords.get(user)?.reveal()
    return present === undefined || previous === undefined ? present : [present, previous]
  }
  return {
    passwordOf: users && passwordOf,
    subtreesOf: user => inForce.clients.subtrees.get(user),
    ofMembers: () => inForce.members,
    revision: () => inForce.clients.revision,
    onChange: listener => {
      changed = listener
    },
  }
}

function watchFile(
  path: string,
  timers: Pick<Timers, 'every'>,
  log: Log,
  read: () => void,
  onChanged: () => void,
): void {
  let known = hashOf(path)
  /** The file may have changed since the configuration was read. */
  let isFirst = true
  /** Hash and problem of the last attempt; undefined: it succeeded. */
  let lastFailure: string | undefined
  timers.every(PERIOD_MS, () => {
    const hash = hashOf(path)
    if (hash === undefined) return
    try {
      if (isFirst || hash !== known) read()
      if (hash !== known) onChanged()
      known = hash
      isFirst = false
      lastFailure = undefined
    } catch (error) {
      const text = messageOf(error)
      const failure = `${hash} ${text}`
      if (failure === lastFailure) return
      lastFailure = failure
      log.error('changed SASL users cannot be used', { path, error: text })
    }
  })
}

/** Undefined if the file cannot be read: a mount may be in the middle of an update. */
function hashOf(path: string): string | undefined {
  try {
    return textHash(readText(path))
  } catch {
    return undefined
  }
}
