/**
 * Reads the members of the ensemble and the id of this one, from server lines, the dynamic
 * configuration file and myid.
 */

import {
  addLine,
  ConfigStringError,
  completeMembership,
  emptyDraft,
  type Membership,
  type MembershipDraft,
  PEER_ID_MAX,
  parseVersion,
} from '../../wire/config-string.ts'
import type { PeerId } from '../../wire/ids.ts'
import { nextConfigPath } from './dynamic-files.ts'
import { keptPaths, startWithKept } from './kept-members.ts'
import { type Findings, shown } from './problems.ts'
import { commentIn, parseProperties } from './properties.ts'

export interface Ensemble {
  readonly membership: Membership
  /** A proposed configuration that is newer than `membership`. */
  readonly lastSeen: Membership | undefined
  /** `membership` comes from the data directory, because the list of zoo.cfg is older. */
  readonly isKept: boolean
  /** Undefined: myid is missing or invalid. */
  readonly serverId: PeerId | undefined
  /** Why myid is invalid; this matters only in an ensemble. */
  readonly serverIdProblem: string | undefined
}

/** Returns the text of a file, or undefined when there is none. */
export type ReadFile = (path: string) => string | undefined

interface Sources {
  readonly entries: ReadonlyMap<string, string>
  readonly configPath: string | undefined
  readonly dataDir: string
  readonly dynamicConfigPath: string | undefined
  readonly multiAddress: boolean
  readonly reconfigEnabled: boolean
  readonly readFile: ReadFile
}

/** Reads what the sources contain about the ensemble; mistakes are reported in `findings`. */
export function readEnsemble(sources: Sources, findings: Findings): Ensemble {
  const { dynamicConfigPath, configPath } = sources
  const own = readServerId(sources, findings)
  const filed =
    dynamicConfigPath === undefined
      ? readLines(membershipEntries(sources.entries), sources.multiAddress, 'zoo.cfg', findings)
      : readDynamic(sources, dynamicConfigPath, findings)
  const alone = { membership: filed ?? NO_MEMBERS, lastSeen: undefined, isKept: false, ...own }
  if (configPath === undefined) return alone
  // With reconfig disabled only zoo.cfg and its files count, as with Apache.
  const paths = sources.reconfigEnabled ? keptPaths(configPath, sources.dataDir) : undefined
  const kept = paths && readWhole(sources, paths.committed, findings)
  const next = [nextConfigPath(configPath), ...(paths === undefined ? [] : [paths.next])]
    .map(path => readWhole(sources, path, findings))
    .reduce(newerOf, undefined)
  const newest = newerOf(filed, kept) ?? NO_MEMBERS
  const lastSeen = (next?.version ?? 0n) > newest.version ? next : undefined
  // If the list of zoo.cfg is invalid, that has been reported.
  if (filed === undefined || newest !== kept) return { ...alone, lastSeen }
  const membership = startWithKept(kept, filed, own.serverId, paths!.committed, findings)
  return { membership, lastSeen, isKept: true, ...own }
}

/** The newer one; the first if both have the same version. */
function newerOf(a: Membership | undefined, b: Membership | undefined): Membership | undefined {
  return a === undefined || (b !== undefined && b.version > a.version) ? b : a
}

const NO_MEMBERS: Membership = completeMembership(emptyDraft())

function isMembershipKey(key: string): boolean {
  return /^(server|group|weight)\./.test(key)
}

function membershipEntries(entries: ReadonlyMap<string, string>): [string, string][] {
  return [...entries].filter(([key]) => isMembershipKey(key) || key === 'version')
}

