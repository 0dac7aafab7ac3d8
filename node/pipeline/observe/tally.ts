import { LOAD_FIGURES, type LoadRates } from '../../../lib/wire/status/top.ts'

/** Adds up the load that a client or a path has caused so far. */
export class LoadTally implements LoadRates {
  requests = 0
  writes = 0
  bytes = 0
  watches = 0
  events = 0

  add(other: LoadRates): void {
    this.requests += other.requests
    this.writes += other.writes
    this.bytes += other.bytes
    this.watches += other.watches
    this.events += other.events
  }

  /** Returns the rates per second, rounded to tenths. */
  per(seconds: number): LoadRates {
    const rates = LOAD_FIGURES.map(name => [name, Math.round((this[name] / seconds) * 10) / 10])
    return Object.fromEntries(rates) as LoadRates
  }
}
