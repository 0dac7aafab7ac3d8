/** `zkcluster --generate-passwords`: creates the passwords and settings of a new ensemble. */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { digestId } from '../../../lib/wire/digest-id.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { NEW_ENSEMBLE_LINES } from '../../config/new-ensemble.ts'
import { readText } from '../disk/text-file.ts'
import { writeWholeFile } from '../disk/whole-file.ts'
import { systemHash } from '../hash.ts'

const PASSWORD_BYTES = 20
const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required'

/**
 * Writes three files to `folder`, and returns a text that describes them without their secrets. A
 * password that is already there is kept, because it may be the only copy. Throws if a file cannot
 * be read or written.
 */
export function generatePasswords(folder: string): string {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  const lines: string[] = []
  const write = (name: string, text: string, purpose: string): void => {
    writeWholeFile(join(folder, name), text, 0o600)
    lines.push(`Wrote ${join(folder, name)}, ${purpose}.`)
  }
  const keepOrWrite: typeof write = (name, text, purpose) => {
    if (existsSync(join(folder, name))) lines.push(`Kept ${join(folder, name)}, ${purpose}.`)
    else write(name, text, purpose)
  }
  keepOrWrite('super-password', `${newPassword()}\n`, "which has the super user's password")
  keepOrWrite('jaas.conf', membersJaas(newPassword()), 'which has the password between members')
  const settings = settingsWith(readPassword(join(folder, 'super-password')))
  write('new-ensemble.cfg', settings, 'which has the lines for the zoo.cfg of a new ensemble')
  return `${lines.join('\n')}\nEvery member needs the same files, so copy them instead of generating them again.\n`
}

/** Hexadecimal digits need no quoting in a shell, a JAAS file or an HTTP header. */
function newPassword(): string {
  return randomBytes(PASSWORD_BYTES).toString('hex')
}

function readPassword(path: string): string {
  const password = readText(path).trim()
  if (password !== '' && !/[\r\n\0\ufffd]/.test(password)) return password
  throw new Error(
    `${path}: expected one line with a password, in UTF-8. Delete the file to get a new one.`,
  )
}

function membersJaas(password: string): string {
  return `QuorumServer {
  ${MODULE}
  user_member="${password}";
};
QuorumLearner {
  ${MODULE}
  username="member"
  password="${password}";
};
`
}

function settingsWith(superPassword: string): string {
  const digest = digestId(systemHash, 'SHA1', utf8Bytes(`super:${superPassword}`))
  return [
    `DigestAuthenticationProvider.superDigest=${digest}`,
    'quorum.auth.enableSasl=true',
    'quorum.auth.learnerRequireSasl=true',
    'quorum.auth.serverRequireSasl=true',
    ...NEW_ENSEMBLE_LINES,
    '',
  ].join('\n')
}
