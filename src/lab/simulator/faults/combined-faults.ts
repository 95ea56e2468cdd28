// Injects combinations of events that independent faults rarely produce: stale responses, and commits that get ahead of
// a stalled disk.
//
// Each combination is a scripted sequence (episode) of ordinary actions. It delays one message type or disk operation,
// keeps sending client requests to the affected replica, and meanwhile disrupts the cluster, for example by replacing
// the leader. It then waits for the state in which the delay is most dangerous. Only the actions are recorded, so a
// replay doesn't run this code.
import type { Prng } from "../../../base/index.ts";
import type { SimulatedMachine } from "../machine/machine.ts";
import { linksWhere } from "../network/partitions.ts";
import { electionMs } from "../settings.ts";
import type { ChaosPorts } from "../system.ts";
import type { World } from "../world.ts";
import type { HoldableType, TimedStep } from "./decisions.ts";
import type { Load } from "./load.ts";

/** The operations that an episode can use. */
export interface EpisodePorts extends ChaosPorts {
  readonly load: Load;
  /** Sends a lease request to a member. Undefined in the system `core`. */
  readonly askAboutLease: ((member: SimulatedMachine) => void) | undefined;
  readonly announceDeath: (dead: string) => void;
}

/** A message to hold, its receiver, and the requests that cause it. */
interface Delay {
  readonly message: HoldableType;
  readonly at: "leader" | "follower";
  readonly requests: "reads" | "writes" | "leases";
}

/** Some rows are repeated to make them more likely. */
const DELAYS: readonly Delay[] = [
  { message: "ReadIndexResponse", at: "follower", requests: "reads" },
  { message: "ReadIndexResponse", at: "follower", requests: "reads" },
  { message: "ReadIndexRequest", at: "leader", requests: "reads" },
  { message: "AppendEntriesResponse", at: "leader", requests: "reads" },
  { message: "AppendEntriesResponse", at: "leader", requests: "reads" },
  { message: "AppendEntriesResponse", at: "leader", requests: "writes" },
  { message: "AppendEntries", at: "follower", requests: "writes" },
  { message: "RequestVoteResponse", at: "follower", requests: "reads" },
  { message: "InstallSnapshot", at: "follower", requests: "writes" },
  { message: "PreVoteResponse", at: "follower", requests: "reads" },
];
const DELAYS_OF_MEMBERS: readonly Delay[] = [
  ...DELAYS,
  { message: "ProposalsForwarded", at: "leader", requests: "writes" },
  { message: "ProposalsRefused", at: "follower", requests: "writes" },
  { message: "ProposalsRefused", at: "follower", requests: "writes" },
  { message: "LeasesAsked", at: "leader", requests: "leases" },
  { message: "LeasesAnswered", at: "follower", requests: "leases" },
  { message: "LeasesAnswered", at: "follower", requests: "leases" },
  { message: "AppendEntriesResponse", at: "leader", requests: "leases" },
  { message: "StoreChunkResponse", at: "leader", requests: "writes" },
];

/** The change that makes a held message stale. */
type Disruption = "retry" | "transfer" | "isolate" | "mute" | "restart";
const DISRUPTIONS: readonly Disruption[] = [
  "retry",
  "transfer",
  "transfer",
  "isolate",
  "isolate",
  "isolate",
  "restart",
];
const FOLLOWER_DISRUPTIONS: readonly Disruption[] = ["retry", "transfer", "isolate", "restart", "restart"];

/** The sets of disk operations to stall together. Operations that are not stalled overtake those that are. */
const STALLS: readonly (readonly TimedStep[])[] = [["sync"], ["sync"], ["sync"], ["apply"]];
const STALLS_OF_MEMBERS: readonly (readonly TimedStep[])[] = [
  ["sync"],
  ["sync"],
  ["sync"],
  ["flush"],
  ["background"],
  ["sync", "background", "flush"],
];

/** An episode acts about this often per election timeout. */
const STEPS_PER_TIMEOUT = 10;
/** The maximum number of election timeouts that an episode waits for its disruption to take effect. */
const WAIT_MAX = 3;

/** The two replicas that an episode is about. */
interface Pair {
  readonly leader: SimulatedMachine;
  readonly follower: SimulatedMachine;
}

export class CombinedFaults {
  readonly #world: World;
  readonly #ports: EpisodePorts;
  readonly #prng: Prng;
  readonly #electionMs: number;
  readonly #isCore: boolean;
  /** One hold at a time: several would mask each other. */
  #isHolding = false;

