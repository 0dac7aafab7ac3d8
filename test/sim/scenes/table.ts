/** All named scenes: `npm run sim -- --scene relay`. */

import { OVERLOADS } from '../clients/overloads.ts'
import { aheadOfLeader } from './ahead-of-leader.ts'
import { apacheLeads } from './apache-leads.ts'
import { clone } from './clone.ts'
import { closedPortOfLastTwo } from './closed-port.ts'
import { COLD_STARTS } from './cold-start.ts'
import { contested } from './contested.ts'
import { CORE_QUORUM } from './core-quorum.ts'
import { CRASH_POINTS } from './crash-points.ts'
import { DELETED_FILES } from './deleted-files.ts'
import { DEPARTURES } from './departures.ts'
import { deposedLeader } from './deposed-leader.ts'
import { DISKS } from './disks.ts'
import { EXPIRIES } from './expiries.ts'
import { FILE_PROCEDURES } from './file-procedures.ts'
import { foreignDisk } from './foreign-disk.ts'
import { IN_FLIGHT } from './in-flight.ts'
import { INTERRUPTED_REPAIRS } from './interrupted-repairs.ts'
import { JOINING } from './joining.ts'
import { KNOWN_WRONG } from './known-wrong.ts'
import { LASTING_TROUBLES } from './lasting-troubles.ts'
import { LEADERS } from './leaders.ts'
import { LEASES } from './leases.ts'
import { LEFTOVERS } from './leftovers.ts'
import { lostDisk, lostDiskAndFailedLeader } from './lost-disk.ts'
import { lostMajority } from './lost-majority.ts'
import { ORACLE } from './oracle.ts'
import { PLANNED_STOPS } from './planned-stops.ts'
import { RECONFIGS } from './reconfigs.ts'
import { relay } from './relay.ts'
import type { Scene } from './scene-definition.ts'
import { SESSION_PASSWORDS } from './session-passwords.ts'
import { SLOW_MEMBERS } from './slow-members.ts'
import { TWO_ENSEMBLES } from './two-ensembles.ts'
import { unawareLeader } from './unaware-leader.ts'
import { unprovenTail } from './unproven-tail.ts'
import { WRONG_DISKS } from './wrong-disks.ts'

export const SCENES: readonly Scene[] = [
  relay,
  contested,
  unprovenTail,
  unawareLeader,
  deposedLeader,
  aheadOfLeader,
  closedPortOfLastTwo,
  lostDisk,
  lostDiskAndFailedLeader,
  lostMajority,
  foreignDisk,
  clone,
  apacheLeads,
  ...LEADERS,
  ...COLD_STARTS,
  ...LEASES,
  ...DEPARTURES,
  ...PLANNED_STOPS,
  ...SLOW_MEMBERS,
  ...LASTING_TROUBLES,
  ...EXPIRIES,
  ...SESSION_PASSWORDS,
  ...DISKS,
  ...DELETED_FILES,
  ...IN_FLIGHT,
  ...JOINING,
  ...RECONFIGS,
  ...WRONG_DISKS,
  ...LEFTOVERS,
  ...INTERRUPTED_REPAIRS,
  ...KNOWN_WRONG,
  ...TWO_ENSEMBLES,
  ...CORE_QUORUM,
  ...ORACLE,
  ...OVERLOADS,
  ...CRASH_POINTS,
  ...FILE_PROCEDURES,
]
