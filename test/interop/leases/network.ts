/**
 * The members' machines and one machine for all clients, with packet filters between them. A member
 * has one more address for the clients of each home, the member on which they start. So a filter
 * can cut off some sessions of a process and leave the others.
 */
import type { Place } from '../ensemble/ensemble.ts'
import { Cables, hostOf } from '../faults/cables.ts'

const CLIENTS = 200

/** The address of `member` for the clients of `home`, or for the other members. */
export function addressOf(member: number, home: number = 0): string {
  return hostOf(10 * home + member, 1)
}

type Ids = readonly number[]

export class Network extends Cables {
  /** What each machine drops. */
  readonly #matches = new Map<number, readonly string[]>()

  constructor() {
    super(1)
  }

  override async prepare(places: readonly Place[]): Promise<void> {
    await super.prepare(places)
    await this.attach(CLIENTS, places)
    for (const { id } of places) {
      const commands = places.map(home => `addr add ${addressOf(id, home.id)}/24 dev net1`)
      await this.machine(id).ip(...commands)
    }
  }

  get clientPrefix(): readonly string[] {
    return this.machine(CLIENTS).prefix
  }

  /** Packets of the members `from` do not arrive at the members `to`. */
  async block(from: Ids, to: Ids): Promise<void> {
    const matches = from.map(id => `ip saddr ${addressOf(id)}`)
    await Promise.all(to.map(id => this.#drop(id, matches)))
  }

  async split(left: Ids, right: Ids): Promise<void> {
    await Promise.all([this.block(left, right), this.block(right, left)])
  }

  /** No packet passes between the clients of `homes` and the members. */
  async cutClients(homes: Ids, members: Ids): Promise<void> {
    await Promise.all([this.#toMembers(homes, members, ''), this.#toClients(homes, members, '')])
  }

  /** Bare acknowledgements still pass. Without them TCP would stop the other direction too. */
  async loseRequests(homes: Ids, members: Ids): Promise<void> {
    await this.#toMembers(homes, members, NO_BARE_ACK)
  }

  async loseReplies(homes: Ids, members: Ids): Promise<void> {
    await this.#toClients(homes, members, NO_BARE_ACK)
  }

  async heal(): Promise<void> {
    const ids = [...this.#matches.keys()]
    this.#matches.clear()
    await Promise.all(ids.map(id => this.machine(id).drop([])))
  }

  async #toMembers(homes: Ids, members: Ids, packets: string): Promise<void> {
    const matchesOf = (id: number): string[] => {
      return homes.map(home => `ip daddr ${addressOf(id, home)} ${packets}`)
    }
    await Promise.all(members.map(id => this.#drop(id, matchesOf(id))))
  }

  async #toClients(homes: Ids, members: Ids, packets: string): Promise<void> {
    const sources = members.flatMap(id => homes.map(home => addressOf(id, home)))
    await this.#drop(
      CLIENTS,
      sources.map(source => `ip saddr ${source} ${packets}`),
    )
  }

  async #drop(id: number, more: readonly string[]): Promise<void> {
    const matches = [...(this.#matches.get(id) ?? []), ...more]
    this.#matches.set(id, matches)
    await this.machine(id).drop(matches)
  }
}

const NO_BARE_ACK = 'tcp flags & (syn | psh | fin | rst) != 0'