  constructor(world: World, ports: EpisodePorts) {
    this.#world = world;
    this.#ports = ports;
    this.#prng = ports.prng;
    this.#electionMs = electionMs(world.settings);
    this.#isCore = world.settings.database === undefined;
  }

  /** Holds one type of message at one replica until it is stale, and then delivers it among new requests. */
  holdAnswers(): void {
    const pair = this.#pickPair();
    if (pair === undefined || this.#isHolding) return;
    this.#isHolding = true;
    const delay = this.#prng.pick(this.#isCore ? DELAYS : DELAYS_OF_MEMBERS);
    const disruption = this.#prng.pick(delay.at === "leader" ? DISRUPTIONS : FOLLOWER_DISRUPTIONS);
    // Each process numbers its requests from 1. Restart the follower first, so that the request IDs from before and
    // after the next restart are likely to collide.
    if (disruption === "restart" && delay.at === "follower") this.#restart(pair.follower);
    const isReady = () => pair[delay.at].running?.node.leader !== undefined;
    this.#repeat(noop, { forMs: this.#electionMs, until: isReady }, () => this.#hold(pair, delay, disruption));
  }

  /** Stalls a disk under writes while the links stay fast, and usually cuts its power before it has caught up. */
  stallDisk(): void {
    const pair = this.#pickPair();
    if (pair === undefined) return;
    const victim = this.#prng.chance(0.5) ? pair.leader : pair.follower;
    const steps = this.#prng.pick(this.#isCore ? STALLS : STALLS_OF_MEMBERS);
    const stall = (ms: number) => this.#ports.perform({ type: "stall", node: victim.id, steps, ms });
    const ms = (0.3 + 2.5 * this.#prng.float()) * this.#electionMs;
    stall(ms);
    // The disk stutters: the first write completes, and the next one stalls too.
    const againMs = this.#prng.chance(0.5) ? this.#prng.float() * this.#electionMs : 0;
    if (againMs > 0) this.#ports.after(0.9 * ms, () => stall(0.1 * ms + againMs));
    // Votes, and entries that replace others, queue up behind the stalled write.
    if (this.#prng.chance(0.5)) {
      const { isDone, undo } = this.#disrupt(
        this.#prng.pick(["transfer", "isolate", "mute", "mute"] as const),
        pair,
        victim,
      );
      this.#repeat(noop, { forMs: WAIT_MAX * this.#electionMs, until: isDone }, undo);
    }
    const write = () => this.#ports.load.startOperationAt(this.#prng.chance(0.5) ? victim : this.#world.leader, 0.2);
    this.#repeat(write, { forMs: (ms + againMs) * (0.3 + 0.8 * this.#prng.float()) }, () => {
      if (this.#prng.chance(0.6)) this.#restart(victim);
    });
  }

  /** In a third of the pairs the follower is the one that lags most, and may be about to get a snapshot. */
  #pickPair(): Pair | undefined {
    const { leader, currentMembers } = this.#world;
    const followers = currentMembers.filter((member) => member !== leader && member.running !== undefined);
    if (leader === undefined || followers.length === 0) return undefined;
    const shortest = Math.min(...followers.map(({ durable }) => durable.log.lastIndex));
    const lagging = followers.filter(({ durable }) => durable.log.lastIndex === shortest);
    return { leader, follower: this.#prng.pick(this.#prng.chance(1 / 3) ? lagging : followers) };
  }

