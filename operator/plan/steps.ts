/**
 * The possible next steps. Every step includes the uid or version that its object had when the step
 * was planned. If the object has changed since, the step fails without doing harm.
 */

import type { ShedRequest } from '../../lib/base/rebalance.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { Labels, Manifest, ObjectRef } from '../api/manifest.ts'
import type { OldRef } from '../migration/old-ensemble.ts'
import type { Certificate } from '../ports/pki.ts'

export interface ClaimRef {
  readonly name: string
  readonly uid: string
  readonly id: PeerId
}

export interface PodRef {
  readonly name: string
  readonly uid: string
  readonly address: string
  readonly isReady: boolean
}

/**
 * A `shed_connections` call, which makes a member close some client connections. A reconciliation
 * normally makes just one change (a `Step`), but these calls don't count as that change.
 */
export interface PodShed extends ShedRequest {
  readonly pod: string
  readonly address: string
}

/** An object in the cluster's namespace. */
type OwnObject = Omit<ObjectRef, 'namespace'>

/** A PVC whose file system will grow when its pod restarts. */
export interface GrowingClaim extends ClaimRef {
  readonly requested: string
}

/** Why a member is restarted. The value is used as the `reason` of the Kubernetes event. */
type RestartReason = 'Unready' | 'Changed' | 'VolumeGrown' | 'Moved' | 'SharedNode' | 'Requested'

/**
 * A change to one of the TLS Secrets that the operator manages. Omitted fields keep their current
 * values.
 */
export interface CertificateChange {
  /** The Secret to write. If no version is given, it must not exist yet. */
  readonly secret: { readonly name: string; readonly resourceVersion?: string }
  readonly annotations?: Labels
  /**
   * If set, a new key and certificate are created. The certificate is for the ensemble's members if
   * `member` is given, and is a CA certificate otherwise.
   */
  readonly create?: {
    readonly fromMs: number
    readonly untilMs: number
    readonly member?: {
      readonly host: string | readonly string[]
      readonly issuer: Certificate
      /** The Secret with the issuer's key, unless that is the CA for TLS between members. */
      readonly issuerSecret?: string
    }
  }
  readonly trusted?: readonly Certificate[]
}

/** An action, with a `message` that describes it to users in one sentence. */
export type Step = Action & { readonly message: string }

type Action =
  /** Creates a random password in a Secret. */
  | { readonly step: 'createCredentials'; readonly isReplacement: boolean }
  | ({ readonly step: 'writeCertificates' } & CertificateChange)
  | {
      readonly step: 'apply'
      readonly objects: readonly Manifest[]
      /** The objects that were edited directly. The step undoes those edits. */
      readonly edited?: readonly OwnObject[]
      /**
       * Maps the name of each existing StatefulSet to its `metadata.generation` at the time of the
       * observation.
       */
      readonly generations?: ReadonlyMap<string, number | undefined>
    }
  | { readonly step: 'remove'; readonly object: OwnObject }
  /**
   * Marks these PVCs as holding the ensemble's data. If `set` names a StatefulSet, it gets the same
   * mark, which records that the ensemble has been created.
   */
  | {
      readonly step: 'markInitialized'
      readonly claims: readonly ClaimRef[]
      readonly set: { readonly name: string; readonly uid: string } | undefined
    }
  /**
   * Marks these PVCs as no longer holding a voter's data. If their member has been removed from the
   * ensemble, `version` is the version of a configuration without that member, and the PVCs are
   * also marked as outdated. If the member still follows the ensemble, omit `version`.
   */
  | { readonly step: 'markLeft'; readonly claims: readonly ClaimRef[]; readonly version?: bigint }
  | {
      readonly step: 'restartPod'
      readonly pod: Omit<PodRef, 'address'>
      readonly growing?: readonly GrowingClaim[]
      readonly reason: RestartReason
      /** True if the pod is deleted instead of evicted, because the operator is holding drains. */
      readonly skipsBudget?: boolean
    }
  /**
   * Makes the leader `from` hand over its leadership. If the hand-over fails and `thenRestart` is
   * true, that leader is restarted.
   */
  | {
      readonly step: 'passLead'
      readonly from: PodRef
      readonly to: PeerId | undefined
      readonly thenRestart: boolean
      readonly skipsBudget?: boolean
      readonly growing?: readonly GrowingClaim[]
    }
  | {
      readonly step: 'reconfig'
      readonly leader: Pick<PodRef, 'name' | 'address'> & { readonly old?: OldRef | undefined }
      readonly joining: readonly string[]
      readonly leaving: readonly PeerId[]
      readonly ifVersion: bigint
    }
  /**
   * Makes the ensemble continue with the data of `member`. If `voters` is undefined, the voters
   * stay the same.
   */
  | {
      readonly step: 'recover'
      readonly member: PodRef
      readonly voters: readonly PeerId[] | undefined
      /**
       * A token that identifies the state of the member's disk, as the member last reported it. The
       * member refuses the recovery if its disk has changed since that report.
       */
      readonly token: string | undefined
    }
  /** Changes the annotations of a PVC. A null value removes an annotation. */
  | {
      readonly step: 'annotateClaim'
      readonly claim: ClaimRef
      readonly annotations: Readonly<Record<string, string | null>>
    }
  /** Changes an object's labels and annotations. Null removes one. */
  | {
      readonly step: 'label'
      readonly object: OwnObject
      readonly labels: Readonly<Record<string, string | null>>
      readonly annotations: Readonly<Record<string, string | null>>
    }
  /**
   * Removes the claim's owner reference, so that Kubernetes doesn't delete the claim with its
   * owner.
   */
  | { readonly step: 'keepClaim'; readonly claim: ClaimRef }
  | { readonly step: 'deleteClaim'; readonly claim: ClaimRef }
  | {
      readonly step: 'growClaim'
      readonly claim: ClaimRef
      readonly size: string
      readonly atMs: number
    }
  /**
   * Deletes a StatefulSet but not its pods. The next reconciliation creates the StatefulSet again.
   */
  | {
      readonly step: 'releasePods'
      readonly set: { readonly name: string; readonly uid: string }
      /**
       * The StatefulSet's current manifest. The operator applies it as a test before it deletes the
       * StatefulSet. If the API server rejects the manifest, nothing is deleted, because the
       * StatefulSet couldn't be created again.
       */
      readonly present: Manifest
    }
  | {
      readonly step: 'scalePool'
      readonly pool: string
      readonly uid: string
      readonly resourceVersion: string
      readonly replicas: number
    }
  /**
   * The operator waits for a change that is in progress. `reason` is a single machine-readable
   * word. `restarting` names a member whose restart waits for pending pods to be withdrawn.
   */
  | { readonly step: 'wait'; readonly reason: string; readonly restarting?: string }
  /** The operator must not continue. An administrator has to decide. */
  | { readonly step: 'refused'; readonly reason: string }
  | { readonly step: 'settled' }

export const SETTLED_STEP: Step = { step: 'settled', message: 'the ensemble matches its spec' }

/** A one-word description of a step, for the `reason` of a condition. */
export function reasonOfStep(step: Step): string {
  if (step.step === 'wait' || step.step === 'refused') return step.reason
  return `${step.step.charAt(0).toUpperCase()}${step.step.slice(1)}`
}

/** A step that changes something. */
export type ChangingStep = Exclude<Step, { step: 'wait' | 'refused' | 'settled' }>

export function isChangingStep(step: Step): step is ChangingStep {
  return step.step !== 'wait' && step.step !== 'refused' && step.step !== 'settled'
}

export function isPausedStep(step: Step): boolean {
  return step.step === 'refused' && step.reason === 'Paused'
}
