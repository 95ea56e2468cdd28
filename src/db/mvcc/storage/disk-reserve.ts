// The free space that a member needs beside its store.

/** Two segments of the log and a commit of the store. With less, the member would soon fail to write. */
export const RESERVE_MIB = 40;
