import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { formatTime } from '../../api/time.ts'
import { Annotation } from '../../desired/labels.ts'
import type { CertificateSecret, ObservedPod, ObservedState } from '../../ports/observed.ts'
import { spec } from '../testing/cases.ts'
import { observedWhenSettled, worldOf } from '../testing/observed.ts'
import {
  awaitCertificates,
  manageCertificates,
  reportCertificates,
  SECRET_DELIVERY_MS,
} from './certificates.ts'

const DAY_MS = 86_400_000
const healthy = await observedWhenSettled({ tls: { members: { lifetimeSeconds: 30 * 86_400 } } })
const authority = healthy.certificates!.authority!
const CA = authority.certificate!
const OLD_CA = { ...CA, fingerprint: 'old' }
const LAGGING = { answer: { ...healthy.pods[0]!.answer!, certificates: ['earlier'] } }

/** The members' Secret has just changed. All members have loaded it, unless `first` says otherwise. */
function withSecret(
  change: Partial<CertificateSecret>,
  first: Partial<ObservedPod> = {},
): ObservedState {
  const members = { ...healthy.certificates!.members!, changedMs: healthy.nowMs, ...change }
  const loaded = [members.certificate ?? [], members.trusted].flat().map(each => each.fingerprint)
  const pods = healthy.pods.map((pod, i) => ({
    ...pod,
    answer: { ...pod.answer!, certificates: loaded },
    ...(i === 0 && first),
  }))
  return { ...healthy, pods, certificates: { authority, members } }
}

/** What the operator writes to the Secrets after `laterMs`. */
function written(observed: ObservedState, laterMs: number = 0): object | undefined {
  const step = manageCertificates(worldOf({ ...observed, nowMs: observed.nowMs + laterMs }))
  if (step?.step !== 'writeCertificates') return step
  const { create, trusted } = step
  const days = create && (create.untilMs - observed.nowMs - laterMs) / DAY_MS
  return {
    ...(create && { issuer: create.member?.issuer ?? 'itself', days }),
    ...(trusted && { trusted }),
  }
}

const ISSUED = { issuer: CA, days: 30 }

test('a certificate is renewed after a third of its lifetime, and the CA after half', () => {
  equal(written(healthy, 9.9 * DAY_MS), undefined)
  deepEqual(written(healthy, 10 * DAY_MS), ISSUED)
  deepEqual(written(healthy, 149 * DAY_MS), { ...ISSUED, trusted: [CA] })
  deepEqual(written(healthy, 150 * DAY_MS), { issuer: 'itself', days: 300 })
})

test('an unusable certificate is replaced without waiting for any member', () => {
  for (const change of [{ certificate: undefined }, { issuer: undefined }, { domain: 'other' }]) {
    deepEqual(written(withSecret(change, LAGGING)), { ...ISSUED, trusted: [CA] })
  }
})

test('members trust a new CA before it issues their certificate', () => {
  deepEqual(written(withSecret({ issuer: OLD_CA, trusted: [OLD_CA] })), { trusted: [OLD_CA, CA] })
})

for (const [name, issuer, next] of [
  ['the new CA issues a certificate', OLD_CA, ISSUED],
  ['the old CA is removed', CA, { trusted: [CA] }],
] as const) {
  test(`${name} only when every running member has loaded the previous step`, () => {
    const withFirst = (pod: Partial<ObservedPod>) =>
      withSecret({ issuer, trusted: [OLD_CA, CA] }, pod)
    deepEqual(written(withFirst({})), next)
    equal(written(withFirst(LAGGING), DAY_MS), undefined)
    equal(written(withFirst({ ...LAGGING, isVoter: false })), undefined)
    deepEqual(written(withFirst({ ...LAGGING, isTerminating: true })), next)
    equal(written(withFirst({ answer: undefined }), SECRET_DELIVERY_MS - 1), undefined)
    deepEqual(written(withFirst({ answer: undefined }), SECRET_DELIVERY_MS), next)
  })
}

test('other changes wait for a voter with old certificates, but not for an observer', () => {
  const stepWith = (pod: Partial<ObservedPod>) => awaitCertificates(worldOf(withSecret({}, pod)))
  equal(stepWith(LAGGING)?.step, 'wait')
  equal(stepWith({ ...LAGGING, isVoter: false }), undefined)
  equal(stepWith({}), undefined)
})

test('members that do not load their certificates are reported', () => {
  const stepWith = (change: Partial<CertificateSecret>, first: Partial<ObservedPod>) =>
    reportCertificates(worldOf(withSecret(change, first)))?.step
  equal(stepWith({}, { ...LAGGING, isVoter: false }), 'wait')
  equal(stepWith({ changedMs: healthy.nowMs - SECRET_DELIVERY_MS }, LAGGING), 'refused')
  equal(stepWith({}, { ...LAGGING, memberTls: undefined }), undefined)
  equal(stepWith({}, { answer: undefined }), undefined)
  equal(stepWith({ trusted: [OLD_CA, CA] }, { answer: undefined }), 'wait')
})

test('a restored Secret is adopted as it is, and a shorter lifetime applies at once', () => {
  deepEqual(written(withSecret({ controllerUid: undefined })), {})
  const shorter = spec({ tls: { members: { lifetimeSeconds: 3 * 86_400 } } })(healthy)
  deepEqual(written(shorter, DAY_MS), { issuer: CA, days: 3 })
})

test('new certificates are backdated, and record why and when they were made', () => {
  const fromMs = healthy.nowMs - DAY_MS
  const time = formatTime(healthy.nowMs)
  partialDeepStrictEqual(
    manageCertificates(worldOf(spec({ tls: { members: { rotatedAt: time } } })(healthy))),
    { create: { fromMs }, annotations: { [Annotation.rotatedAt]: time } },
  )
  partialDeepStrictEqual(manageCertificates(worldOf(withSecret({ certificate: undefined }))), {
    create: { fromMs, member: { host: '*.zk-headless.apps.svc.cluster.local' } },
    annotations: { [Annotation.changedAt]: time },
  })
})
