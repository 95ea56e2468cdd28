// Notices that a peer's process has ended, long before it would be missed.
//
// The kernel of a dead process closes all its connections, and refuses new ones. So this member calls the peer again as soon as its own connection
// ends. Being refused counts only if this member had reached that same process before, because some members can never be called, and only when the
// peer has no connection to this member either. Silence, unreachable hosts and proxies that hang up prove nothing.

export class DeathWatch {
  private readonly died: () => void;
  /** This member's own connection to the peer. "ended" and "refused": the process that it had reached hasn't been heard of since. */
  private call: "none" | "reached" | "ended" | "refused" = "none";
  private isConnected = false;

  constructor(died: () => void) {
    this.died = died;
  }

  /** The peer has accepted this member's connection. */
  reached(): void {
    this.call = "reached";
  }

  /** That connection has ended. */
  ended(): void {
    if (this.call === "reached") this.call = "ended";
  }

  /** The peer's kernel has refused another one, at the same address. */
  refused(): void {
    if (this.call === "ended") this.call = "refused";
    this.judge();
  }

  /** The peer has made a connection: it lives. If this member's own had ended, it may be another process, which can't be called. */
  connected(): void {
    this.isConnected = true;
    if (this.call !== "reached") this.call = "none";
  }

  /** The peer has no connection to this member any more. */
  disconnected(): void {
    this.isConnected = false;
    this.judge();
  }

  private judge(): void {
    if (this.call !== "refused" || this.isConnected) return;
    this.call = "none";
    this.died();
  }
}
