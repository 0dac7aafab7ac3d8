/** The findings that a view shows above its content. */
import type { JSX } from 'preact'
import { escapeText } from '../../lib/base/escape-text.ts'
import { isProblem } from '../../lib/verdicts/findings/finding.ts'
import { headlineOf, liveFindings } from '../state/findings.ts'
import type { LiveEnsembleState } from '../state/live.ts'
import { Prose } from './prose.tsx'

interface AlertsProps {
  readonly live: LiveEnsembleState
  /** True for the view that has the first finding as its heading, and lists all others. */
  readonly hasAdvice: boolean
}

export function Alerts({ live, hasAdvice }: AlertsProps): JSX.Element {
  const { findings } = liveFindings(live)
  return (
    <>
      {(hasAdvice ? findings.slice(1) : findings.filter(isProblem)).map(finding => {
        const [headline, details] = headlineOf(finding)
        const [tone, role] = isProblem(finding) ? ['bad', 'alert'] : ['warn', 'status']
        return (
          <p key={headline} class={`alert ${tone}`} role={role as 'alert' | 'status'}>
            <strong>
              <Prose text={escapeText(headline)} />
            </strong>{' '}
            <Prose text={escapeText(details)} />
          </p>
        )
      })}
    </>
  )
}
