/**
 * A check is a pass that reads from the cache and can't change anything. Most passes find nothing
 * to do, and so cost the API server nothing. As soon as a check tries to make a change, it is
 * abandoned, and the pass starts again with live reads. A stale cache can thus delay a step, but
 * never cause one.
 */
import { objectKeyOf } from '../api/manifest.ts'
import { objectAt } from '../api/read.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import { isDifferentBesideFigures } from './write-status.ts'

class WorkFound extends Error {}

/** Abandons the check that is in progress. */
export function foundWork(): never {
  throw new WorkFound()
}

/** Returns the result of a check, or undefined if it has found work. */
export async function unlessWorkFound<T>(check: Promise<T>): Promise<T | undefined> {
  try {
    return await check
  } catch (error) {
    if (error instanceof WorkFound) return undefined
    throw error
  }
}

/** Like `foundWork`, for a method that returns a promise. */
export function refuseChange(): Promise<never> {
  return Promise.reject(new WorkFound())
}

/**
 * The Kubernetes API of a check. Its only write updates the figures in a status, such as zxids,
 * which come from the members and change all the time. That write fails if the object is stale.
 */
export function checkingKube(live: KubeApi, cache: Pick<KubeApi, 'get' | 'list'>): KubeApi {
  return {
    guardsPods: live.guardsPods === true,
    get: key => cache.get(key),
    list: (kind, namespace, selector) => cache.list(kind, namespace, selector),
    eventsAbout: about => live.eventsAbout(about),
    applyStatus: async manifest => {
      const known = (await cache.get(objectKeyOf(manifest))) ?? foundWork()
      const [now, before] = [objectAt(manifest, 'status'), objectAt(known, 'status')]
      // `bytes` is the usage of a ZkNode's quota.
      if (isDifferentBesideFigures({ ...now, bytes: 0 }, { ...before, bytes: 0 })) foundWork()
      const metadata = { resourceVersion: known.metadata.resourceVersion, ...manifest.metadata }
      await live.applyStatus({ ...manifest, metadata })
    },
    apply: refuseChange,
    keep: refuseChange,
    patch: refuseChange,
    replaceTemplate: refuseChange,
    remove: refuseChange,
    evict: refuseChange,
    record: refuseChange,
  }
}

/** The members as a check sees them. Their answers are never cached. */
export function checkingEnsemble(live: EnsembleApi): EnsembleApi {
  return {
    describe: (host, isReady) => live.describe(host, isReady),
    describeArchiver: host => live.describeArchiver(host),
    describeDisk: host => live.describeDisk(host),
    examine: refuseChange,
    requestCopy: refuseChange,
    recover: refuseChange,
    reconfig: refuseChange,
    handOver: refuseChange,
    shed: refuseChange,
  }
}
