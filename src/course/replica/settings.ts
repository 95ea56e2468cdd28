// The settings of the course's replica. The message counts below are averages for the course's test simple-2 (400 puts
// and 100 gets), which awards a bonus for up to 2,200 messages. To compare values, change one and run `keelson simulate
// --config all --seeds 1..10` before and after.
//
// The timeouts are those for a network without delay. timeouts.ts extends them by the measured round trip.
import type { RaftConfig } from "../../raft/index.ts";

/** Times in ms of the replica's monotonic clock, unless in ticks. */
export interface ReplicaSettings {
  /**
   * How long a new replica waits before it contacts the others. The course's simulator treats a replica as dead if a
   * message is addressed to it before it has sent its hello. The wait ends early when a client or a replica is heard.
   */
  readonly quietMs: number;
  /**
   * While a client waits, a follower that hears nothing from its leader starts an election after this time, or up to
   * twice as much.
   */
  readonly searchTimeoutMs: number;
  /** The interval at which a follower pings its leader while a client waits. */
  readonly askMs: number;
  /** A request that has waited this long is redirected to a replica that may be on the other side of a partition. */
  readonly handOverMs: number;
  /** A new leader waits at most this long for all other replicas to report which older puts have been answered. */
  readonly doubtMs: number;
  /**
   * If requests arrive at shorter intervals than this, the leader sends no notices (notices.ts), because the next
   * append carries the same information soon enough.
   */
  readonly noticeGapMs: number;
  /** The limit up to which `raft.resendTicks` grows with the round trip. */
  readonly resendTicksMax: number;
  readonly raft: Omit<Partial<RaftConfig>, "id"> &
    Required<Pick<RaftConfig, "tickMs" | "electionTimeoutTicks" | "resendTicks" | "leaseTicks" | "clockDriftMax">>;
}

/** What `3700kvstore` runs with. */
export const courseSettings: ReplicaSettings = {
  // Replicas may start this far apart. Clients start 5 s after the simulator, which leaves 0.7 s for starting the
  // process and for an election.
  quietMs: 4_300,
  searchTimeoutMs: 100,
  askMs: 40,
  handOverMs: 350,
  // The course's partitions last 5 s at most.
  doubtMs: 10_000,
  // A notice after every response would cost 2,100 messages instead of 1,700, and would miss the bonus on lossy links.
  noticeGapMs: 67,
  // On a very slow network, a few needless retries per second cost less than waiting a round trip after each loss.
  resendTicksMax: 25,
  raft: {
    tickMs: 10,
    // 3 to 6 s. Clients that wait make an election come sooner (leader-search.ts), so idle replicas need few
    // heartbeats.
    electionTimeoutTicks: 300,
    heartbeatTicks: 100,
    // A shorter lease speeds up failover. A longer one lets the leader serve more gets without contacting followers.
    leaseTicks: 23,
    // Longer than the usual scheduling delays, but shorter than the interval between two requests.
    resendTicks: 4,
    // Appends go to two of four followers: 1,700 messages instead of 6,600.
    replication: "thrifty",
    // A get bypasses the log while a majority has answered the leader recently: 1,700 messages instead of 2,100.
    leaseReads: true,
    clockDriftMax: 0.05,
    // A datagram holds 65,507 bytes; the fields around one entry take less than 500.
    commandBytesMax: 65_000,
    // Some systems limit datagrams to 9 KB. A message exceeds this setting only if a single entry does.
    messageBytesMax: 7_500,
  },
};
