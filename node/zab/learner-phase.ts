/** The phases that a learner goes through. */
export type LearnerPhase =
  /** The learner is trying to reach the leader. */
  | 'connecting'
  /** FOLLOWERINFO or OBSERVERINFO is sent. */
  | 'registered'
  /** acceptedEpoch is being made durable; ACKEPOCH follows when it is. */
  | 'promising'
  /** ACKEPOCH is sent: DIFF, TRUNC or SNAP comes next. */
  | 'promised'
  /** The learner collects the history up to NEWLEADER. */
  | 'syncing'
  /**
   * NEWLEADER has arrived. The learner writes the history, then currentEpoch, and then sends the
   * ack.
   */
  | 'logging'
  /** The learner has acknowledged NEWLEADER, and waits for UPTODATE. */
  | 'acked'
  /** UPTODATE has come: committed transactions are delivered, slice by slice. */
  | 'delivering'
  | 'serving'
