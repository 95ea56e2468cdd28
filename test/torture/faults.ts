// The faults of a cluster under load: members are killed and started again, stopped for a while, cut off, replaced by
// fresh ones, and told to defragment.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../src/base/index.ts";
import type { Cluster } from "../support/cluster/cluster.ts";
import { Channel } from "../support/wire/channel.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import type { Fault } from "./outages.ts";
import { replaceMember } from "./replace.ts";

/** How often each fault was made. */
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
  /** Told of each fault as it begins. */
  readonly onFault: (fault: Fault, what: string) => void;
  /**
   * Makes one network fault and heals it, if the members have hosts of their own. It takes the place of the proxies'
   * partitions.
   */
  readonly impairNetwork?: (() => Promise<void>) | undefined;
}

/** Makes faults until `kills` members were killed; then everything runs again. */
export async function makeFaults(
  cluster: Cluster,
  options: FaultOptions & { readonly kills: number },
): Promise<FaultCounts> {
  const faults = new Faults(cluster, options);
  // Whatever the seed, each run has these.
  await faults.replace();
  await faults.defragment();
  while (faults.counts.kills < options.kills) await faults.next();
  await faults.end();
  return faults.counts;
}

/** Makes `count` faults of the network, and no others. */
export async function makeNetworkFaults(
  cluster: Cluster,
  options: FaultOptions & { readonly count: number },
): Promise<FaultCounts> {
  const faults = new Faults(cluster, options);
  while (faults.counts.partitions < options.count) await faults.partition();
  await faults.end();
  return faults.counts;
}

/** Makes faults for so long; then everything runs again. */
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

  /** Replaces a member by a fresh one. */
  async replace(): Promise<void> {
    await this.#allReady();
    const index = this.#any();
    this.counts.replacements++;
    this.#tell("replace one", `replace ${this.#names([index])}`);
    await replaceMember(this.#cluster, index);
  }

  /** One member rewrites its store while it serves requests. */
  async defragment(): Promise<void> {
    const index = this.#any();
    this.counts.defragmentations++;
    this.#tell("defragment", `defragment ${this.#names([index])}`);
    const channel = await Channel.connect(this.#cluster.member(index).clientUrl).catch(() => undefined);
    if (channel === undefined) return; // it may be on its way up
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
    // The next fault may come before they serve again, but as a rule the cluster shall do some work in between.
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

  /** The leader if one is found at once. */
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
