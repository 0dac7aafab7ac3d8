/** What `zk report` has collected. Everything that is added here is redacted first. */

import {
  type Diagnosis,
  type Finding,
  mergeDiagnoses,
} from '../../lib/verdicts/findings/finding.ts'
import type { AdminAnswer } from '../../lib/wire/status/admin-answers.ts'
import type { EnsembleStatus } from '../status/status.ts'
import { diagnoseStatus } from '../status/status-findings.ts'
import { redactedJson, redactLog, redactText } from './redact.ts'

/** What the summary needs to know about one member or other program. */
export interface ReportSubject {
  /** For example `Member 2`. */
  readonly name: string
  /** Its folder in the archive. */
  readonly folder: string
  /** The field `process` of its answer to `diagnostics`. */
  process?: AdminAnswer
  /** Its busiest client, if it was measured. */
  busiest?: AdminAnswer | undefined
  readonly logLines: Set<string>
  readonly expiries: AdminAnswer[]
}

export class ReportEvidence {
  readonly files: Map<string, string> = new Map()
  /** Why members don't answer, by their `server`, as their processes or pods show it. */
  readonly explanations: Map<string, string> = new Map()
  /** The findings that explain those of the status. */
  readonly causes: Finding[] = []
  /** The findings that go beyond the status. */
  readonly checks: Diagnosis[] = []
  /** Recent events that come from no member's log. */
  readonly history: string[] = []
  /** What couldn't be collected, and why. */
  readonly gaps: string[] = []
  readonly subjects: ReportSubject[] = []
  /** True if the time limit has ended the collection. */
  isLate: boolean = false
  status: EnsembleStatus | undefined = undefined
  /** The members as `zk status` lists them, with its verdict. */
  overview: string | undefined = undefined

  get diagnosis(): Diagnosis {
    const present =
      this.status === undefined ? [] : [diagnoseStatus(this.status, this.explanations)]
    return mergeDiagnoses([{ findings: this.causes, unchecked: [] }, ...present, ...this.checks])
  }

  addFinding(finding: Finding): void {
    this.checks.push({ findings: [finding], unchecked: [] })
  }

  subject(name: string, folder: string): ReportSubject {
    const subject = { name, folder, logLines: new Set<string>(), expiries: [] }
    this.subjects.push(subject)
    return subject
  }

  addText(path: string, text: string): void {
    this.files.set(path, `${redactText(text)}\n`)
  }

  addJson(path: string, value: unknown): void {
    this.files.set(path, redactedJson(value))
  }

  addLog({ folder, logLines }: ReportSubject, name: string, text: string): void {
    const shown = redactLog(text).trimEnd()
    this.files.set(`${folder}/${name}`, `${shown}\n`)
    for (const line of shown.split('\n')) logLines.add(line)
  }
}
