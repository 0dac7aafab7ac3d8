/** What new pods get while the spec and the running members differ. */

import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkObserversStatus } from '../api/types.ts'
import type { ObservedFacts } from '../desired/settings.ts'
import { testPool } from '../desired/testing/input.ts'
import type { ObservedState, PodSetup } from '../ports/observed.ts'
import { type CertificateSecret } from '../ports/observed.ts'
import { memberStage } from './security/auth.ts'
import { reportObserversWithoutKerberos } from './security/kerberos.ts'
import { memberTlsOf, reportOldObservers } from './security/member-tls.ts'
import { awaitSecrets, clientTlsOf, whenPodsCanStart } from './security/tls-secrets.ts'
import { SETTLED_STEP } from './steps.ts'
import {
  ago,
  all,
  assertCases,
  BRAND_NEW,
  claim,
  config,
  down,
  type Edit,
  HEALTHY,
  inputOf,
  NO_MEMBERS,
  NOTHING,
  noPod,
  object,
  pod,
  pool,
  secret,
  seen,
  set,
  since,
  spec,
  status,
  stepOf,
} from './testing/cases.ts'
import { configRefused } from './updates/held-values.ts'
import { rolloutRestartTimes } from './updates/restarts.ts'

const facts = (observed: ObservedState) => inputOf(observed).facts
const running = (setup: Partial<PodSetup>) => all(set(setup), pod('all', setup))
const KEYS = ['tls.key', 'tls.crt', 'ca.crt']
const KEYTAB = { secretName: 'keytab', krb5Conf: '' }
const LOGINS = { isForeign: false, applied: undefined, problem: undefined, userNames: [] }
const NO_SECRETS = seen({ secrets: new Map(), logins: undefined })

type Stage = MemberTls['stage']
const tlsAt = (stage: Stage) => ({ memberTls: { stage, secretName: 'peers' } })
const kerberosAt = (stage: Stage) => ({
  kerberos: { ...KEYTAB, members: { stage, principal: 'zk' } },
})
const tlsFrom = (secretName: string) => spec({ tls: { members: { secretName } } })
const KERBEROS = spec({ kerberos: { ...KEYTAB, members: { principal: 'zk' } } })
const PASSWORDS = spec({ auth: { members: {} } })
const SECRETS = all(secret('peers', ...KEYS), secret('keytab', 'keytab'), seen({ logins: LOGINS }))

for (const [name, wanted, at, stageOf] of [
  ['TLS', tlsFrom('peers'), tlsAt, (each: ObservedFacts) => each.memberTls?.stage],
  ['Kerberos', KERBEROS, kerberosAt, (each: ObservedFacts) => each.kerberos?.members?.stage],
  [
    'passwords',
    PASSWORDS,
    (auth: Stage) => ({ auth }),
    (each: ObservedFacts) => memberStage(each.auth),
  ],
] as const) {
  test(`members switch ${name} on and off one stage at a time`, () => {
    assertCases(observed => stageOf(facts(observed)), [SECRETS], {
      'the first round': ['accepted', wanted],
      'the second': ['spoken', wanted, running(at('accepted'))],
      'the third': ['required', wanted, running(at('spoken'))],
      'the end': ['required', wanted, running(at('required'))],
      'a voter lags': ['spoken', wanted, running(at('spoken')), pod(2, at('accepted'))],
      'an observer lags': ['accepted', wanted, running(at('accepted')), pool(1)],
      'an empty pool lags': ['spoken', wanted, running(at('accepted')), pool(0)],
      'a voter is down': ['accepted', wanted, running(at('accepted')), down(2)],
      'a rolled-back template': [
        'required',
        wanted,
        pod('all', at('required')),
        pod(0, at('accepted')),
      ],
      'the first round back': ['spoken', running(at('required'))],
      'a voter lags on the way back': ['spoken', running(at('spoken')), pod(2, at('required'))],
      'the last round back': [NOTHING, running(at('accepted'))],
      'a new ensemble': ['required', wanted, BRAND_NEW],
      'a single voter': [
        'required',
        wanted,
        spec({ voters: 1 }),
        set({ replicas: 1 }),
        noPod(2),
        noPod(1),
      ],
      'three voters that will be one': ['accepted', wanted, spec({ voters: 1 })],
      'a Secret that is not there yet': [NOTHING, wanted, NO_SECRETS],
      'a deleted Secret': ['required', wanted, running(at('required')), NO_SECRETS],
    })
  })
}

test('members leave TLS with their old Secret before they use another', () => {
  assertCases(
    observed => memberTlsOf(observed),
    [SECRETS, running(tlsAt('required')), tlsFrom('next')],
    {
      'a complete Secret': [tlsAt('spoken').memberTls, secret('next', ...KEYS)],
      'one without a CA': [tlsAt('required').memberTls, secret('next', 'tls.key', 'tls.crt')],
    },
  )
})

