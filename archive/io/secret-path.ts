import { existsSync } from 'node:fs'
import type { Environment } from './store-network.ts'

/**
 * Returns the path of credentials that `variable` names, if it is set. Throws if that path doesn't
 * exist. The error leaves the value out, because people put the secret itself there by mistake.
 */
export function secretPath(
  env: Environment,
  variable: string,
  kind: 'file' | 'folder',
): string | undefined {
  const path = env[variable]
  if (!path) return undefined
  if (existsSync(kind === 'folder' ? `${path}/` : path)) return path
  throw new Error(`${variable} must be the path of a readable ${kind} that holds the credentials`)
}
