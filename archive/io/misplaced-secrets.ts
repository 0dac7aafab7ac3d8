/**
 * Errors and log lines quote the archive's location and most of the archiver's variables. So a
 * secret that a typo has moved into one of them is refused before anything uses that value.
 */
import { ArchiveError } from '../errors.ts'
import type { Environment } from './store-network.ts'

/** The variables that the archiver, its systemd unit or a vendor's library reads. */
const READ = /^(AWS_|AZURE_|GOOGLE_|ZK_(S3|AZURE|GCS|ARCHIVE)|ARCHIVER_OPTIONS$|ZOOCFG$)|_PROXY$/i
const SECRET_VARIABLES = [
  'AWS_SECRET_ACCESS_KEY',
  'AWS_SESSION_TOKEN',
  'AZURE_STORAGE_KEY',
  'AZURE_STORAGE_SAS_TOKEN',
  'AZURE_CLIENT_SECRET',
  'AZURE_CLIENT_CERTIFICATE_PASSWORD',
  'ZK_ARCHIVE_TOKEN',
  'HTTPS?_PROXY',
]
const SECOND_VARIABLE = new RegExp(`(${SECRET_VARIABLES.join('|')})=`, 'i')
/** A key may contain slashes, and a path may contain an @. */
const LOGIN_IN_URL = /^\w+:\/\/([^/]*|[^/:]*:.*)@/s

/** Throws ArchiveError, whose message never quotes the value. */
export function refuseMisplacedSecrets(location: string, env: Environment): void {
  const values = Object.entries(env).filter(([name]) => READ.test(name))
  for (const [name, value = ''] of [...values, ["The archive's location", location]]) {
    const second = SECOND_VARIABLE.exec(value)?.[1]
    if (second === undefined) continue
    throw new ArchiveError('target', `${name} contains ${second}=; is a line break missing?`)
  }
  if (LOGIN_IN_URL.test(location)) {
    const advice = 'Remove it, and set variables such as AWS_SECRET_ACCESS_KEY instead'
    throw new ArchiveError('target', `The archive's location contains a login. ${advice}`)
  }
}
