/**
 * Defines which code handles a frame, and how each role handles writes, sessions and syncs. Start
 * with this file to understand the pipeline. Reads are the same in every role: they are answered
 * from this member's own tree. Once a write is committed, `commit.ts` handles it.
 */

import { deliverEntry } from './commit.ts'
import { onBadFrameLength } from './four-letter-words.ts'
import { reattachHere } from './handshake.ts'
import { syncOnLeader } from './leader.ts'
import {
  confirmSession,
  forwardSession,
  forwardSync,
  forwardUpgrade,
  forwardWrite,
  revalidateSession,
} from './learner.ts'
import { resumeHeldWork, serveConnection } from './limits/resume.ts'
import type { PipelineStages, RoleName, RoleStages } from './pipeline.ts'
import { prepareWrite, proposeSession, proposeSessionUpgrade } from './prepare.ts'
import { refuseNewSession, refuseReattach, refuseSync, refuseWrite } from './read-only.ts'
import { onFrame } from './receive.ts'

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
