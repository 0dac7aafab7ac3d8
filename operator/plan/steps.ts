/**
 * The possible next steps. Every step holds the uid or version that it was decided on, so it fails
 * without harm if the object has changed.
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

/** A call of `shed_connections`. It runs in addition to the step of a pass. */
export interface PodShed extends ShedRequest {
  readonly pod: string
  readonly address: string
}

/** An object in the cluster's namespace. */
type OwnObject = Omit<ObjectRef, 'namespace'>

/** A claim whose file system grows when its pod restarts. */
export interface GrowingClaim extends ClaimRef {
  readonly requested: string
}

/** Why a member is restarted: the reason of the event. */
type RestartReason = 'Unready' | 'Changed' | 'VolumeGrown' | 'Moved'

/** A change of a Secret of managed TLS. Omitted fields keep their current values. */
export interface CertificateChange {
  /** The Secret to write. If no version is given, it must not exist yet. */
  readonly secret: { readonly name: string; readonly resourceVersion?: string }
  readonly annotations?: Labels
  /** A new key and certificate: for the members if `member` is given, and otherwise for a CA. */
  readonly create?: {
    readonly fromMs: number
    readonly untilMs: number
    readonly member?: { readonly host: string; readonly issuer: Certificate }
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
      /** The StatefulSets that exist already: the observed generation of each, by name. */
      readonly generations?: ReadonlyMap<string, number | undefined>
    }
  | { readonly step: 'remove'; readonly object: OwnObject }
  /**
   * Marks that these disks hold data of the ensemble. With `set`, it also marks that the ensemble
   * exists.
   */
  | {
      readonly step: 'markInitialized'
      readonly claims: readonly ClaimRef[]
      readonly set: { readonly name: string; readonly uid: string } | undefined
    }
  /**
   * Marks that the data on these disks is older than their member's removal. Without `version` the
   * member still follows the ensemble, and its disk only stops counting as that of a voter.
   */
  | { readonly step: 'markLeft'; readonly claims: readonly ClaimRef[]; readonly version?: bigint }
  | {
      readonly step: 'restartPod'
      readonly pod: Omit<PodRef, 'address'>
      readonly growing?: readonly GrowingClaim[]
      readonly reason: RestartReason
    }
  /** Hands over the leadership. With `thenRestart`, the leader restarts even if that fails. */
  | {
      readonly step: 'passLead'
      readonly from: PodRef
      readonly to: PeerId | undefined
      readonly thenRestart: boolean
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
   * Makes the history of `member` that of the ensemble. If `voters` is undefined, they stay as they
   * are.
   */
  | {
      readonly step: 'recover'
      readonly member: PodRef
      readonly voters: readonly PeerId[] | undefined
      /** The member's own token for the state that was observed. */
      readonly token: string | undefined
    }
  /** Changes the annotations of a claim. Null removes an annotation. */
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
  /** Removes the owner with which Kubernetes would delete the claim. */
  | { readonly step: 'keepClaim'; readonly claim: ClaimRef }
  | { readonly step: 'deleteClaim'; readonly claim: ClaimRef }
  | {
      readonly step: 'growClaim'
      readonly claim: ClaimRef
      readonly size: string
      readonly atMs: number
    }
  /** Deletes a StatefulSet but not its pods. The next reconciliation applies it again. */
  | {
      readonly step: 'releasePods'
      readonly set: { readonly name: string; readonly uid: string }
      /**
       * The set as it is now. If the API server refuses even that, it would refuse a new one too.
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
  /** A change is in progress. `reason` is one word for programs. */
  | { readonly step: 'wait'; readonly reason: string }
  /** The operator must not continue. An administrator has to decide. */
  | { readonly step: 'refused'; readonly reason: string }
  | { readonly step: 'settled' }

export const SETTLED: Step = { step: 'settled', message: 'the ensemble matches its spec' }

/** One word for the present state, for conditions. */
export function reasonOf(step: Step): string {
  if (step.step === 'wait' || step.step === 'refused') return step.reason
  return `${step.step.charAt(0).toUpperCase()}${step.step.slice(1)}`
}

/** A step that changes something. */
export type Change = Exclude<Step, { step: 'wait' | 'refused' | 'settled' }>

export function isChange(step: Step): step is Change {
  return step.step !== 'wait' && step.step !== 'refused' && step.step !== 'settled'
}
