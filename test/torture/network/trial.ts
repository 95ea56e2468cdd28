// Runs one network fault: injects it, verifies that it had an effect, heals it, and waits until all clients recover.
import { setTimeout as delay } from "node:timers/promises";
import type { Cluster } from "../../support/cluster/cluster.ts";
import { type Addresses, openCaller } from "../callers/libraries.ts";
import { GAP_MS_MAX, type Period, timeWithoutService } from "../outages.ts";
import type { NetworkFault, Scene } from "./catalogue.ts";
import type { Hosts } from "./hosts.ts";
import { Impairments } from "./impairments.ts";
import { Probe } from "./probe.ts";

/** The groups of probes: thin clients that are each pinned to one member, Keelson's client ("typed"), and etcd3. */
export const VIEWS = ["members", "typed", "etcd3"] as const;

export type View = (typeof VIEWS)[number];

/**
 * Downtime in ms, during the fault and after healing. For "members", this is the time in which no member was available
 * during the fault, and the downtime of the slowest member afterwards. For "typed", it is the worst result of the
 * clients that started at each member. Infinity means that a probe did not recover within the limit.
 */
export type Downtime = Readonly<Record<"during" | "after", Readonly<Record<View, number>>>>;

export interface Trial {
  readonly fault: string;
  /** The number of packets and DNS queries that the fault affected. */
  readonly hits: number;
  readonly downtime: Downtime;
  readonly violations: readonly string[];
}

export interface TrialOptions {
  readonly fault: NetworkFault;
  readonly durationMs: number;
  /** The timeout for the fault to appear in the packet counters, and for clients to recover. */
  readonly limitMs?: number;
  /** Lists additional clients that have had no response since `time`. These clients must also recover. */
  readonly unservedSince?: (time: number) => readonly string[];
}

const PROBE = { value: "small", intervalMs: 100 };
const PROBE_TIMEOUT_MS = 1000;
const LARGE_WRITES = { name: "large writes", value: "x".repeat(1_000_000), intervalMs: 2000 };
const LARGE_WRITE_TIMEOUT_MS = 5000;
/**
 * Service is considered stable once each probe has had this many acknowledgements without a long gap. With fewer
 * writes, etcd3 might never pick a member that is still unreachable.
 */
const STEADY_WRITES = 10;
/** How long to wait for stable service. A timeout is not a violation, because the machine may be busy. */
const STEADY_MS_MAX = 10_000;
const LIMIT_MS = 90_000;
const POLL_MS = 50;

/** The members' URLs, by address and by name. */
export function addressesOf(cluster: Cluster, hosts: Hosts | undefined): Addresses {
  const urls = cluster.clientUrls;
  const named = (url: string, index: number): string =>
    url.replace(new URL(url).hostname, hosts?.members[index]?.name ?? "localhost");
  return { urls, endpoints: urls.map(named) };
}

/** Injects one fault and measures the downtime. All members must be running. */
export async function runTrial(cluster: Cluster, hosts: Hosts, options: TrialOptions): Promise<Trial> {
  const { fault, durationMs, limitMs = LIMIT_MS, unservedSince = () => [] } = options;
  const violations: string[] = [];
  const expectNone = async (
    what: string,
    find: () => readonly string[] | Promise<readonly string[]>,
  ): Promise<void> => {
    const left = await remaining(find, limitMs);
    if (left.length > 0) violations.push(`${fault.name}: ${what} in ${limitMs / 1000} s: ${left.join(", ")}`);
  };
  await using stack = new AsyncDisposableStack();
  const network = stack.adopt(new Impairments(hosts), (impairments) => impairments.clear());
  const probes = startProbes(addressesOf(cluster, hosts));
  const all = Object.values(probes).flat();
  stack.defer(async () => void (await Promise.all(all.map((probe) => probe.stop()))));
  const idle = await remaining(() => unserved(all, 0), LIMIT_MS);
  if (idle.length > 0) throw new Error(`no service before the fault "${fault.name}": ${idle.join(", ")}`);

  const leader = await cluster.leader();
  const beganAt = performance.now();
  // This period excludes the time needed to read the counters, which varies with the load.
  const during = { from: beganAt, to: beganAt + durationMs };
  const due = delay(durationMs);
  await fault.begin(network, sceneOf(hosts, leader, durationMs));
  const impairedAt = performance.now();
  const largeWrites = fault.needsLargeWrites === true ? startLargeWrites(cluster.member(leader).clientUrl) : undefined;
  stack.defer(() => largeWrites?.stop());
  await due;
  let hits = 0;
  await expectNone("no effect", async () => {
    const counts = await network.counts();
    hits = counts.reduce((sum, { count }) => sum + count, 0);
    return counts.filter(({ count }) => count === 0).map(({ name }) => name);
  });
  if (
    fault.stopsWrites === true &&
    all.some(({ acknowledged }) => acknowledged.some(({ sentAt }) => sentAt > impairedAt))
  )
    violations.push(`${fault.name}: a write was acknowledged without a majority`);

  void largeWrites?.stop(); // awaited on disposal, because the last write may block until healing
  await network.heal();
  const healedAt = performance.now();
  await expectNone("no service after healing", () => [...unserved(all, healedAt), ...unservedSince(healedAt)]);
  if (violations.length === 0) await remaining(() => unsteady(all, healedAt), STEADY_MS_MAX);
  return { fault: fault.name, hits, violations, downtime: downtimeOf(probes, during, healedAt) };
}

