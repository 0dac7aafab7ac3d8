/**
 * The alerts that every view shows above its content: an ensemble that has split in two, a lost
 * quorum, and disk or memory problems.
 */
import type { JSX } from 'preact'
import { escapeName, escapeText } from '../../lib/base/escape-text.ts'
import {
  capitalize,
  lostQuorumAdvice,
  memberNameOf,
  memberProblems,
  splitBrainAdvice,
  waitingMembers,
} from '../state/ensemble.ts'
import type { LiveEnsembleState } from '../state/live.ts'

interface AlertsProps {
  readonly live: LiveEnsembleState
  /** True if the view already shows the advice as its heading. */
  readonly hasAdvice: boolean
}

export function Alerts({ live, hasAdvice }: AlertsProps): JSX.Element {
  const advice = splitBrainAdvice(live.members) ?? lostQuorumAdvice(live)
  return (
    <>
      {advice !== undefined && !hasAdvice && (
        <p class="alert bad" role="alert">
          <strong>{advice.text}</strong> {advice.action}
        </p>
      )}
      {waitingMembers(live.members).map(({ id, refusal }) => (
        <details key={id} class={`alert ${advice === undefined ? 'warn' : 'bad'}`} open>
          <summary>{capitalize(memberNameOf(id))} is not serving clients</summary>
          <pre>{escapeText(refusal ?? '')}</pre>
        </details>
      ))}
      {memberProblems(live.members).map(({ title, reason }) => (
        <p key={title} class="alert bad" role="alert">
          <strong>{title}:</strong> {escapeName(reason)}.
        </p>
      ))}
      {live.members
        .filter(({ setAside = [] }) => setAside.length > 0)
        .map(({ id, setAside = [] }) => (
          <section key={id} class="alert warn" role="status">
            <strong>{capitalize(memberNameOf(id))} has set data aside.</strong> This data may
            contain writes that the ensemble doesn't have. Check it, and then delete the directory
            to clear this warning.
            <pre>{setAside.map(escapeName).join('\n')}</pre>
          </section>
        ))}
    </>
  )
}
