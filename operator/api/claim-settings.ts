import type { Labels } from './manifest.ts'

/** What a claim or its template says beside the size. */
export interface ClaimSettings {
  readonly storageClassName: string | undefined
  readonly annotations: Labels | undefined
  /** The labels that it has from `spec.labels`. */
  readonly givenLabels?: Labels | undefined
}
