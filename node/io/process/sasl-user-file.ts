import { errorMessageOf } from '../../../lib/base/error-message.ts'
import type { Log, Timers } from '../../../lib/base/ports.ts'
import type { PasswordOf } from '../../auth/sasl.ts'
import type { AllowedSubtreesLookup } from '../../auth/subtrees.ts'
import type { ClientLogins, Config, QuorumSaslConfig, SaslUsers } from '../../config/config.ts'
import { ConfigError } from '../../config/problems.ts'
import { readConfigFile } from './member-config.ts'

const PERIOD_MS = 2000

/** Gives access to the passwords that are currently in the JAAS file. */
export interface CurrentLogins {
  /** Looks up a client's password. The field is undefined if clients don't use passwords. */
  readonly passwordOf: PasswordOf | undefined
  readonly subtreesOf: AllowedSubtreesLookup
  readonly currentCertificates: () => ClientLogins['certificates']
  readonly ofMembers: () => QuorumSaslConfig | undefined
  readonly revision: () => number | undefined
  /** Registers a listener that receives the SASL users for clients after each change. */
  readonly onChange: (listener: (users: SaslUsers) => void) => void
}

/**
 * Watches the JAAS file. It is read again when it changes, so a new password needs no restart. If
 * the sections for clients or for members are invalid, their previous passwords stay in force,
 * except for clients that a complete file no longer lists.
 */
export function watchSaslUsers(
  { auth, quorum, jaasFile }: Config,
  timers: Pick<Timers, 'every'>,
  log: Log,
): CurrentLogins {
  const { path, users } = auth.sasl
  let clients: ClientLogins = auth.sasl
  let members = quorum?.sasl
  let changed: (users: SaslUsers) => void = () => {}
  const reloadClients: Reload = text => {
    try {
      clients = jaasFile.readClients(() => text)
    } catch (error) {
      // Removing a user can itself make the section invalid: it may have been the last user, or its
      // `subtrees_` option may be left. That must not keep the user logged in.
      const names = jaasFile.readClientNames(() => text)
      const kept = [...(clients.users ?? [])].filter(([name]) => names?.has(name) ?? true)
      clients = { ...clients, users: new Map(kept) }
      throw error
    } finally {
      if (clients.users !== undefined) changed(clients.users)
    }
  }
  const reloadMembers: Reload = text => {
    const read = jaasFile.readMembers(() => text)
    // Keep the previous passwords if the file has switched to Kerberos, because that change takes
    // effect only after a restart.
    if (read.login !== undefined) members = read
  }
  const reloads = [
    ...(users === undefined ? [] : [reloadClients]),
    ...(members?.login === undefined ? [] : [reloadMembers]),
  ]
  if (path !== undefined && reloads.length > 0) {
    const logChange = (): void =>
      log.info('SASL users changed', { path, users: clients.users?.size ?? 0 })
    watchFile(path, timers, log, reloads, logChange)
  }
  const passwordOf: PasswordOf = user => {
    const present = clients.users?.get(user)?.reveal()
    const previous = clients.previousPasswords.get(user)?.reveal()
    return present === undefined || previous === undefined ? present : [present, previous]
  }
  return {
    passwordOf: users && passwordOf,
    subtreesOf: user => clients.subtrees.get(user),
    currentCertificates: () => clients.certificates,
    ofMembers: () => members,
    revision: () => clients.revision,
    onChange: listener => {
      changed = listener
    },
  }
}

/** Parses the JAAS file's text and starts using its passwords. Throws ConfigError. */
type Reload = (text: string) => void

function watchFile(
  path: string,
  timers: Pick<Timers, 'every'>,
  log: Log,
  reloads: readonly Reload[],
  onChanged: () => void,
): void {
  let lastReadError: string | undefined
  const logError = (error: string): void =>
    log.error('changed SASL users cannot be used', { path, error })
  /**
   * Reads the file. Returns undefined if it is unreadable, which also happens while an editor or
   * the kubelet replaces it.
   */
  const read = (): string | undefined => {
    try {
      const text = readConfigFile(path)
      lastReadError = undefined
      return text
    } catch (error) {
      if (errorMessageOf(error) !== lastReadError) logError(errorMessageOf(error))
      lastReadError = errorMessageOf(error)
      return undefined
    }
  }
  let known = read()
  /**
   * Reload on the first check in any case, because the file may have changed since the
   * configuration was read.
   */
  let isFirst = true
  timers.every(PERIOD_MS, () => {
    const text = read()
    if (text === undefined || (text === known && !isFirst)) return
    const errors = new Set(reloads.flatMap(reload => errorOf(reload, text) ?? []))
    for (const error of errors) logError(error)
    if (errors.size === 0 && text !== known) onChanged()
    known = text
    isFirst = false
  })
}

function errorOf(reload: Reload, text: string): string | undefined {
  try {
    reload(text)
    return undefined
  } catch (error) {
    if (error instanceof ConfigError) return error.problems.join('\n')
    throw error
  }
}
