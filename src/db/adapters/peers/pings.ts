// The liveness check of an outgoing connection counts the pings during which no byte was received.
//
// It counts pings instead of seconds, because after a suspension of this process every peer would seem silent.
// Successful writes don't count: they only show that the local kernel accepted the bytes. On a slow link a ping queues
// behind entries, so a peer repeats its last pong while those arrive.

export const PING_INTERVAL_MS = 1000;
/** The connection is dead after this many pings during which no byte was received. */
export const SILENT_PINGS_MAX = 5;
