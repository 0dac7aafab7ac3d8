/** The phases that a learner goes through. */
export type LearnerPhase =
  /** The learner is trying to reach the leader. */
  | 'connecting'
  /** The learner has sent FOLLOWERINFO or OBSERVERINFO. */
  | 'registered'
  /** The learner is writing acceptedEpoch, and sends ACKEPOCH when that file is durable. */
  | 'promising'
  /** The learner has sent ACKEPOCH, and waits for DIFF, TRUNC or SNAP. */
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
  /**
   * UPTODATE has arrived. The learner applies the committed transactions to its tree, in batches.
   */
  | 'delivering'
  | 'serving'
