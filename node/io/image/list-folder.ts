import { readdirSync } from 'node:fs'

/** The names in a folder; none if it cannot be read. */
export function listFolder(path: string): readonly string[] {
  try {
    return readdirSync(path)
  } catch {
    return []
  }
}
