/** A reconnect storm, as after a network failure or the restart of a load balancer. */
import assert from 'node:assert/strict'
import { OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import { frame } from '../load/frames.ts'
import { create, sequence, times } from './requests.ts'
import type { SetUp } from './workload-context.ts'

const PATH_BYTES = 110
/** Java's ClientCnxn starts another setWatches request at this size. */
const SET_WATCHES_MAX_BYTES = 128 << 10
/** Each client watches a tenth of the znodes. */
const GROUPS = 10
/** With many more, a small machine risks Apache's time limit for a TLS handshake. */
const HANDSHAKES_AT_ONCE = 100

/** In one step, all clients move to the next member at once and restore their watches. */
export function reconnect(clients: number, watches: number): SetUp {
  assert.ok(watches * PATH_BYTES < SET_WATCHES_MAX_BYTES)
  return async stage => {
    const prefix = `${stage.root}/`.padEnd(PATH_BYTES - 10, 'orders_REALTIME__segment__')
    const groups = times(GROUPS, group =>
      times(watches, i => prefix + sequence(i * GROUPS + group)),
    )
    const zxid = await stage.write(groups.flat().map(path => create(path)))
    const requests = groups.map(paths =>
      frame(OpCode.setWatches, out => out.long(zxid).strings(paths).strings([]).strings([])),
    )
    const sessions = await stage.sessions(clients)
    let storms = 0
    return () => {
      storms++
      const waiting = sessions.entries()
      return Promise.all(
        times(stage.address(0).tls ? HANDSHAKES_AT_ONCE : clients, async () => {
          for (const [i, session] of waiting) {
            await session.connect(stage.address(i + storms))
            await session.call(requests[i % GROUPS]!, Xid.setWatches)
          }
        }),
      )
    }
  }
}
