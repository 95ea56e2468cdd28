// Checks that a follower which needs a snapshot catches up, in two situations that the other liveness checks miss:
// - Writes continue. An idle cluster hides a leader that sends one snapshot after another.
// - Messages are lost while the leader replays its WAL, and then the cluster is idle. During the fault phase, later
//   writes and leader changes rescue a follower whose replay is stuck.
import { encodeText, Prng } from "../../../base/index.ts";
import { limitsOf } from "../../../db/replica/index.ts";
import type { RaftNode } from "../../../raft/index.ts";
import type { Environment } from "../machine/machine.ts";
import { electionMs } from "../settings.ts";
import type { QuiescingWorld } from "../system.ts";
import { RuleBroken } from "../violation.ts";
import type { MemberIncarnation, SimulatedMember } from "./member.ts";

const KEY = encodeText("catch-up");
const VALUE_BYTES = 100;
/** An upper bound for the log entry of one write. */
const PUT_BYTES_MAX = 200;
/** If the log in memory holds fewer writes than this, the transfer lasts until it has overflowed. */
const SMALL_LOG_WRITES = 50;
/** The time between writes, in election timeouts. With the smallest limits, a follower replicates twice as fast. */
const WRITE_INTERVAL = 0.2;
/** After this many election timeouts, a leader knows that a follower is down, even if its clock is slow. */
const SILENCE_TIMEOUTS = 2;
/** Each of the two phases, falling behind and catching up, may last for this many writes. */
const WRITES_MAX = 1000;
/** The maximum number of times that a link is cut during one replay. */
const CUTS_MAX = 3;

/** Checks that a follower catches up with one snapshot. The cluster must be healthy and idle. Throws RuleBroken. */
export function checkCatchUp(
  world: QuiescingWorld,
  members: readonly SimulatedMember[],
  { settings, coverage }: Environment,
): void {
  const catchUp = CatchUp.begin(world, members, { electionMs: electionMs(settings), valuePrefix: "catch-up" });
  if (catchUp === undefined) return;
  const { follower } = catchUp;
  const stores = new Set([follower.running?.storeBaseIndex]);
  const snapshotsInstalled = () => stores.size - 1;
  const hasEnded = catchUp.writeUntil(() => {
    stores.add(follower.running?.storeBaseIndex);
    return snapshotsInstalled() > 1 || catchUp.isComplete;
  });
  // A new leader may already have compacted the entries.
  if (catchUp.isLeaderDeposed) return;
  if (!hasEnded || snapshotsInstalled() > 1) {
    const detail = `${follower.id} has installed ${snapshotsInstalled()} snapshots, and ${catchUp.progressText}`;
    throw new RuleBroken("liveness", "a member catches up under writes", detail);
  }
  coverage.increment("catch-up under writes");
  if (catchUp.hasSmallLog) coverage.increment("catch-up under writes with a small log");
}

/**
 * Checks that a follower catches up without further writes, although messages are lost while it receives entries from
 * the leader's WAL. The cluster must be healthy and idle. Throws RuleBroken.
 */
export function checkLossyReplay(
  world: QuiescingWorld,
  members: readonly SimulatedMember[],
  { settings, coverage, seed }: Environment,
): void {
  const timeoutMs = electionMs(settings);
  const catchUp = CatchUp.begin(world, members, { electionMs: timeoutMs, valuePrefix: "replay" });
  if (catchUp === undefined) return;
  const { leader, follower } = catchUp;
  const prng = new Prng(`${seed}/lossy replay`);
  const [entries, responses] = [`${leader.id}>${follower.id}`, `${follower.id}>${leader.id}`];
  catchUp.writeUntil(() => catchUp.isReplaying || catchUp.isComplete);
  for (let cuts = prng.integer({ from: 1, to: CUTS_MAX }); cuts > 0 && catchUp.isReplaying; cuts--) {
    coverage.increment("link cut during a replay from the WAL");
    // Each cut is shorter than an election timeout, so the leader keeps its WAL for the follower.
    world.partition(prng.pick([[entries], [entries], [responses], [entries, responses]]));
    world.run(prng.float() * timeoutMs);
    world.partition([]);
    world.run(prng.float() * WRITE_INTERVAL * timeoutMs);
  }
  if (world.run(WRITES_MAX * WRITE_INTERVAL * timeoutMs, () => catchUp.isComplete || catchUp.isLeaderDeposed)) return;
  const detail = `${follower.id} is stuck in an idle cluster: ${catchUp.progressText}`;
  throw new RuleBroken("liveness", "a member catches up after lost messages", detail);
}

interface CatchUpOptions {
  readonly electionMs: number;
  /** Distinguishes the written values from those of another catch-up, because all values of a run must be unique. */
  readonly valuePrefix: string;
}

interface Participants {
  readonly leader: SimulatedMember;
  readonly leaderProcess: MemberIncarnation;
  readonly follower: SimulatedMember;
}