type Probes = Readonly<Record<View, readonly Probe[]>>;

/** Starts new clients for each trial, so that a typed client is connected to every member when the fault begins. */
function startProbes(addresses: Addresses): Probes {
  const { urls } = addresses;
  const start = (name: string, library: Parameters<typeof openCaller>[0], to: Addresses, first = 0): Probe =>
    new Probe(openCaller(library, to, { first, timeoutMs: PROBE_TIMEOUT_MS }), { ...PROBE, name });
  return {
    members: urls.map((url, index) => start(`m${index + 1}`, "thin", { ...addresses, urls: [url] })),
    typed: urls.map((_, index) => start(`the typed client that began at m${index + 1}`, "typed", addresses, index)),
    etcd3: [start("etcd3", "etcd3", addresses)],
  };
}

function startLargeWrites(url: string): Probe {
  const caller = openCaller("thin", { urls: [url], endpoints: [url] }, { first: 0, timeoutMs: LARGE_WRITE_TIMEOUT_MS });
  return new Probe(caller, LARGE_WRITES);
}

function sceneOf({ members, hub }: Hosts, position: number, durationMs: number): Scene {
  const [leader, follower, ...others] = [...members.slice(position), ...members.slice(0, position)];
  if (leader === undefined || follower === undefined) throw new RangeError("network faults need two members or more");
  return { leader, follower, followers: [follower, ...others], members, all: [...members, hub], durationMs };
}

/** Polls until `find` returns an empty list or `limitMs` has passed. Returns the last result. */
async function remaining(
  find: () => readonly string[] | Promise<readonly string[]>,
  limitMs: number,
): Promise<readonly string[]> {
  const deadline = performance.now() + limitMs;
  for (;;) {
    const found = await find();
    if (found.length === 0 || performance.now() > deadline) return found;
    await delay(POLL_MS);
  }
}

function unserved(probes: readonly Probe[], since: number): readonly string[] {
  return probes.filter(({ acknowledged }) => (acknowledged.at(-1)?.sentAt ?? -1) < since).map(({ name }) => name);
}

function unsteady(probes: readonly Probe[], since: number): readonly string[] {
  const isSteady = ({ acknowledged }: Probe): boolean => {
    const times = acknowledged.filter(({ sentAt }) => sentAt >= since).map(({ at }) => at);
    const recent = [...times.slice(-STEADY_WRITES), performance.now()];
    return times.length >= STEADY_WRITES && recent.every((at, index) => at - (recent[index - 1] ?? at) <= GAP_MS_MAX);
  };
  return probes.filter((probe) => !isSteady(probe)).map(({ name }) => name);
}

function downtimeOf(probes: Probes, during: Period, healedAt: number): Downtime {
  const now = performance.now();
  const worst = (view: View, period: Period): number =>
    Math.max(...probes[view].map(({ acknowledged }) => timeWithoutService(acknowledged, period, now)));
  const ofAnyMember = probes.members.flatMap(({ acknowledged }) => acknowledged);
  const recovery = (view: View): number =>
    unserved(probes[view], healedAt).length > 0 ? Number.POSITIVE_INFINITY : worst(view, { from: healedAt, to: now });
  return {
    during: {
      members: timeWithoutService(ofAnyMember, during, now),
      typed: worst("typed", during),
      etcd3: worst("etcd3", during),
    },
    after: { members: recovery("members"), typed: recovery("typed"), etcd3: recovery("etcd3") },
  };
}
