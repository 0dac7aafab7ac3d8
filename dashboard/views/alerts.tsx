/**
 * The alerts that every view shows above its content: an ensemble that has split in two, a lost
 * quorum, and disk or memory problems.
 */
import type { JSX } from 'preact'
import { shownName, shownText } from '../../lib/base/shown.ts'
import {
  capital,
  memberProblems,
  nameOf,
  noQuorum,
  twoEnsembles,
  waitingMembers,
} from '../state/ensemble.ts'
import type { Live } from '../state/live.ts'

interface AlertsProps {
  readonly live: Live
  /** True if the view already shows the advice as its heading. */
  readonly hasAdvice: boolean
}

export function Alerts({ live, hasAdvice }: AlertsProps): JSX.Element {
  const advice = twoEnsembles(live.members) ?? noQuorum(live)
  return (
    <>
      {advice !== undefined && !hasAdvice && (
        <p class="alert bad" role="alert">
          <strong>{advice.text}</strong> {advice.action}
        </p>
      )}
      {waitingMembers(live.members).map(({ id, refusal }) => (
        <details key={id} class={`alert ${advice === undefined ? 'warn' : 'bad'}`} open>
          <summary>{capital(nameOf(id))} is not serving clients</summary>
          <pre>{shownText(refusal ?? '')}</pre>
        </details>
      ))}
      {memberProblems(live.members).map(({ title, reason }) => (
        <p key={title} class="alert bad" role="alert">
          <strong>{title}:</strong> {shownName(reason)}.
        </p>
      ))}
      {live.members
        .filter(({ setAside = [] }) => setAside.length > 0)
        .map(({ id, setAside = [] }) => (
          <section key={id} class="alert warn" role="status">
            <strong>{capital(nameOf(id))} has set data aside.</strong> This data may contain writes
            that the ensemble doesn't have. Check it, and then delete the directory to clear this
            warning.
            <pre>{setAside.map(shownName).join('\n')}</pre>
          </section>
        ))}
    </>
  )
}
