// Per-peer counters for metrics.
import type { NodeId } from "../../../raft/index.ts";

/** Counters since the start; they only grow. */
export interface PeerStatistics {
  sentBytes: number;
  receivedBytes: number;
  sentMessages: number;
  receivedMessages: number;
  /** Messages that were not sent: no connection, or the queue was full. */
  droppedMessages: number;
  /** Connections to the peer that could not be made, or broke. */
  sendFailures: number;
  /** The number of times that an established urgent connection to the peer was lost. */
  disconnects: number;
  /** Connections from the peer that broke, or were closed because of invalid input. */
  receiveFailures: number;
}

/** The counters of all peers. A peer's counters are created on first use. */
export class StatisticsByPeer {
  private readonly rows = new Map<NodeId, PeerStatistics>();

  of(peer: NodeId): PeerStatistics {
    const row = this.rows.get(peer);
    if (row !== undefined) return row;
    const fresh = {
      sentBytes: 0,
      receivedBytes: 0,
      sentMessages: 0,
      receivedMessages: 0,
      droppedMessages: 0,
      sendFailures: 0,
      disconnects: 0,
      receiveFailures: 0,
    };
    this.rows.set(peer, fresh);
    return fresh;
  }

  all(): ReadonlyMap<NodeId, Readonly<PeerStatistics>> {
    return this.rows;
  }
}
