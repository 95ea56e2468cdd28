// A connection that a peer opened, used for sending to that peer when it can't be reached, such as a pod that isn't
// ready yet.
import type net from "node:net";
import { BOTH_WAYS_VERSION, LANES, type LaneName, OPEN_BULK_VERSION } from "./hello.ts";
import type { PeerConnection } from "./incoming-connections.ts";

/**
 * The lanes whose messages may return on a peer's connection. Before protocol version OPEN_BULK_VERSION, a peer keeps
 * only its urgent connection open, so that connection serves both lanes.
 */
export function lanesReturningOn({ lane, version }: PeerConnection): readonly LaneName[] {
  if (version >= OPEN_BULK_VERSION) return [lane];
  return version >= BOTH_WAYS_VERSION && lane === "urgent" ? LANES : [];
}

export class ReturnPath {
  readonly socket: net.Socket;
  /** The lane that the peer opened it for. */
  readonly lane: LaneName;
  private readonly silenceMsMax: number;
  private sinceMs = performance.now();
  /** When (performance.now()) data last arrived. */
  heardMs = this.sinceMs;

  /** The peer pings; after `silenceMsMax` without anything from it, it counts as gone. */
  constructor({ socket, lane }: PeerConnection, silenceMsMax: number) {
    this.socket = socket;
    this.lane = lane;
    this.silenceMsMax = silenceMsMax;
    socket.on("data", () => {
      if (this.activeSince === undefined) this.sinceMs = performance.now();
      this.heardMs = performance.now();
    });
  }

  /** Since when (performance.now()) data has been arriving without interruption; undefined if the peer is silent. */
  get activeSince(): number | undefined {
    return performance.now() - this.heardMs > this.silenceMsMax ? undefined : this.sinceMs;
  }
}
