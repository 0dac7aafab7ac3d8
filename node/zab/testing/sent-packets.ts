import { counterOf } from '../../../lib/wire/ids.ts'
import { packetName } from '../../../lib/wire/records/quorum.ts'
import type { PeerCore } from '../core.ts'
import type { LinkId } from '../inputs.ts'

/** Returns the packets that a member sends to `link` during `act`, in the form `COMMIT 3`. */
export function sentDuring(core: PeerCore, link: LinkId, act: () => void): string[] {
  const effects = core.beginStep()
  act()
  return effects.flatMap(effect => {
    if (effect.do !== 'send' || !effect.to.includes(link)) return []
    return effect.packets.map(({ type, zxid }) => `${packetName(type)} ${counterOf(zxid)}`)
  })
}
