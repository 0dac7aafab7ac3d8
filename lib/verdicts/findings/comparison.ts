/** The findings that come from comparing the servers with each other. */
import { type ListDifference, listText, membersText } from '../lists.ts'
import type { StopVerdicts } from '../ok-to-stop/verdict.ts'
import { capitalize, type Finding, inLines, joinNames } from './finding.ts'

/** The servers of a connect string that have the same data. */
export interface NamedEnsemble {
  readonly servers: readonly string[]
  readonly isStandalone: boolean
}

export function separateText(ensembles: readonly NamedEnsemble[]): string {
  const areStandalone = ensembles.every(({ isStandalone }) => isStandalone)
  const what = `${ensembles.length} ${areStandalone ? 'standalone servers' : 'separate ensembles'}`
  return `The connect string names ${what}, which don't share their data.`
}

export function separateFinding(ensembles: readonly NamedEnsemble[]): Finding {
  const reasons = ensembles.map(({ servers, isStandalone }, i) => {
    const which = ensembles.slice(0, i).some(each => !each.isStandalone) ? 'another' : 'one'
    const says = isStandalone
      ? `${servers.length > 1 ? 'lead to one server, which runs' : 'runs'} standalone`
      : `${servers.length > 1 ? 'belong' : 'belongs'} to ${which} ensemble`
    return `${joinNames(servers)} ${says}.`
  })
  const cure = ensembles.some(({ isStandalone }) => isStandalone)
    ? 'If they are meant to be one ensemble, the zoo.cfg of each standalone server lacks the server.N lines. Before you add them, decide whose data to keep (docs/troubleshooting/split-brain.md#a-standalone-server).'
    : 'If they are meant to be one ensemble, see docs/troubleshooting/split-brain.md.'
  return {
    level: 'problem',
    check: 'quorum',
    ...inLines([
      `${separateText(ensembles)} What a client sees depends on the server that it picks.`,
      ...reasons,
    ]),
    remedy: `Correct the connect string, also in your applications. ${cure}`,
  }
}

/** Lists whose quorums overlap are a step of adding or removing a voter, and only get a warning. */
export function listFindings(
  difference: ListDifference | undefined,
  stops: StopVerdicts | undefined,
): readonly Finding[] {
  const held = (stops?.members ?? []).flatMap(({ id, reasons }) =>
    reasons.flatMap(reason => (reason.kind === 'lists' ? [{ id, reason }] : [])),
  )
  const ids = [...new Set(held.map(({ id }) => id))]
  const order = ids.length === 0 ? [] : [`${capitalize(membersText(ids))} must not stop yet.`]
  if (difference === undefined) {
    // So far, only the members' zoo.cfg has changed.
    const remedy = held[0]?.reason.remedy
    const lines = [...new Set(held.map(({ reason }) => reason.text)), ...order]
    return remedy === undefined
      ? []
      : [{ level: 'warning', check: 'restart', ...inLines(lines), remedy }]
  }
  const { lists, doQuorumsOverlap, example } = difference
  const heading = doQuorumsOverlap ? STEP_OF_CHANGE : TWO_LEADERS_POSSIBLE
  const lines = [
    heading,
    ...lists.map(listText),
    ...(example ? [exampleText(example)] : []),
    ...order,
  ]
  const level = doQuorumsOverlap ? 'warning' : 'problem'
  return [{ level, check: 'quorum', ...inLines(lines), remedy: nextStep(difference, stops) }]
}

const IN_TURN = 'one at a time, each when `zk ok-to-stop ID` says yes'

const STEP_OF_CHANGE =
  'The members count different voters, as they do while a voter is being added or removed. There can still be only one leader.'
const TWO_LEADERS_POSSIBLE =
  'The members count different voters, and their quorums need not overlap. A network partition could give two leaders.'

/** The lists in use look the same when adding a voter begins and when removing it ends. */
function nextStep({ lists }: ListDifference, stops: StopVerdicts | undefined): string {
  const { restartsDue = [], absent = [], unreached = [] } = stops ?? {}
  const countersOf = (id: number): readonly number[] =>
    lists.flatMap(({ members, voters }) => (voters.includes(id) ? members : []))
  if (restartsDue.length > 0) {
    const missing = [...absent, ...unreached].filter(id =>
      countersOf(id).some(other => other !== id),
    )
    const first =
      missing.length === 0
        ? ''
        : `First get ${membersText(missing)} to serve, which others count as a voter. `
    return `${first}The zoo.cfg of ${membersText(restartsDue)} has changed, which takes effect at a restart. Restart ${IN_TURN}.`
  }
  const general = `put the same server lines into every zoo.cfg. Then restart the members that use another list, ${IN_TURN}.`
  const alone = lists.flatMap(({ members }) =>
    members.filter(id => countersOf(id).join() === String(id)),
  )
  if (alone.length === 0) return capitalize(general)
  return `If you are removing ${membersText(alone)}, which no other member counts, you can stop it now. Otherwise ${general}`
}

function exampleText([first, second]: NonNullable<ListDifference['example']>): string {
  return `For example, ${membersText(first)} would be a quorum of one list, and ${membersText(second)} of another.`
}
