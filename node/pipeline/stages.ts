/**
 * Defines which code handles a frame, and how each role handles writes, sessions and syncs. Start
 * with this file to understand the pipeline. Reads are the same in every role: they are answered
 * from this member's own tree. Once a write is committed, `commit.ts` handles it.
 */

import { onBadFrameLength } from './connections/four-letter-words.ts'
import { syncOnLeader } from './forwarding/leader.ts'
import {
  confirmSession,
  forwardSession,
  forwardSync,
  forwardUpgrade,
  forwardWrite,
  revalidateSession,
} from './forwarding/learner.ts'
import { resumeHeldWork, serveConnection } from './limits/resume.ts'
import type { PipelineStages, RoleName, RoleStages } from './pipeline.ts'
import { refuseNewSession, refuseReattach, refuseSync, refuseWrite } from './requests/read-only.ts'
import { onFrame } from './requests/receive.ts'
import { reattachHere } from './sessions/handshake.ts'
import { deliverEntry } from './writes/commit.ts'
import { prepareWrite, proposeSession, proposeSessionUpgrade } from './writes/prepare.ts'

const ROLES: Readonly<Record<RoleName, RoleStages>> = {
  standalone: {
    write: prepareWrite,
    newSession: proposeSession,
    reattach: reattachHere,
    upgradeSession: proposeSessionUpgrade,
    sync: undefined,
  },
  leader: {
    write: prepareWrite,
    newSession: proposeSession,
    reattach: reattachHere,
    upgradeSession: proposeSessionUpgrade,
    sync: syncOnLeader,
  },
  learner: {
    write: forwardWrite,
    newSession: forwardSession,
    reattach: revalidateSession,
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
export const PIPELINE_STAGES: PipelineStages = {
  frame: onFrame,
  badLength: onBadFrameLength,
  roles: ROLES,
  confirm: confirmSession,
  commit: deliverEntry,
  serve: serveConnection,
  release: resumeHeldWork,
}
