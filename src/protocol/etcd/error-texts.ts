// Keelson's own errors that the client recognizes by their text. gRPC's codes are too coarse for them, and members and
// clients of all releases meet, so these texts never change.

export const NOT_A_COUNTER = "the key's value is not a whole number";
export const COUNTER_OVERFLOW = "the counter would not be a safe integer";
/** The start of the refusal of any request that needs a newer cluster version. */
export const UNSUPPORTED_BY_MEMBERS = "etcdserver: not all members are known to support this request";
/** The start of an error that has the code of a refusal, but follows a write that was applied. */
export const WAS_APPLIED = "the request was carried out";
/**
 * The gRPC trailer that explains an error whose text must stay exact, because clients decide by it whether to retry.
 */
export const REASON_TRAILER = "keelson-reason";
