// Keelson-specific errors that the client recognizes by their text, because gRPC status codes are too coarse. Members
// and clients of different releases must interoperate, so these texts must never change.

export const NOT_A_COUNTER = "the key's value is not a whole number";
export const COUNTER_OVERFLOW = "the counter would not be a safe integer";
/** The prefix of the error for any request that requires a newer cluster version. */
export const UNSUPPORTED_BY_MEMBERS = "etcdserver: not all members are known to support this request";
/** The prefix of an error whose status code indicates a rejection, although the write was applied. */
export const WAS_APPLIED = "the request was carried out";
/**
 * The gRPC trailer that carries additional detail about an error. The error text itself cannot be extended, because
 * clients match it to decide whether to retry.
 */
export const REASON_TRAILER = "keelson-reason";
