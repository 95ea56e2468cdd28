// The times that several steps allow. A replica that needs longer makes an attempt "not staged", never wrong.

/** Longer than a round trip between replicas, and well below any election timeout. */
export const ROUND_TRIP_MS = 40;

/** The time for a replica to act on a message, also on a busy machine. */
export const REACTION_MS = 250;

/** The time for a leader that batches to send an entry, and to answer once it is confirmed. */
export const BATCH_MS = 2500;

/** Most election timers fire within this time. A candidate is polled only later, because a poll may become an entry. */
export const TIMER_MS = 1200;