function readDynamic(
  sources: Sources,
  dynamicConfigPath: string,
  findings: Findings,
): Membership | undefined {
  for (const key of sources.entries.keys()) {
    if (isMembershipKey(key)) {
      findings.problem(
        `${key} in zoo.cfg: with dynamicConfigFile=${dynamicConfigPath} it is valid only ` +
          'in that file',
      )
    }
  }
  const text = sources.readFile(dynamicConfigPath)
  if (text === undefined) {
    findings.problem(`dynamicConfigFile=${dynamicConfigPath}: valid is a file that exists`)
    return undefined
  }
  const entries = readEntries(text, dynamicConfigPath, findings)
  if (entries.delete('version')) {
    findings.problem(`version in ${dynamicConfigPath}: valid is a version in the file name only`)
  }
  if (entries.size === 0) {
    // A crash or a full disk can leave an empty file. By Apache's rules this member would then be
    // standalone.
    findings.problem(`${dynamicConfigPath} has no line: valid is at least one server.N line`)
  }
  const version = versionOfName(dynamicConfigPath)
  if (version !== undefined) entries.set('version', version)
  return readLines([...entries], sources.multiAddress, dynamicConfigPath, findings)
}

/** The hexadecimal suffix of `zoo.cfg.dynamic.100000000`; undefined when there is none. */
function versionOfName(path: string): string | undefined {
  const suffix = path.slice(path.lastIndexOf('.') + 1)
  return path.includes('.') && /^[0-9a-fA-F]{1,16}$/.test(suffix) ? suffix : undefined
}

/** Reads a file that has a version line; undefined if there is no such file. */
function readWhole(sources: Sources, path: string, findings: Findings): Membership | undefined {
  const text = sources.readFile(path)
  if (text === undefined) return undefined
  const entries = readEntries(text, path, findings)
  return readLines([...entries], sources.multiAddress, path, findings)
}

function readEntries(text: string, path: string, findings: Findings): Map<string, string> {
  const { entries, problems } = parseProperties(text)
  for (const problem of problems) findings.problem(`${path}: ${problem}`)
  for (const [key, value] of entries) {
    const comment = commentIn(key, value)
    if (comment !== undefined) findings.warn(comment)
  }
  return new Map(entries)
}

function readLines(
  entries: readonly [string, string][],
  multiAddress: boolean,
  where: string,
  findings: Findings,
): Membership | undefined {
  const draft = emptyDraft()
  let isWhole = true
  for (const [key, value] of entries) {
    isWhole = attempt(findings, () => takeLine(draft, key, value, multiAddress, where)) && isWhole
  }
  // With only some of the lines, members would be reported as missing that are merely unreadable.
  if (!isWhole) return undefined
  let membership: Membership | undefined
  attempt(findings, () => {
    membership = completeMembership(draft)
  })
  return membership
}

function takeLine(
  draft: MembershipDraft,
  key: string,
  value: string,
  multiAddress: boolean,
  where: string,
): void {
  if (key === 'version') {
    draft.version = parseVersion(value)
  } else if (!isMembershipKey(key) || !addLine(draft, key, value, multiAddress)) {
    throw new ConfigStringError(
      `${key} in ${where}: valid are server.N, group.N and weight.N lines only`,
    )
  }
}

/** Reports a ConfigStringError as a problem, and then returns false. */
function attempt(findings: Findings, action: () => void): boolean {
  try {
    action()
    return true
  } catch (error) {
    if (!(error instanceof ConfigStringError)) throw error
    findings.problem(error.message)
    return false
  }
}

/** The file that contains a member's id. */
export function myIdPath(dataDir: string): string {
  return `${dataDir.replace(/(.)\/+$/, '$1')}/myid`
}

function readServerId(
  sources: Sources,
  findings: Findings,
): Pick<Ensemble, 'serverId' | 'serverIdProblem'> {
  const none = { serverId: undefined, serverIdProblem: undefined }
  if (sources.dataDir === '') return none
  const path = myIdPath(sources.dataDir)
  const text = sources.readFile(path)
  if (text === undefined) return none
  const line = text.split(/\r?\n/)[0]!.trim()
  if (/^\d{1,10}$/.test(line) && Number(line) <= PEER_ID_MAX) {
    return { ...none, serverId: Number(line) }
  }
  const problem = `${shown(path, line)}: valid is one line with a number from 0 to ${PEER_ID_MAX}`
  // On a standalone member any number is valid, such as -1 from templates, but no other text.
  // Apache does the same.
  if (!/^[+-]?\d{1,19}$/.test(line)) findings.problem(problem)
  return { ...none, serverIdProblem: problem }
}