test('members stop using one login before they use another', () => {
  assertCases(observed => [facts(observed).auth, facts(observed).kerberos], [SECRETS], {
    'from passwords to Kerberos': [['spoken', NOTHING], running({ auth: 'required' }), KERBEROS],
    'from Kerberos to passwords': [
      ['clients', kerberosAt('spoken').kerberos],
      running(kerberosAt('required')),
      PASSWORDS,
    ],
    'another principal': [
      [NOTHING, kerberosAt('spoken').kerberos],
      running(kerberosAt('required')),
      KERBEROS,
      secret('next', 'keytab'),
      spec({ kerberos: { secretName: 'next', members: { principal: 'other' } } }),
    ],
  })
})

const clients = (clientAuth: string) =>
  spec({ tls: { clients: { secretName: 'server', clientAuth } } })
test('client TLS waits for the keys that it needs', () => {
  assertCases(
    observed => clientTlsOf(observed)?.clientAuth,
    [secret('server', 'tls.key', 'tls.crt')],
    {
      'no CA is needed': ['none', clients('none')],
      'the CA is missing': [NOTHING, clients('want')],
      'the CA is there': ['need', clients('need'), secret('server', ...KEYS)],
    },
  )
})

test('a new ensemble waits for its Secrets', () => {
  assertCases(stepOf(awaitSecrets), [BRAND_NEW], {
    clients: ['wait SecretMissing', clients('need')],
    members: ['wait SecretMissing', tlsFrom('peers')],
    Kerberos: ['wait SecretMissing', KERBEROS],
  })
})

const WITH_AUTH = all(SECRETS, spec({ auth: {} }))
test('spec.config is checked together with the keys of spec.auth', () => {
  assertCases(stepOf(configRefused), [WITH_AUTH], {
    'no keys': [NOTHING],
    'an invalid value': ['refused ConfigInvalid', spec({ config: { snapCount: 'many' } })],
    'a key that needs the SASL provider': [
      NOTHING,
      spec({ config: { 'enforce.auth.enabled': 'true', 'enforce.auth.schemes': 'sasl' } }),
    ],
    'a key that auth.required completes': [
      NOTHING,
      spec({ auth: { required: true }, config: { 'enforce.auth.enabled': 'true' } }),
    ],
  })
})

test('a downgrade is held once all voters are newer', () => {
  assertCases(
    observed => facts(observed).heldImage,
    [running({ image: 'zk:2.0.0' }), spec({ image: 'zk:1.0.0' })],
    {
      'all are newer': ['zk:2.0.0'],
      'one is not': [NOTHING, pod(1, { image: 'zk:1.0.0' })],
      'two newer images': ['zk:1.5.0', pod(1, { image: 'zk:1.5.0' })],
      'no pods': ['zk:2.0.0', seen({ pods: [], servedImage: 'zk:2.0.0' })],
      'no pods and no record': ['zk:2.0.0', seen({ pods: [], servedImage: undefined })],
      'the image has never served': [NOTHING, pod('all', { isReady: false })],
      allowed: [NOTHING, spec({ update: { allowDowngrade: true } })],
      'an upgrade': [NOTHING, spec({ image: 'zk:3.0.0' })],
    },
  )
})

test('empty disks may vote only in a new ensemble', () => {
  assertCases(observed => facts(observed).firstStartUntil, [BRAND_NEW], {
    new: [HEALTHY.nowMs / 1000 + 600],
    'the status knows the ensemble': [NOTHING, status({ initialized: true })],
    'the set knows it': [NOTHING, set({})],
    'the claims know it': [NOTHING, seen({ claims: HEALTHY.claims })],
    'one kept disk': [
      NOTHING,
      seen({ claims: HEALTHY.claims }),
      claim('all', { initialized: undefined }),
      claim(1, { initialized: 'earlier' }),
    ],
    'a restore': [NOTHING, spec({ storage: { data: { restoreFrom: 'snapshot' } } })],
  })
})

test('a copy never contacts the original or its old members', () => {
  assertCases(observed => facts(observed).startList, [NO_MEMBERS], {
    copied: [
      'server.1=zk-0.zk-headless.apps.svc.cluster.local:2888:3888',
      seen({
        startList:
          'server.1=zk-0.zk-headless.prod.svc.cluster.local:2888:3888\nserver.9=old:2888:3888',
      }),
    ],
  })
})

test('only disks from before this ZkCluster are inherited', () => {
  assertCases(observed => [...facts(observed).inherited.keys()], [], {
    'its own': [[]],
    'found at the start': [[1, 2, 3], NO_MEMBERS],
    recorded: [[2], seen({ inherited: new Set([HEALTHY.claims[1]!.uid]) })],
  })
})

const newPool =
  (state: ZkObserversStatus): Edit =>
  observed => ({
    ...observed,
    pools: [{ ...testPool('a', {}, 0).resource, status: state }, ...observed.pools],
  })
test('pools never share ids', () => {
  assertCases(observed => inputOf(observed).pools.map(each => each.firstId), [pool(1)], {
    'a new pool': [[40, 20], newPool({})],
    'a pool that lost its set': [[80, 20], newPool({ firstId: 80 })],
    'its block was taken meanwhile': [[40, 20], newPool({ firstId: 20 })],
  })
})

