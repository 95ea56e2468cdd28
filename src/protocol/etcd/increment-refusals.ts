// The refusals of Counters/Increment that the client recognizes by their text.

export const NOT_A_COUNTER = "the key's value is not a whole number";
export const COUNTER_OVERFLOW = "the counter would not be a safe integer";
/** The start of the refusal of any request that needs a newer cluster version. */
export const UNSUPPORTED_BY_MEMBERS = "etcdserver: not all members are known to support this request";
