/** What `zk report` has collected. Everything that is added here is redacted first. */
import type { AdminAnswer } from '../../lib/wire/admin-answers.ts'
import type { DoctorReport } from '../doctor/report.ts'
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
  /** Problems that `zk doctor` can't see, because they don't come from a member's answers. */
  readonly problems: string[] = []
  /** What couldn't be collected, and why. */
  readonly gaps: string[] = []
  readonly subjects: ReportSubject[] = []
  /** True if the time limit has ended the collection. */
  isLate: boolean = false
  status: string | undefined = undefined
  doctor: DoctorReport | undefined = undefined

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
