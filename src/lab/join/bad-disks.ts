// Injects hung and slow disks. Some runs mix them with the other random faults, and check only the general invariants.
// Other runs end with a scripted episode in which a bad disk is the only fault, so that the time to transfer leadership
// can be checked.
import type { Prng } from "../../base/index.ts";
import type { ReplicatedMember } from "../../db/member/index.ts";
import { type DiskCondition, SERVE_DEFAULTS } from "../engine/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine } from "./machine.ts";
import { awaitRecovery } from "./recovery.ts";
import type { JoinStage } from "./stage.ts";
import { type VirtualWait, wait } from "./waiting.ts";

/**
 * The fractions of runs with the episode and with random disk faults. No run has both, because a member that has
 * stepped down waits for a while before it does so again.
 */
const [EPISODE_SHARE, FAULTS_SHARE] = [1 / 5, 1 / 6];
const HEALTHY: DiskCondition = { logDelayMs: 0, storeHangs: false };
const FAULT_MS_MAX = 8000;
const RESIGNATION_MS_MAX = 3 * SERVE_DEFAULTS.electionTimeoutMs;
/** The time until the next write, which exposes a disk fault. The store commits once per second. */
const FIRST_WRITE_MS = { log: 250, store: 1250 };
/** Long enough for connections to recover from earlier faults. */
const SETTLE_MS = 3000;
const TTL_SECONDS = 4;
/** A new leader adds an election timeout to each TTL. */
const EXPIRY_MS_MAX = 1000 * TTL_SECONDS + 2 * SERVE_DEFAULTS.electionTimeoutMs;
const [RENEWED_LEASE, ABANDONED_LEASE] = [1n, 2n];
const ALL_SLOW_MS = 8000;

export class BadDisks {
  readonly #stage: JoinStage;
  readonly #random: Prng;
  readonly #hasEpisode: boolean;

