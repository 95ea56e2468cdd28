// The interface through which a leader reads compacted entries. archive.ts explains its purpose.
import type { Entry, LogIndex, NodeId, Term } from "./entry.ts";

/**
 * The most recently compacted entries, which a leader sends instead of a snapshot. They must directly precede
 * `RaftNode.firstIndex`. Both methods must return immediately, and must not change the node.
 */
export interface LogArchive {
  /**
   * Returns the term of the compacted entry at `index`, provided that the archive has all compacted entries after it.
   * Otherwise returns undefined, and a follower whose log ends there receives a snapshot.
   */
  termAt(index: LogIndex): Term | undefined;
  /**
   * Returns any number of consecutive entries that begin at `from`. To load them first, or to slow `follower` down,
   * return none: the node then sends only heartbeats, and asks again at every `hasReady`. It may ask for the same
   * entries more than once.
   */
  entries(follower: NodeId, from: LogIndex): readonly Entry[];
}
