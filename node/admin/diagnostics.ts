/** The member's part of the answer to `diagnostics`, which `zk report` needs even without a quorum. */
import { hex } from '../../lib/wire/ids.ts'
import type { Visibility } from './details.ts'
import { JsonEntries, type JsonObject } from './json.ts'
import { outlookFields } from './load-commands.ts'
import { monitorEntries } from './mntr.ts'
import { readStateGauges } from './own-metrics.ts'
import type { AdminView } from './view.ts'

/** The commands that only the HTTP layer can answer, because they are about the process. */
export const PROCESS_COMMANDS: readonly string[] = ['diagnostics', 'profile', 'recent_log']

/** Says which member this is, and where it and the other members can be reached. */
export function identityFields(view: AdminView): JsonObject {
  const { serverId, clientPort, secureClientPort } = view.configuration()
  return {
    server_id: serverId,
    version: view.version,
    client_port: clientPort,
    secure_client_port: secureClientPort,
    membership: view.quorum()?.membership ?? null,
  }
}

export function stateFields(view: AdminView, visibility: Visibility): JsonObject {
  const quorum = view.quorum()
  return {
    is_serving: view.isServing(),
    role: quorum?.role ?? 'standalone',
    phase: quorum?.phase ?? null,
    leader: quorum?.leaderId ?? null,
    epoch: quorum?.epoch ?? null,
    last_zxid: hex(view.lastProcessedZxid()),
    outlook: outlookFields(view, visibility),
    metrics: new JsonEntries([...monitorEntries(view, visibility), ...readStateGauges(view)]),
  }
}