/** One follower's catch-up from one leader, and the writes that accompany it. */
class CatchUp {
  readonly leader: SimulatedMember;
  readonly follower: SimulatedMember;
  readonly #world: QuiescingWorld;
  readonly #leaderProcess: MemberIncarnation;
  readonly #term: number;
  /** The end of the leader's log when the follower was stopped. */
  readonly #stoppedAtIndex: number;
  readonly #electionMs: number;
  readonly #valuePrefix: string;
  #puts = 0;

  private constructor(
    world: QuiescingWorld,
    { leader, leaderProcess, follower }: Participants,
    options: CatchUpOptions,
  ) {
    this.leader = leader;
    this.follower = follower;
    this.#world = world;
    this.#leaderProcess = leaderProcess;
    this.#term = leaderProcess.node.term;
    this.#stoppedAtIndex = leaderProcess.node.lastIndex;
    this.#electionMs = options.electionMs;
    this.#valuePrefix = options.valuePrefix;
  }

  /**
   * Stops a follower until the leader has compacted the entries that it needs, and restarts it with a slow disk.
   * Returns undefined if the cluster cannot spare a follower, or if the leader changes meanwhile.
   */
  static begin(
    world: QuiescingWorld,
    members: readonly SimulatedMember[],
    options: CatchUpOptions,
  ): CatchUp | undefined {
    const leader = members.find((member) => member === world.leader);
    const leaderProcess = leader?.running;
    if (leader === undefined || leaderProcess === undefined) return undefined;
    const { node } = leaderProcess;
    const follower = members.findLast((member) => member !== leader && !member.retired && canSpare(node, member.id));
    if (follower === undefined) return undefined;
    const catchUp = new CatchUp(world, { leader, leaderProcess, follower }, options);
    return catchUp.#fallBehind() ? catchUp : undefined;
  }

  get isLeaderDeposed(): boolean {
    return this.#world.leader !== this.leader || this.leader.running?.node.term !== this.#term;
  }

  get isComplete(): boolean {
    return (this.follower.running?.node.lastApplied ?? 0) >= this.#leaderProcess.node.commitIndex;
  }

  /** Whether the follower has installed a snapshot, and needs entries that the leader no longer has in memory. */
  get isReplaying(): boolean {
    const lastIndex = this.follower.running?.node.lastIndex ?? 0;
    return this.#stoppedAtIndex < lastIndex && lastIndex < this.#leaderProcess.node.firstIndex - 1;
  }

  get hasSmallLog(): boolean {
    return this.#logWrites < SMALL_LOG_WRITES;
  }

  get progressText(): string {
    return `its log ends at ${this.follower.running?.node.lastIndex} of ${this.#leaderProcess.node.lastIndex}`;
  }

  /** Writes at the leader until `done` holds. Returns false if the leader is deposed or the writes run out first. */
  writeUntil(done: () => boolean): boolean {
    const { leader } = this;
    for (let writes = 0; writes < WRITES_MAX && !this.isLeaderDeposed; writes++) {
      const request = { key: KEY, value: encodeText(`${this.#valuePrefix} ${++this.#puts}`.padEnd(VALUE_BYTES)) };
      leader.turn(({ replica }) => replica.propose({ type: "put", request }, leader.clock));
      if (this.#world.run(WRITE_INTERVAL * this.#electionMs, done)) return true;
    }
    return false;
  }

  /** The number of writes that fill the leader's log in memory. */
  get #logWrites(): number {
    return Math.ceil(limitsOf(this.leader).logBytesMax / VALUE_BYTES);
  }

  /** Returns whether the follower needs a snapshot. */
  #fallBehind(): boolean {
    const { follower, hasSmallLog } = this;
    const { node, replica } = this.#leaderProcess;
    const { store } = replica.watchable;
    const { snapshotCount, keepEntries } = limitsOf(this.leader);
    follower.staysFaulty = true;
    follower.crash("any time", { downMs: 0, damage: undefined, processOnly: true });
    // A backlog that exceeds the size of the store legitimately causes a second snapshot, so the store must be large.
    const transferWrites = Math.max(snapshotCount + keepEntries, hasSmallLog ? this.#logWrites : 0);
    const storeBytesMin = hasSmallLog ? transferWrites * PUT_BYTES_MAX : 0;
    // A small log overflows before the leader notices the crash. A transfer would then start at once, and the writes of
    // the whole outage would count towards the backlog.
    if (hasSmallLog) this.#world.run(SILENCE_TIMEOUTS * this.#electionMs);
    const needsSnapshot = this.writeUntil(
      () => node.firstIndex > this.#stoppedAtIndex + 1 && store.sizeBytes >= storeBytesMin,
    );
    this.#world.restoreAll();
    // The transfer lasts long enough for the next compaction to become due.
    if (needsSnapshot) follower.stall(["flush"], transferWrites * (WRITE_INTERVAL * this.#electionMs));
    return needsSnapshot;
  }
}

function canSpare({ membership: { voters, learners } }: RaftNode, id: string): boolean {
  return learners.includes(id) || (voters.includes(id) && voters.length >= 3);
}
