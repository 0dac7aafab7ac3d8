/**
 * The only file that decides anything by the wording of a message. Apache ZooKeeper sends sentences
 * without a kind (`failure-kinds.ts`), and our members answer with the same ones.
 */

/** Whether an answer to a four-letter word comes from a server that has no quorum. */
export function saysNotServing(answer: string): boolean {
  return answer.includes('not currently serving')
}

/** Whether a server has refused a four-letter word because of its whitelist. */
export function saysNotAllowed(answer: string): boolean {
  return answer.includes('not in the whitelist')
}

/** Whether the `error` in an AdminServer's answer means that it lacks the command. */
export function saysUnknownCommand(error: string): boolean {
  return error.startsWith('Unknown command')
}

/** Whether the `error` in an AdminServer's answer means that the login is missing or too weak. */
export function saysNotAuthorized(error: string): boolean {
  return error.startsWith('Not auth')
}

/**
 * Whether the reason in a log entry about an election says nothing about why a role has ended. Logs
 * have no kinds, and this only keeps a pointless line out of a report.
 */
export function isRoutineElection(reason: unknown): boolean {
  return reason === 'start' || reason === 'the role has ended'
}
