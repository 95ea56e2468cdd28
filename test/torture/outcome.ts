// The final checks of a torture run: reads every member's store, waits for the watchers, and runs all checkers.
import { setTimeout as delay } from "node:timers/promises";
import type { Cluster } from "../support/cluster/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { Channel } from "../support/wire/channel.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import { earlyExpiries, wrongHolders } from "./lock-verdict.ts";
import { LOCK_PREFIX } from "./locks.ts";
import { pairViolations } from "./pair-verdict.ts";
import { laggingWatcherViolations, violations } from "./verdict.ts";
import type { Watcher } from "./watchers.ts";
import type { Workload } from "./workload.ts";

const CATCH_UP_MS = 20_000;
const EXPIRY_MS = 30_000;
const CHECKS_MAX = 10;

/**
 * Returns all violations of a run. The clients must already have stopped, and the watchers must still be running.
 *
 * A write that timed out can still arrive, for example when TCP retransmits it after a network fault. The stores and
 * watchers would then be compared at different revisions, so the check is repeated if a store changes in the meantime.
 */
export async function verdictOf(cluster: Cluster, workload: Workload): Promise<readonly string[]> {
  const watchers = [...workload.watchers, ...workload.laggingWatchers];
  // A late write cannot explain these violations, so they are kept when the check is repeated.
  const certain = [...(await leasesThatStay(cluster))];
  const readStores = () => Promise.all(cluster.clientUrls.map(contentsOf));
  const observed = highestObservedRevision(workload);
  let stores = await readStores();
  certain.push(...staleReads(stores, observed));
  for (let check = 1; ; check++) {
    const last = Math.max(...stores.map(({ revision }) => revision));
    certain.push(...(await lateWatchers(watchers, last)));
    const found = violationsAt(stores, workload);
    // A long check blocks the peer proxies in this process, which can cause an election.
    const after = await eventually("all members respond", readStores);
    certain.push(...staleReads(after, last));
    const isUnchanged = after.every(({ revision }, member) => revision === stores[member]?.revision);
    if (isUnchanged) return [...certain, ...found];
    if (check === CHECKS_MAX) return [...certain, ...found, "the store kept changing after the clients had stopped"];
    stores = after;
  }
}

function highestObservedRevision({ load, watchers }: Workload): number {
  let highest = Math.max(...watchers.map(({ revision }) => revision));
  for (const { returned } of load.history) highest = Math.max(highest, returned?.revision ?? 0);
  return highest;
}

/** Reports the members that returned an older revision than `observed`, which was known before they were read. */
function staleReads(stores: readonly Contents[], observed: number): readonly string[] {
  return stores.flatMap(({ revision }, member) =>
    revision < observed ? [`member ${member}: a read returned revision ${revision} after revision ${observed}`] : [],
  );
}

/** Runs all checkers. The watchers must have reached the members' final contents. */
function violationsAt(ends: readonly Contents[], workload: Workload): readonly string[] {
  const { load, locks, pairs, compactor, watchers, laggingWatchers } = workload;
  const log = watchers.map(({ events }) => events).sort((left, right) => right.length - left.length)[0] ?? [];
  const stores = ends.map(({ values }) => values);
  const evidence = { history: load.history, marks: load.marks, watchers: watchers.map(({ events }) => events), stores };
  return [
    ...violations(evidence),
    ...laggingWatchers.flatMap((lagging, index) =>
      laggingWatcherViolations(lagging, log, compactor.asked).map((what) => `lagging watcher ${index}: ${what}`),
    ),
    ...earlyExpiries(locks.leases, log, seenFirst(watchers)),
    ...wrongHolders(log),
    ...pairViolations(pairs.answered, pairs.sent, log),
  ];
}

/** Waits for the abandoned leases to expire, and reports any lock keys that remain. */
async function leasesThatStay(cluster: Cluster): Promise<readonly string[]> {
  const deadline = performance.now() + EXPIRY_MS;
  for (;;) {
    const { values } = await contentsOf(cluster.member(0).clientUrl);
    const left = [...values.keys()].filter((key) => key.startsWith(LOCK_PREFIX));
    if (left.length === 0) return [];
    if (performance.now() > deadline) return [`${left.join(", ")}: the abandoned lease did not expire`];
    await delay(100);
  }
}

async function lateWatchers(watchers: readonly Watcher[], last: number): Promise<readonly string[]> {
  const arrived = await Promise.all(watchers.map((watcher) => watcher.catchUp(last, CATCH_UP_MS)));
  return arrived.flatMap((isThere, index) =>
    isThere ? [] : [`watcher ${index} stopped at revision ${watchers[index]?.revision} instead of ${last}`],
  );
}

function seenFirst(watchers: readonly Watcher[]): ReadonlyMap<number, number> {
  const first = new Map<number, number>();
  for (const { seenAt } of watchers) {
    for (const [revision, at] of seenAt) first.set(revision, Math.min(at, first.get(revision) ?? at));
  }
  return first;
}

interface Contents {
  readonly revision: number;
  readonly values: ReadonlyMap<string, string>;
}

/** Reads all keys from a member with a linearizable read. */
async function contentsOf(url: string): Promise<Contents> {
  const channel = await Channel.connect(url);
  const answer = await callRpc(channel, "Range", { key: "\0", range_end: "\0" });
  channel.close();
  if (!answer.ok) throw new Error(`${url}: ${answer.message}`);
  const { header, kvs = [] } = answer.response;
  return { revision: Number(header?.revision), values: new Map(kvs.map(({ key = "", value = "" }) => [key, value])) };
}
