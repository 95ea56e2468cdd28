// Timeouts shared by several steps. Exceeding one makes an attempt "not staged", never "wrong".

/** Longer than a round trip between replicas, and well below any election timeout. */
export const ROUND_TRIP_MS = 40;

/** How long a replica may take to handle a message, even on a busy machine. */
export const REACTION_MS = 250;

/** How long a batching leader may take to replicate an entry and respond to the client. */
export const BATCH_MS = 2500;

/** Most election timers fire within this time. A candidate is polled only later, because a poll may become an entry. */
export const ELECTION_TIMER_MS = 1200;
