/** Logs in to the old ensemble of a migration with the user's Secrets, and reconfigures it. */

import { ZkError } from '../../../client/errors.ts'
import type { ConnectOptions } from '../../../client/io/connect.ts'
import { oldMemberQueries, runInOldMemberSession } from '../../../client/migration/io/questions.ts'
import type { OldCredentials, OldEnsembleApi } from '../old-ensemble.ts'

const RECONFIG_MS = 10_000

export const OLD_ENSEMBLE_CLIENT: OldEnsembleApi = {
  questions: credentials => oldMemberQueries(optionsOf(credentials)),
  reconfig: (leader, credentials, { joining, leaving, ifVersion: fromConfig }) =>
    runInOldMemberSession(leader, optionsOf(credentials), RECONFIG_MS, async (zk, signal) => {
      try {
        await zk.reconfig({ joining, leaving, fromConfig, signal })
        return { ok: true }
      } catch (error) {
        if (!(error instanceof ZkError)) throw error
        // If the reconfig takes away the leader's vote, the leader closes its connections. So a
        // lost connection isn't treated as a failure. The next reconciliation sees whether the
        // change was applied.
        return error.code === 'connectionLoss' ? { ok: true } : { ok: false, reason: error.code }
      }
    }),
}

function optionsOf({ superUser, sasl, tls }: OldCredentials): ConnectOptions {
  // Editors and `echo` end a file with a line break, which isn't part of the password.
  const text = (base64: string | undefined): string =>
    Buffer.from(base64 ?? '', 'base64')
      .toString()
      .replace(/^\uFEFF|\r?\n$/g, '')
  const auth = superUser && `${text(superUser['username'])}:${text(superUser['password'])}`
  return {
    auth: auth === undefined ? [] : [{ scheme: 'digest', auth }],
    sasl: sasl && { user: text(sasl['username']), password: text(sasl['password']) },
    tls: tls && {
      ca: text(tls['ca.crt']),
      allowPartialTrustChain: true,
      ...(tls['tls.crt'] ? { cert: text(tls['tls.crt']), key: text(tls['tls.key']) } : {}),
    },
  }
}
