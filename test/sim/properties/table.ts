/** All properties. Each ensemble gets its own. */
import type { Client } from '../clients/client.ts'
import { Access } from './access.ts'
import { Once } from './at-most-once.ts'
import { OnDisks } from './durable-on-quorum.ts'
import { Ephemerals } from './ephemerals.ts'
import { EqualTrees } from './equal-trees.ts'
import { Existence } from './existence.ts'
import { ExpiredLast } from './expired-last.ts'
import { Conduct } from './follows-protocol.ts'
import { Linearizable } from './linearizable.ts'
import { LogsKept } from './logs-kept.ts'
import { Multis } from './multis.ts'
import { NoQuestions } from './no-questions.ts'
import { OneLeader } from './one-leader.ts'
import { OwnAlarms } from './own-alarms.ts'
import { Promises } from './promises.ts'
import type { Property } from './property.ts'
import { Refusals } from './refusals.ts'
import { Registers } from './registers.ts'
import { Numbered } from './sequence-order.ts'
import { SessionOrder } from './session-order.ts'
import { Snapshots } from './snapshots.ts'
import { TimeOuts } from './time-outs.ts'
import { ToldFirst } from './told-first.ts'
import { Versions } from './versions.ts'
import { WatchesFirst } from './watches.ts'
import { WriteOrder } from './write-order.ts'

export function allProperties(clients: () => readonly Client[]): Property[] {
  return [
    new EqualTrees(),
    new OneLeader(),
    new OwnAlarms(),
    new Snapshots(),
    new Linearizable(),
    new SessionOrder(),
    new WatchesFirst(),
    new Registers(),
    new Numbered(),
    new Ephemerals(),
    new TimeOuts(),
    new ToldFirst(clients),
    new ExpiredLast(clients),
    new OnDisks(),
    new Promises(),
    new LogsKept(),
    new Once(),
    new Conduct(),
    new Existence(),
    new Versions(),
    new Refusals(),
    new Multis(),
    new WriteOrder(),
    new Access(),
    new NoQuestions(),
  ]
}
