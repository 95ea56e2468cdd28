// Injects faults into a cluster under load: kills and restarts, pauses, partitions, member replacements and
// defragmentations.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../src/base/index.ts";
import type { Cluster } from "../support/cluster/cluster.ts";
import { Channel } from "../support/wire/channel.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import type { Fault } from "./outages.ts";
import { replaceMember } from "./replace.ts";

/** How many faults of each kind were injected. */
export interface FaultCounts {
  kills: number;
  leaderKills: number;
  stops: number;
  partitions: number;
  replacements: number;
  defragmentations: number;
}

export interface FaultOptions {
  readonly prng: Prng;
  /** Called at the start of each fault. */
  readonly onFault: (fault: Fault, what: string) => void;
  /**
   * Injects and heals one network fault. Set if each member has its own network namespace, in which case it replaces
   * the proxy-based partitions.
   */
  readonly impairNetwork?: (() => Promise<void>) | undefined;
}

/** Injects random faults until `kills` members have been killed, and then waits until all members are ready. */
export async function makeFaults(
  cluster: Cluster,
  options: FaultOptions & { readonly kills: number },
): Promise<FaultCounts> {
  const faults = new Faults(cluster, options);
  // Every run includes a replacement and a defragmentation, regardless of the seed.
  await faults.replace();
  await faults.defragment();
  while (faults.counts.kills < options.kills) await faults.next();
  await faults.end();
  return faults.counts;
}

/** Injects `count` network faults and no other faults. */
export async function makeNetworkFaults(
  cluster: Cluster,
  options: FaultOptions & { readonly count: number },
): Promise<FaultCounts> {
  const faults = new Faults(cluster, options);
  while (faults.counts.partitions < options.count) await faults.partition();
  await faults.end();
  return faults.counts;
}

/** Injects random faults for `durationMs`, and then waits until all members are ready. */
export async function makeFaultsFor(
  cluster: Cluster,
  options: FaultOptions & { readonly durationMs: number },
): Promise<FaultCounts> {
  const faults = new Faults(cluster, options);
  const endMs = performance.now() + options.durationMs;
  while (performance.now() < endMs) await faults.next();
  await faults.end();
  return faults.counts;
}

class Faults {
  readonly counts: FaultCounts = {
    kills: 0,
    leaderKills: 0,
    stops: 0,
    partitions: 0,
    replacements: 0,
    defragmentations: 0,
  };
  readonly #cluster: Cluster;
  readonly #prng: Prng;
  readonly #onFault: FaultOptions["onFault"];
  readonly #impairNetwork: FaultOptions["impairNetwork"];

  constructor(cluster: Cluster, { prng, onFault, impairNetwork }: FaultOptions) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#onFault = onFault;
    this.#impairNetwork = impairNetwork;
  }

  async next(): Promise<void> {
    const dice = this.#prng.integer({ from: 0, to: 99 });
    if (dice < 38) await this.#kill("kill the leader", [await this.#leaderOrAny()]);
    else if (dice < 54) await this.#kill("kill one", [this.#any()]);
    else if (dice < 61) await this.#kill("kill a majority", this.#some(this.#majority()));
    else if (dice < 66) await this.#kill("kill all", this.#all());
    else if (dice < 74) await this.#stop("stop the leader", [await this.#leaderOrAny()]);
    else if (dice < 80) await this.#stop("stop several", this.#some(this.#prng.integer({ from: 2, to: this.#size() })));
    else if (dice < 91) await this.partition();
    else if (dice < 96) await this.defragment();
    else await this.replace();
    await this.#between(300, 1500);
  }

  async end(): Promise<void> {
    this.#cluster.links?.heal();
    await this.#allReady();
  }

  /** Replaces a random member with a new, empty member. */
  async replace(): Promise<void> {
    await this.#allReady();
    const index = this.#any();
    this.counts.replacements++;
    this.#tell("replace one", `replace ${this.#names([index])}`);
    await replaceMember(this.#cluster, index);
  }

  /** Defragments a random member while it serves requests. */
  async defragment(): Promise<void> {
    const index = this.#any();
    this.counts.defragmentations++;
    this.#tell("defragment", `defragment ${this.#names([index])}`);
    const channel = await Channel.connect(this.#cluster.member(index).clientUrl).catch(() => undefined);
    if (channel === undefined) return; // the member may still be starting
    await callRpc(channel, "Defragment", {}, { timeoutMs: 5000 });
    channel.close();
  }

  async partition(): Promise<void> {
    this.counts.partitions++;
    if (this.#impairNetwork === undefined) return this.#cutLinks();
    await this.#allReady();
    await this.#impairNetwork();
  }

  async #kill(kind: string, members: readonly number[]): Promise<void> {
    const leader = await this.#leader();
    this.#tell(kind, `kill ${this.#names(members)}`);
    await Promise.all(members.map((index) => this.#cluster.member(index).kill()));
    this.counts.kills += members.length;
    if (leader !== undefined && members.includes(leader)) this.counts.leaderKills++;
    await this.#between(0, 1500);
    for (const index of this.#prng.shuffle([...members])) {
      this.#cluster.member(index).start();
      await this.#between(0, 200);
    }
    // Usually wait for the members, so that the cluster makes progress. Otherwise, the next fault interrupts recovery.
    if (this.#prng.chance(0.7)) await Promise.all(members.map((index) => this.#cluster.member(index).ready()));
  }

  async #stop(kind: string, members: readonly number[]): Promise<void> {
    this.#tell(kind, `stop ${this.#names(members)} for a while`);
    this.counts.stops++;
    for (const index of members) this.#cluster.member(index).signal("SIGSTOP");
    await this.#between(500, 4000);
    for (const index of this.#prng.shuffle([...members])) this.#cluster.member(index).signal("SIGCONT");
  }

  async #cutLinks(): Promise<void> {
    const { links } = this.#cluster;
    if (links === undefined) return;
    const alone = await this.#leaderOrAny();
    const others = this.#all().filter((index) => index !== alone);
    const kind = this.#prng.pick(["isolate", "one way", "no quorum"] as const);
    this.#tell(`partition: ${kind}`, `partition: ${kind}, ${this.#names([alone])}`);
    if (kind === "isolate") links.partition([[alone], others]);
    else if (kind === "no quorum") links.partition(this.#all().map((index) => [index]));
    else links.cut(others.map((other) => [other, alone] as const));
    await this.#between(1000, 4000);
    links.heal();
  }

  #tell(kind: string, what: string): void {
    this.#onFault({ kind, at: performance.now() }, what);
  }

  async #allReady(): Promise<void> {
    await Promise.all(this.#cluster.members.map((member) => member.ready()));
  }

  /** Returns the leader's index, or undefined if no leader is found within 500 ms. */
  #leader(): Promise<number | undefined> {
    return this.#cluster.leader({ timeoutMs: 500 }).catch(() => undefined);
  }

  async #leaderOrAny(): Promise<number> {
    return (await this.#leader()) ?? this.#any();
  }

  #any(): number {
    return this.#prng.pick(this.#all());
  }

  #some(count: number): readonly number[] {
    return this.#prng.shuffle(this.#all()).slice(0, count);
  }

  #all(): number[] {
    return this.#cluster.members.map((_, index) => index);
  }

  #size(): number {
    return this.#cluster.members.length;
  }

  #majority(): number {
    return Math.floor(this.#size() / 2) + 1;
  }

  #names(members: readonly number[]): string {
    return members.map((index) => this.#cluster.member(index).name).join(", ");
  }

  async #between(from: number, to: number): Promise<void> {
    await delay(this.#prng.integer({ from, to }));
  }
}
