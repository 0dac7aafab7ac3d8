/** The texts after `--`, which select test files by their paths. */
import { relative } from 'node:path'
import { type Plan, SUITES } from './suites.ts'

/** The command for each suite. Together these suites cover every test file. */
const COMMANDS = {
  quick: 'npm test',
  slow: 'npm run test:slow',
  interop: 'npm run test:interop',
  apps: 'npm run test:apps',
}

/**
 * Makes a filter relative to the repository. Shells and editors write paths with `./`, or from the
 * root of the file system.
 */
export function filterOf(text: string): string {
  const isPath = text.startsWith('./') || text.startsWith(`${process.cwd()}/`)
  return isPath ? relative('.', text) : text
}

/** A message for each filter that selects nothing. */
export function unmatched(
  suite: string,
  plan: Plan,
  filters: readonly string[],
): readonly string[] {
  return filters
    .filter(filter => !hasMatch(plan, filter))
    .map(filter => {
      const other = Object.entries(COMMANDS).find(([name]) =>
        hasMatch(SUITES[name]!([filter]), filter),
      )
      return other === undefined
        ? `No test file has "${filter}" in its path.`
        : `"${filter}" matches none of the ${suite} tests. Run \`${other[1]} -- ${filter}\`.`
    })
}

function hasMatch({ workers }: Plan, filter: string): boolean {
  return workers.flat().some(({ files }) => files.some(file => file.includes(filter)))
}
