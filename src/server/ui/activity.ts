// A member's activity in the last few minutes, for the web UI. Requests only increment counters, which are stored
// once per second.

import { monotonicMs } from "../../db/adapters/index.ts";
import type { Method } from "../../db/api/index.ts";
import { COUNTED_CALLS } from "./counted-calls.ts";
import type { ActivitySample, LinkChange, RoleChange } from "./status.ts";

/** The retention period, slightly longer than the time window of the web UI. */
const RETENTION_MS = 310_000;
const ROLE_CHANGES_MAX = 1000;
/** Four buckets for each doubling, from 1/16 ms to over an hour: the error is at most 19 %. */
const BUCKETS = 104;

/** The part of a replica that is observed. */
export interface ObservedReplica {
  readonly role: Exclude<RoleChange["role"], "learner">;
  readonly isLearner: boolean;
  readonly term: number;
  readonly leader: string | undefined;
}

export class Activity {
  readonly #counts = { reads: 0, writes: 0 };
  readonly #latencies = new Uint32Array(BUCKETS);
  readonly #syncs = { count: 0, ms: 0 };
  #seconds: ActivitySample[] = [];
  #roleChanges: RoleChange[] = [];
  #links: LinkChange[] = [];
  #leaderHeardAt: number | undefined;
  readonly #connected = new Set<string>();

  /** A call has succeeded. */
  handled({ path }: Pick<Method, "path">, ms: number): void {
    const call = COUNTED_CALLS.get(path);
    if (call === undefined) return;
    this.#counts[call.kind]++;
    if (!call.isTimed) return;
    const bucket = Math.min(BUCKETS - 1, Math.max(0, Math.floor(4 * Math.log2(ms * 16))));
    this.#latencies[bucket] = (this.#latencies[bucket] ?? 0) + 1;
  }

  /** The log was synced. */
  synced(seconds: number): void {
    this.#syncs.count++;
    this.#syncs.ms += seconds * 1000;
  }

  /** A peer's message has arrived. */
  received({ from }: { readonly from: string }): void {
    if (from === this.#roleChanges.at(-1)?.leader) this.#leaderHeardAt = monotonicMs();
  }

  /** Records any change of role, term or leader. Call it after every event loop iteration. */
  observe(replica: ObservedReplica): void {
    const last = this.#roleChanges.at(-1);
    const { term, leader } = replica;
    const role = replica.isLearner ? "learner" : replica.role;
    if (last?.term === term && last.leader === leader && last.role === role) return;
    this.#roleChanges.push({ at: monotonicMs(), role, term, leader, leaderHeardAt: this.#leaderHeardAt });
    this.#leaderHeardAt = undefined;
    if (this.#roleChanges.length > ROLE_CHANGES_MAX) this.#roleChanges.shift();
  }

  /** Call it once per second, with the members that currently respond. */
  endSecond(connected: readonly string[]): void {
    const at = monotonicMs();
    const { count, ms } = this.#syncs;
    this.#seconds.push({
      at,
      ...this.#counts,
      latencies: this.#takeLatencies(),
      ...(count > 0 && { syncMs: ms / count }),
    });
    Object.assign(this.#counts, { reads: 0, writes: 0 });
    Object.assign(this.#syncs, { count: 0, ms: 0 });
    this.#recordLinkChanges(connected, at);
    this.#discardBefore(at - RETENTION_MS);
  }

  /** Whether another member responded at the end of the last second. */
  isConnected(member: string): boolean {
    return this.#connected.has(member);
  }

  /** Returns the samples of the last `count` seconds. */
  seconds(count: number): readonly ActivitySample[] {
    return count <= 0 ? [] : this.#seconds.slice(-count);
  }

  get roleChanges(): readonly RoleChange[] {
    return this.#roleChanges;
  }

  get links(): readonly LinkChange[] {
    return this.#links;
  }

  #takeLatencies(): ActivitySample["latencies"] {
    const found: (readonly [number, number])[] = [];
    for (const [bucket, count] of this.#latencies.entries()) {
      if (count > 0) found.push([Number((2 ** ((bucket + 1) / 4) / 16).toPrecision(3)), count]);
    }
    this.#latencies.fill(0);
    return found;
  }

  #recordLinkChanges(connected: readonly string[], at: number): void {
    for (const member of new Set([...this.#connected, ...connected])) {
      const isConnected = connected.includes(member);
      if (isConnected === this.#connected.has(member)) continue;
      this.#links.push({ at, member, isConnected });
      if (isConnected) this.#connected.add(member);
      else this.#connected.delete(member);
    }
  }

  /** Keeps the last role change before the retained period, which gives the state at its beginning. */
  #discardBefore(before: number): void {
    const kept = this.#seconds.findIndex(({ at }) => at >= before);
    if (kept > 0) this.#seconds = this.#seconds.slice(kept);
    const begin = this.#roleChanges.findLastIndex(({ at }) => at <= before);
    if (begin > 0) this.#roleChanges = this.#roleChanges.slice(begin);
    this.#links = this.#links.filter(({ at }) => at >= before);
  }
}
