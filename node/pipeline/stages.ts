/**
 * Defines which code handles a frame, and how each role handles writes, sessions and syncs. Start
 * with this file to understand the pipeline. Reads are the same in every role: they are answered
 * from this member's own tree. Once a write is committed, `commit.ts` handles it.
 */

import { deliverEntry } from './commit.ts'
import { onBadLength } from './four-letter-words.ts'
import { reattachHere } from './handshake.ts'
import { syncOnLeader } from './leader.ts'
import {
  confirmSession,
  forwardSession,
  forwardSync,
  forwardUpgrade,
  forwardWrite,
  revalidate,
} from './learner.ts'
import { release, serve } from './limits/release.ts'
import type { RoleName, RoleStages, Stages } from './pipeline.ts'
import { prepareWrite, proposeSession, proposeUpgrade } from './prepare.ts'
import { refuseNewSession, refuseReattach, refuseSync, refuseWrite } from './read-only.ts'
import { onFrame } from './receive.ts'

const ROLES: Readonly<Record<RoleName, RoleStages>> = {
  standalone: {
    write: prepareWrite,
    newSession: proposeSession,
    reattach: reattachHere,
    upgradeSession: proposeUpgrade,
    sync: undefined,
  },
  leader: {
    write: prepareWrite,
    newSession: proposeSession,
    reattach: reattachHere,
    upgradeSession: proposeUpgrade,
    sync: syncOnLeader,
  },
  learner: {
    write: forwardWrite,
    newSession: forwardSession,
    reattach: revalidate,
    upgradeSession: forwardUpgrade,
    sync: forwardSync,
  },
  readOnly: {
    write: refuseWrite,
    newSession: refuseNewSession,
    reattach: refuseReattach,
    upgradeSession: () => {},
    sync: refuseSync,
  },
}

/** The stages of a member's pipeline. */
export const STAGES: Stages = {
  frame: onFrame,
  badLength: onBadLength,
  roles: ROLES,
  confirm: confirmSession,
  commit: deliverEntry,
  serve,
  release,
}
