// A failure detector that notices a crashed peer long before an election timeout.
//
// When a process dies, its kernel closes its connections and refuses new ones. Member 1 leads and is killed, and member
// 2 observes:
//
//   its connection to 1 closes       2 reconnects immediately
//   the new connection is refused    no process listens at the address where 1 was reached
//   the connection from 1 closes     1 is reported dead, and an election can begin
//
// All three are required. A refusal alone means nothing, because some members can never be reached from here. Silence,
// unreachable hosts and proxies that hang up prove nothing either; the election timeout handles those.

export class DeathWatch {
  private readonly onDeath: () => void;
  /**
   * The state of the outgoing connection. "ended" and "refused" imply that the process it had reached hasn't been heard
   * from since.
   */
  private call: "none" | "reached" | "ended" | "refused" = "none";
  private hasIncomingConnection = false;

  constructor(onDeath: () => void) {
    this.onDeath = onDeath;
  }

  /** The peer has accepted this member's connection. */
  reached(): void {
    this.call = "reached";
  }

  /** The outgoing connection has closed. */
  ended(): void {
    if (this.call === "reached") this.call = "ended";
  }

  /** A new connection to the same address has failed with ECONNREFUSED. */
  refused(): void {
    if (this.call === "ended") this.call = "refused";
    this.reportIfDead();
  }

  /**
   * The peer has connected, so it is alive. If the outgoing connection had ended, this may be a new process that was
   * never reachable.
   */
  connected(): void {
    this.hasIncomingConnection = true;
    if (this.call !== "reached") this.call = "none";
  }

  /** The peer has no connection to this member any more. */
  disconnected(): void {
    this.hasIncomingConnection = false;
    this.reportIfDead();
  }

  private reportIfDead(): void {
    if (this.call !== "refused" || this.hasIncomingConnection) return;
    this.call = "none";
    this.onDeath();
  }
}
