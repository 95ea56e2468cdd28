// The identifier of a replica, as used in messages and in the membership.

/** A replica's id. It is never reused, even after the replica was removed. */
export type NodeId = string;