  #hold(pair: Pair, delay: Delay, disruption: Disruption): void {
    const { leader, follower } = pair;
    const receiver = pair[delay.at];
    this.#ports.perform({ type: "hold", node: receiver.id, message: delay.message });
    if (delay.message.includes("Vote")) this.#transfer(leader, follower);
    if (delay.message === "ProposalsRefused") this.#failToTransfer(pair);
    const sendRequests = () => this.#sendRequests(pair, delay);
    const heldMs = this.#prng.float() * this.#prng.pick([0.3, 1.5]) * this.#electionMs;
    this.#repeat(sendRequests, { forMs: heldMs }, () => {
      const { isDone, undo } = this.#disrupt(disruption, pair, receiver);
      this.#repeat(sendRequests, { forMs: WAIT_MAX * this.#electionMs, until: isDone }, () =>
        this.#releaseGradually(pair, delay, undo),
      );
    });
  }

  /**
   * Sends a request that triggers the held message type. Also writes to the current leader, so that the held responses
   * become stale.
   */
  #sendRequests({ leader, follower }: Pair, { message, requests }: Delay): void {
    const { load, askAboutLease } = this.#ports;
    const target = message.startsWith("AppendEntries") && this.#prng.chance(0.7) ? leader : follower;
    if (requests === "leases") askAboutLease?.(target);
    else load.startOperationAt(target, requests === "reads" ? 1 : 0);
    if (this.#prng.chance(0.4)) load.startOperationAt(this.#world.leader, 0);
  }

  /**
   * Replaces the leader, restarts `delayed`, or only lets retries happen. `isDone` holds once that has taken effect.
   */
  #disrupt(
    disruption: Disruption,
    { leader, follower }: Pair,
    delayed: SimulatedMachine,
  ): { isDone: () => boolean; undo: () => void } {
    const { queue, invariants } = this.#world;
    const { committed } = invariants.truth;
    const term = leader.running?.node.term ?? 0;
    const isReplaced = () => (committed.at(-1)?.term ?? 0) > term;
    const undo = noop;
    switch (disruption) {
      case "retry": {
        const until = queue.now + 0.6 * this.#electionMs;
        return { isDone: () => queue.now > until, undo };
      }
      case "transfer":
        this.#transfer(leader, this.#pickPair()?.follower ?? follower);
        return { isDone: isReplaced, undo };
      case "isolate":
      case "mute":
        return { isDone: isReplaced, undo: this.#cutOff(leader, { hears: disruption === "mute" }) };
      case "restart":
        this.#restart(delayed);
        return { isDone: () => delayed.running?.node.leader !== undefined, undo };
    }
  }

  /** Releases the held messages in small batches between new requests, and finally releases all the rest. */
  #releaseGradually(pair: Pair, delay: Delay, done: () => void): void {
    const receiver = pair[delay.at];
    const node = receiver.id;
    const forMs = this.#prng.float() * this.#electionMs;
    // A stale response is harmful only at a lagging replica.
    if (delay.at === "follower" && this.#prng.chance(0.5))
      this.#ports.perform({ type: "stall", node, steps: ["sync"], ms: forMs });
    const step = () => {
      this.#sendRequests(pair, delay);
      const held = this.#world.holds.countAt(receiver) ?? 0;
      const count = this.#prng.integer({ from: 1, to: 1 + (held >> 1) });
      if (held > 0) this.#ports.perform({ type: "release", node, count });
    };
    this.#repeat(step, { forMs }, () => {
      this.#ports.perform({ type: "release", node });
      this.#isHolding = false;
      done();
    });
  }

  #transfer(leader: SimulatedMachine, target: SimulatedMachine): void {
    this.#ports.perform({ type: "transfer", node: leader.id, target: target.id });
  }

  /**
   * Makes the leader reject proposals without losing its term, by starting a leadership transfer to an unreachable
   * target.
   */
  #failToTransfer({ leader, follower }: Pair): void {
    const target = this.#world.currentMembers.find((member) => member !== leader && member !== follower);
    if (target === undefined) return;
    this.#ports.perform({ type: "clog", link: `${leader.id}>${target.id}`, ms: 3 * this.#electionMs });
    this.#transfer(leader, target);
  }

  /**
   * Partitions a leader, and returns a function that heals the network. The leader may also be reported as dead, so
   * that a successor is elected before it steps down.
   */
  #cutOff({ id }: SimulatedMachine, { hears }: { hears: boolean }): () => void {
    const cut = linksWhere(this.#world.settings.nodes, (from, to) => from === id || (to === id && !hears));
    this.#ports.perform({ type: "partition", cut });
    if (this.#prng.chance(0.6)) this.#ports.announceDeath(id);
    return () => this.#ports.perform({ type: "partition", cut: [] });
  }

  /** Crashes a machine briefly. Half of these crashes lose every unsynced write. */
  #restart({ id: node }: SimulatedMachine): void {
    const damage = this.#prng.chance(0.5) ? { damage: this.#prng.uint32() } : {};
    this.#ports.perform({ type: "crash", node, downMs: 0.3 * this.#prng.float() * this.#electionMs, ...damage });
  }

  /** Runs `step` at random intervals for `forMs`, or until the condition holds, and then `next`. */
  #repeat(step: () => void, { forMs, until }: { forMs: number; until?: () => boolean }, next: () => void): void {
    const { queue } = this.#world;
    const end = queue.now + forMs;
    const again = () => {
      step();
      const pauseMs = (2 * this.#prng.float() * this.#electionMs) / STEPS_PER_TIMEOUT;
      this.#ports.after(pauseMs, () => {
        if (queue.now >= end || until?.() === true) next();
        else again();
      });
    };
    again();
  }
}

function noop(): void {}
