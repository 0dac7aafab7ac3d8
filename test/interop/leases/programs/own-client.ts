/**
 * Sessions of our client. With the argument `hold`, a holder uses the recipe and stops only at its
 * signal. Otherwise it owns a plain ephemeral and stops at the state `connecting`.
 */
import { connect, Lock } from '../../../../client/io/index.ts'
import { serve } from './lines.ts'

const usesHold = process.argv[2] === 'hold'

await serve(async (hosts, sessionTimeoutMs, say) => {
  const zk = await connect(hosts, { sessionTimeoutMs, strategy: 'first-reachable', rebalanceMs: 0 })
  say('connected')
  if (!usesHold) zk.on('state', state => say(state === 'connecting' ? 'disconnected' : state))
  return {
    read: path => zk.exists(path),
    write: path => zk.setData(path, ''),
    watch: path => zk.exists(path, { watch: () => say('notified') }),
    lock: async path => {
      if (usesHold) {
        const { signal } = await new Lock(zk, path).acquire()
        signal.addEventListener('abort', () => say('expired'))
      } else await zk.create(`${path}/owner`, '', { mode: 'ephemeral' })
    },
  }
})