test('observers without a pool are named when they hold up a switch', () => {
  for (const [rule, wanted, setup] of [
    [reportOldObservers, tlsFrom('peers'), tlsAt('accepted')],
    [reportObserversWithoutKerberos, KERBEROS, kerberosAt('accepted')],
  ] as const) {
    assertCases(
      stepOf(rule),
      [SECRETS, wanted, running(setup), set({ controllerUid: undefined }, 'left')],
      {
        behind: ['refused ObserversLeft'],
        'with a pool': [NOTHING, set({ controllerUid: 'p' }, 'left')],
        'without pods': [NOTHING, set({ replicas: 0 }, 'left')],
      },
    )
  }
})

test('stages are skipped only if no other member has to understand them', () => {
  const single = all(spec({ voters: 1 }), set({ replicas: 1 }), noPod(2), noPod(1))
  assertCases(observed => memberTlsOf(observed)?.stage, [SECRETS, tlsFrom('peers'), config([1])], {
    'one voter that will be three': ['accepted', single, spec({ voters: 3 })],
    'one that will get an observer': ['accepted', single, pool(0, { replicas: 1 })],
    'one beside pods that are left': ['accepted', spec({ voters: 1 }), set({ replicas: 1 })],
    'a stopping pod lags': [
      'spoken',
      running(tlsAt('accepted')),
      pod(2, { memberTls: undefined, isTerminating: true }),
    ],
    'an ensemble that is down': [NOTHING, down('all')],
  })
})

test('managed TLS does not begin with a Secret of someone else', () => {
  const managed = all(spec({ tls: { members: {} } }), secret('zk-managed-tls', ...KEYS))
  const members = { kind: 'Secret', name: 'zk-managed-tls' } as CertificateSecret
  assertCases(memberTlsOf, [managed, seen({ certificates: { authority: undefined, members } })], {
    ours: [{ stage: 'accepted', secretName: members.name }],
    foreign: [
      NOTHING,
      object('Secret/zk-managed-tls', { controllerUid: undefined, isManaged: false }),
    ],
  })
})

test('a template that a user has edited does not count as what members run', () => {
  const clientTls = { secretName: 'server', clientAuth: 'need', plaintext: true } as const
  const observed = all(
    clients('need'),
    spec({ image: 'zk:1.0.0' }),
    pod('all', { image: 'zk:2.0.0' }),
    pod(2, { clientTls }),
    set({ isEdited: true, image: 'zk:1.5.0' }),
  )(HEALTHY)
  deepEqual([clientTlsOf(observed), facts(observed).heldImage], [clientTls, 'zk:2.0.0'])
})

test('no pod restarts without its keytab, or from an edited template', () => {
  assertCases(
    stepOf(whenPodsCanStart(() => SETTLED_STEP)),
    [SECRETS, KERBEROS, running(kerberosAt('required'))],
    {
      complete: ['settled'],
      'an empty keytab': [NOTHING, secret('keytab')],
      edited: [NOTHING, set({ isEdited: true })],
    },
  )
})

test('a Secret that never comes becomes a refusal', () => {
  assertCases(
    stepOf(awaitSecrets),
    [BRAND_NEW, KERBEROS, spec({ update: { progressDeadlineSeconds: 90 } })],
    {
      'at the deadline': ['wait SecretMissing', since(90, 'Ready', 'False')],
      later: ['refused SecretMissing', since(91, 'Ready', 'False')],
    },
  )
})

test('the permission to start empty is renewed after half its time, by the fastest clock', () => {
  const now = HEALTHY.nowMs / 1000
  assertCases(observed => facts(observed).firstStartUntil, [BRAND_NEW], {
    early: [now + 301, seen({ firstStartUntil: now + 301 })],
    due: [now + 600, seen({ firstStartUntil: now + 300 })],
    'a node is ahead': [now + 1500, seen({ pods: HEALTHY.pods }), down('all', -900)],
    'the marked set of an earlier cluster': [now + 600, set({ controllerUid: 'earlier' })],
  })
})

test('a member is told only the marks of its data claim', () => {
  const { wipes, restored } = facts(
    all(
      claim(0, { restored: 'uid' }),
      claim(1, { leftAt: '0x1' }),
      claim(2, { volume: 'log', leftAt: '0x2' }),
    )(HEALTHY),
  )
  deepEqual([[...wipes], [...restored]], [[[2, '0x1']], [[1, 'uid']]])
})

test('the latest request for a restart counts, for each set', () => {
  assertCases(
    observed => Object.fromEntries(rolloutRestartTimes(observed)),
    [pool(1), pod(1, { restartedAt: ago(5) })],
    {
      'a rollback': [{ zk: ago(5) }, set({ restartedAt: ago(9) })],
      'a later one': [{ zk: ago(1) }, set({ restartedAt: ago(1) })],
      'any text': [{ zk: 'now' }, set({ restartedAt: 'now' })],
      'a pool': [
        { zk: ago(5), 'p-observers': ago(1) },
        set({ restartedAt: ago(1) }, 'p-observers'),
      ],
    },
  )
})
