import type { Labels } from './manifest.ts'

/** The settings of a PVC or a PVC template, except for the size. */
export interface ClaimSettings {
  readonly storageClassName: string | undefined
  readonly annotations: Labels | undefined
  /** The labels of the PVC that come from `spec.labels`. */
  readonly givenLabels?: Labels | undefined
}
