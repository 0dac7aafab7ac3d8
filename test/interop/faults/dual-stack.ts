/**
 * Members on `Cables` whose names also have an IPv6 address. A connection to it is refused at once,
 * as by a firewall near the caller, because every machine has all these addresses itself.
 */
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import type { Place } from '../ensemble/ensemble.ts'
import { Cables, hostOf } from './cables.ts'
import { withHostsFile } from './slow-network.ts'

export class RejectedIpv6 extends Cables {
  #hostsFile = ''

  override async prepare(places: readonly Place[]): Promise<void> {
    await super.prepare(places)
    const ids = places.map(({ id }) => id)
    for (const id of ids) {
      await this.machine(id).ip(...ids.map(other => `addr add 2001:db8::${other}/128 dev lo nodad`))
    }
    const lines = ids.flatMap(id => [
      `2001:db8::${id} zk${id}.test`,
      `${hostOf(id, 1)} zk${id}.test`,
    ])
    this.#hostsFile = join(dirname(places[0]!.dataDir), 'hosts')
    writeFileSync(this.#hostsFile, ['127.0.0.1 localhost', ...lines, ''].join('\n'))
  }

  override addressesOf(_from: number, { id, ports }: Place): readonly QuorumAddress[] {
    return [{ host: `zk${id}.test`, quorumPort: ports.quorum, electionPort: ports.election }]
  }

  override prefixOf(id: number): readonly string[] {
    return [...super.prefixOf(id), ...withHostsFile(this.#hostsFile)]
  }
}
