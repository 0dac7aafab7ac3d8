import type { Labels } from './manifest.ts'

/** The settings of a claim or its template, apart from the size. */
export interface ClaimSettings {
  readonly storageClassName: string | undefined
  readonly annotations: Labels | undefined
  /** The labels that it has from `spec.labels`. */
  readonly givenLabels?: Labels | undefined
}
