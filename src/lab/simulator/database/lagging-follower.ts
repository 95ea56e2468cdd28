// An episode in which a follower falls behind the leader's log in memory, and is served from the leader's WAL.
//
// Independent faults rarely produce that, because the follower must lag far behind and yet keep responding. Like the
// episodes of faults/combined-faults.ts, this one consists of ordinary actions, so a replay doesn't run this code.
import { linksWhere } from "../network/partitions.ts";
import type { ChaosPorts } from "../system.ts";
import type { SimulatedMember } from "./member.ts";

/** An episode writes about this often per election timeout. */
const WRITES_PER_TIMEOUT = 20;
/** The retention ends at the size of the store, so the writes leave data that a compaction cannot remove. */
const KEY_COUNT = 40;
/** The maximum number of election timeouts that an episode waits for a leader change. */
const WAIT_MAX = 5;

interface Pair {
  readonly leader: SimulatedMember;
  readonly follower: SimulatedMember;
}

export class LaggingFollower {
  readonly #members: readonly SimulatedMember[];
  readonly #ports: ChaosPorts;
  readonly #electionMs: number;
  #writeCount = 0;
  /** One episode at a time: several would mask each other. */
  #isRunning = false;

  constructor(members: readonly SimulatedMember[], ports: ChaosPorts, electionMs: number) {
    this.#members = members;
    this.#ports = ports;
    this.#electionMs = electionMs;
  }

  begin(): void {
    const leader = this.#leader();
    if (leader === undefined || this.#isRunning) return;
    this.#isRunning = true;
    if (this.#ports.prng.chance(0.4)) this.#overwriteEntriesOf(leader, () => this.#lag());
    else this.#lag();
  }

  /** Makes a leader write entries that its successor overwrites, and then returns the leadership to it. */
  #overwriteEntriesOf(leader: SimulatedMember, next: () => void): void {
    const isReplaced = () => this.#leader() !== undefined && this.#leader() !== leader;
    const transferBack = () =>
      this.#ports.perform({ type: "transfer", node: this.#leader()?.id ?? leader.id, target: leader.id });
    this.#isolate(leader);
    this.#repeat(
      () => this.#writeAt(leader),
      { timeouts: WAIT_MAX, until: isReplaced },
      () => {
        this.#heal();
        this.#repeat(transferBack, { timeouts: WAIT_MAX, until: () => this.#isFollowedByAll(leader) }, next);
      },
    );
  }

  /** Holds a follower back under writes, with or without a snapshot, and then disrupts its catch-up. */
  #lag(): void {
    const { prng, perform } = this.#ports;
    const leader = this.#leader();
    const followers = this.#members.filter((member) => member !== leader && member.running !== undefined);
    if (leader === undefined || followers.length === 0) return this.#end();
    const follower = prng.pick(followers);
    const damageChance = prng.pick([0, 0.5]);
    const write = () => {
      this.#writeAt(this.#leader());
      const isRetaining = (leader.running?.replica.logNeeds.reclaimableBytes ?? 0) > 0;
      if (isRetaining && prng.chance(damageChance)) perform({ type: "damage", node: leader.id, seed: prng.uint32() });
    };
    const catchUp = () => {
      this.#ports.after(0.5 * prng.float() * this.#electionMs, () => this.#disrupt({ leader, follower }));
      this.#repeat(write, { timeouts: 2 * prng.float() }, () => this.#end());
    };
    // A follower stays active for two election timeouts of silence, and needs a snapshot after that.
    const needsSnapshot = prng.chance(0.4);
    this.#isolate(follower);
    this.#repeat(write, { timeouts: needsSnapshot ? 2.5 : 0.8 + prng.float() }, () => {
      this.#heal();
      if (!needsSnapshot) return catchUp();
      const timeouts = 1 + 2 * prng.float();
      perform({ type: "stall", node: follower.id, steps: ["flush"], ms: timeouts * this.#electionMs });
      this.#repeat(write, { timeouts }, catchUp);
    });
  }

  #disrupt({ leader, follower }: Pair): void {
    const { prng, perform } = this.#ports;
    const ms = prng.float() * this.#electionMs;
    const disruptions = [
      () => undefined,
      () => perform({ type: "crash", node: leader.id, downMs: ms, damage: prng.uint32() }),
      () => perform({ type: "crash", node: follower.id, downMs: ms, damage: prng.uint32() }),
      () => perform({ type: "transfer", node: leader.id, target: prng.pick(this.#members).id }),
      () => perform({ type: "stall", node: leader.id, steps: ["background"], ms }),
      () => perform({ type: "stall", node: follower.id, steps: ["flush"], ms }),
    ];
    prng.pick(disruptions)();
  }

  #end(): void {
    this.#isRunning = false;
  }

  #writeAt(member: SimulatedMember | undefined): void {
    if (member === undefined) return;
    const keys = [`backlog ${++this.#writeCount % KEY_COUNT}`];
    const value = `backlog ${this.#writeCount}`.padEnd(100);
    this.#ports.perform({ type: "request", node: member.id, request: { kind: "put-held", keys, value } });
  }

  #isolate({ id }: SimulatedMember): void {
    const nodes = this.#members.map((member) => member.id);
    this.#ports.perform({ type: "partition", cut: linksWhere(nodes, (from, to) => from === id || to === id) });
  }

  #heal(): void {
    this.#ports.perform({ type: "partition", cut: [] });
  }

  #leader(): SimulatedMember | undefined {
    const leader = this.#ports.leader();
    return this.#members.find((member) => member === leader);
  }

  /** Whether `leader` leads, and all running followers have acknowledged entries in its term. */
  #isFollowedByAll({ running }: SimulatedMember): boolean {
    if (running?.node.role !== "leader") return false;
    return running.node.followerPositions.every(({ index, silentTimeouts }) => index > 0 || silentTimeouts > 1);
  }

  /** Runs `step` at random intervals for some election timeouts, or until the condition holds, and then `next`. */
  #repeat(step: () => void, { timeouts, until }: { timeouts: number; until?: () => boolean }, next: () => void): void {
    if (timeouts <= 0 || until?.() === true) return next();
    step();
    const pause = (2 * this.#ports.prng.float()) / WRITES_PER_TIMEOUT;
    this.#ports.after(pause * this.#electionMs, () =>
      this.#repeat(step, { timeouts: timeouts - pause, ...(until && { until }) }, next),
    );
  }
}