  /** Schedules the random disk faults, all of which end by the end of the fault phase. */
  constructor(stage: JoinStage) {
    const { timeline, plan } = stage;
    this.#stage = stage;
    this.#random = timeline.random("disk conditions");
    const roll = this.#random.float();
    this.#hasEpisode = roll < EPISODE_SHARE;
    if (roll < 1 - FAULTS_SHARE) return;
    for (let left = this.#random.integer({ from: 1, to: 3 }); left > 0; left--)
      timeline.queue.at(plan.faultsMs * Math.sqrt(this.#random.float()), () => this.#injectFault());
  }

  /** Runs the episode, if this seed has one. The cluster must have recovered. Throws RuleBroken on a violation. */
  *playEpisode(): VirtualWait {
    const stage = this.#stage;
    const { machines, counts, peers, plan } = stage;
    // Random disk stalls may already have made a leader step down, which starts a cooldown period.
    if (!this.#hasEpisode || machines.length < 3 || plan.hasStallingDisks) return;
    if (counts["runs that end with every host a voter"] === 0) return;
    while (peers.halfOpenLanes.length > 0) yield;
    yield* wait(stage, SETTLE_MS);
    const leader = stage.leaderOf();
    if (leader === undefined) return;
    yield* this.#random.chance(0.25) ? this.#slowAll(leader) : this.#degradeLeaderDisk(leader);
    for (const machine of machines) this.#setCondition(machine, HEALTHY);
    yield* awaitRecovery(stage);
  }

  #injectFault(): void {
    const { machines, timeline, plan, counts, nowMs } = this.#stage;
    const victim = (this.#random.chance(0.6) ? this.#stage.leaderOf() : undefined) ?? this.#random.pick(machines);
    counts["disks that hang or are slow"]++;
    this.#setCondition(victim, this.#randomCondition());
    const endMs = Math.min(plan.faultsMs, nowMs + this.#random.float() * FAULT_MS_MAX);
    timeline.queue.at(endMs, () => this.#setCondition(victim, HEALTHY));
  }

  *#degradeLeaderDisk(leader: JoinMachine): VirtualWait {
    const stage = this.#stage;
    const condition = this.#randomCondition();
    const rule = "a leader with a bad disk resigns";
    const follower = this.#random.pick(stage.machines.filter((machine) => machine !== leader));
    const leases = () => follower.member?.replicated.watchable.store.leases().map(({ id }) => id) ?? [];
    const renew = (): void => sendRequest(follower, (member) => member.leases.keepAlive(RENEWED_LEASE));
    for (const id of [RENEWED_LEASE, ABANDONED_LEASE])
      sendRequest(follower, (member) => member.execute({ type: "lease-grant", id, ttlSeconds: TTL_SECONDS }));
    yield;
    this.#setCondition(leader, condition);
    const deadlineMs = stage.nowMs + FIRST_WRITE_MS[condition.logDelayMs > 0 ? "log" : "store"] + RESIGNATION_MS_MAX;
    for (; stage.leaderOf() === leader || stage.leaderOf() === undefined; yield) {
      if (stage.nowMs > deadlineMs) throwViolation(rule, `no other member has taken over from ${leader.name}`);
      renew();
    }
    const id = leader.member?.replicated.memberId ?? 0n;
    sendRequest(stage.leaderOf(), (member) => member.cluster.moveLeader(id));
    for (const untilMs = stage.nowMs + EXPIRY_MS_MAX; stage.nowMs < untilMs; yield) {
      if (stage.leaderOf() === leader)
        throwViolation(rule, `${leader.name} leads again, although its disk is still bad`);
      renew();
    }
    if (!leases().includes(RENEWED_LEASE)) throwViolation(rule, "a lease has expired although its holder renews it");
    if (leases().includes(ABANDONED_LEASE)) throwViolation(rule, "an abandoned lease doesn't expire");
    if (leader.member?.replicated.disk.trouble === undefined)
      throwViolation(rule, `${leader.name} does not report its bad disk`);
    stage.counts["episodes: a leader's bad disk"]++;
  }

  /** Slows all disks equally. A longer delay would cost the leader its quorum, as a response may wait for two syncs. */
  *#slowAll(leader: JoinMachine): VirtualWait {
    const stage = this.#stage;
    const logDelayMs = this.#random.integer({ from: 100, to: 400 });
    for (const machine of stage.machines) this.#setCondition(machine, { ...HEALTHY, logDelayMs });
    for (const untilMs = stage.nowMs + ALL_SLOW_MS; stage.nowMs < untilMs; yield) {
      const isResigning = leader.member?.replicated.replica.raftStatus().transferTarget !== undefined;
      if (isResigning || stage.leaderOf() !== leader)
        throwViolation("slow disks cause no election", `${leader.name} stepped down`);
    }
    stage.counts["episodes: all disks slow"]++;
  }

  #randomCondition(): DiskCondition {
    return this.#random.pick([
      { logDelayMs: Number.POSITIVE_INFINITY, storeHangs: true },
      { logDelayMs: Number.POSITIVE_INFINITY, storeHangs: false },
      { logDelayMs: this.#random.integer({ from: 150, to: 1200 }), storeHangs: false },
      { logDelayMs: 0, storeHangs: true },
    ]);
  }

  #setCondition({ name, diskCondition }: JoinMachine, condition: DiskCondition): void {
    const { logDelayMs, storeHangs } = condition;
    this.#stage.annotate(
      `WAL syncs on ${name} are delayed by ${logDelayMs} ms${storeHangs ? ", and its store hangs" : ""}`,
    );
    Object.assign(diskCondition, condition);
  }
}

/** Sends a client request and ignores the result. The caller checks the cluster's state instead. */
function sendRequest(machine: JoinMachine | undefined, request: (member: ReplicatedMember) => Promise<unknown>): void {
  const { server, member } = machine ?? {};
  if (member !== undefined) server?.incarnation.deliver(() => void request(member.replicated).catch(() => undefined));
}

function throwViolation(rule: JoinRule, detail: string): never {
  throw new RuleBroken("liveness", rule, detail);
}
