import type { Labels } from './manifest.ts'

/** The settings of a claim or its template, apart from the size. */
export interface ClaimSettings {
  readonly storageClassName: string | undefined
  readonly annotations: Labels | undefined
  /** The claim's labels that come from `spec.labels`. */
  readonly givenLabels?: Labels | undefined
}
