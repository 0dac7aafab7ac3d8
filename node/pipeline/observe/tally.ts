import { FIGURES, type Rates } from '../../../lib/wire/top.ts'

/** The load of a client or a path so far. */
export class Tally implements Rates {
  requests = 0
  writes = 0
  bytes = 0
  watches = 0
  events = 0

  add(other: Rates): void {
    this.requests += other.requests
    this.writes += other.writes
    this.bytes += other.bytes
    this.watches += other.watches
    this.events += other.events
  }

  /** Returns the rates per second, rounded to tenths. */
  per(seconds: number): Rates {
    const rates = FIGURES.map(name => [name, Math.round((this[name] / seconds) * 10) / 10])
    return Object.fromEntries(rates) as Rates
  }
}
