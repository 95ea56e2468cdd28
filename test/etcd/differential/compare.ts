// Runs a sequence on two servers and reports the first difference.
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { AnyMessage } from "../../support/wire/messages.ts";
import { isAmbiguousValidationError } from "./exceptions.ts";
import type { Call, Operation } from "./operations.ts";
import { type NormalizedResponse, SENTINEL_KEY, type Side } from "./side.ts";

/** Two servers: `left` is the reference. */
export interface Pair {
  readonly left: Side;
  readonly right: Side;
}

/** The first pair of responses that differ. */
export interface Difference {
  /** The index of the operation after which the difference appeared. */
  readonly at: number;
  readonly what: string;
  readonly left: NormalizedResponse;
  readonly right: NormalizedResponse;
}

/** The result of running one sequence. */
export interface SequenceResult {
  readonly difference: Difference | undefined;
  /** The number of responses that were compared. */
  readonly answers: number;
}

/** How long to wait for two watch streams to become equal. */
export const WATCH_TIMEOUT_MS = 3000;
/** A shorter wait for use during shrinking, where a false positive does little harm. */
export const SHRINKING_TIMEOUT_MS = 150;
/** How long to let watchers catch up. etcd syncs watchers with an old start revision every 100 ms. */
const SYNC_MS = 250;
/** At the end both streams must be silent for this long, because unexpected watch events may still arrive. */
const SILENCE_MS = 5;

/** The reads that follow each sequence: all keys at the current and several old revisions, and all leases. */
const FINAL_LOOK: readonly Call[] = [
  { kind: "call", rpc: "Range", request: { key: "\0", range_end: "\0" } },
  ...[3, 6, 9, 14, 20].map((revision): Call => {
    return { kind: "call", rpc: "Range", request: { key: "\0", range_end: "\0", revision } };
  }),
  { kind: "call", rpc: "LeaseLeases", request: {} },
];

/** Runs `operations` on both servers, from an empty store. */
export async function runSequence(
  pair: Pair,
  operations: readonly Operation[],
  { isShrinking = false } = {},
): Promise<SequenceResult> {
  await prepare(pair);
  const run = new Run(pair, isShrinking ? SHRINKING_TIMEOUT_MS : WATCH_TIMEOUT_MS);
  for (const [at, operation] of operations.entries()) {
    const difference = await run.step(operation, at);
    if (difference !== undefined) return { difference, answers: run.answers };
  }
  const difference = await run.finish(operations.length - 1);
  return { difference, answers: run.answers };
}

/** Empties both servers, and brings them to the same revision. */
export async function prepare({ left, right }: Pair): Promise<void> {
  await Promise.all([left.recover(), right.recover()]);
  const revisions = await Promise.all([left.clear(), right.clear()]);
  const revision = Math.max(10, ...revisions) + 3;
  await Promise.all([left.begin(revision), right.begin(revision)]);
}

class Run {
  readonly #pair: Pair;
  readonly #timeoutMs: number;
  #answers = 0;
  /** Whether a watcher may still be catching up with the current revision. */
  #isCatchingUp = false;
  #hasWatched = false;
  /** The highest start revision of any watcher, and the most recently observed store revision. */
  #latestStart = 0;
  #revision = 0;

  constructor(pair: Pair, timeoutMs: number) {
    this.#pair = pair;
    this.#timeoutMs = timeoutMs;
  }

  get answers(): number {
    return this.#answers;
  }

  async step(operation: Operation, at: number): Promise<Difference | undefined> {
    if (operation.kind === "watch") return this.#watch(operation, at);
    if (this.#pair.left.compactsAtRecreation(operation)) return undefined;
    // The effect of a compaction on a watcher depends on its progress, so let all watchers catch up first.
    const compacts = operation.kind === "call" && operation.rpc === "Compact";
    const early = compacts ? await this.#settle(at) : undefined;
    if (early !== undefined) return early;
    const [left, right] = await this.#both((side) => side.run(operation));
    if (compacts && "header" in left && "header" in right)
      await this.#both(async (side) => side.noteCompaction(operation));
    return this.#compare({ at, what: "response", left, right, operation });
  }

  async finish(at: number): Promise<Difference | undefined> {
    const watched = await this.#settle(at);
    if (watched !== undefined) return watched;
    for (const operation of FINAL_LOOK) {
      const [left, right] = await this.#both((side) => side.run(operation));
      const what = `at the end: ${JSON.stringify(operation.request)}`;
      const difference = this.#compare({ at, what, left, right, operation });
      if (difference !== undefined) return difference;
    }
    return undefined;
  }

  async #watch(operation: Extract<Operation, { kind: "watch" }>, at: number): Promise<Difference | undefined> {
    const { request } = operation;
    // Let watchers catch up first. The events before a cancellation depend on the watcher's progress, and a progress
    // request gets a response only if the watchers are up to date.
    const isTimed =
      request.progress_request !== undefined || (request.cancel_request !== undefined && this.#isCatchingUp);
    const early = isTimed ? await this.#settle(at) : undefined;
    if (early !== undefined) return early;
    // While a watcher waits for a future revision, etcd 3.4.23 responds to a progress request, but newer releases and
    // Keelson do not.
    if (request.progress_request !== undefined && this.#latestStart > this.#revision) return undefined;
    // etcd 3.5 ignores progress requests once a compaction has cancelled one of the stream's watchers. etcd 3.4.23 and
    // Keelson respond to them.
    if (request.progress_request !== undefined && this.#pair.left.watch.hasLost) return undefined;
    const start = Number(request.create_request?.start_revision ?? 0);
    this.#latestStart = Math.max(this.#latestStart, this.#pair.left.revisionOf(start));
    this.#isCatchingUp ||= start !== 0;
    await this.#both((side) => side.runWatch(request));
    this.#hasWatched = true;
    return undefined;
  }

  /** Waits until both watch streams have delivered all their events, and compares them. */
  async #settle(at: number): Promise<Difference | undefined> {
    if (!this.#hasWatched) return undefined;
    const { left, right } = this.#pair;
    if (this.#isCatchingUp) await delay(SYNC_MS);
    this.#isCatchingUp = false;
    await this.#both(async (side) => {
      const wanted = side.watch.sentinels + 1;
      this.#revision = Number((await side.mustCall("Put", { key: SENTINEL_KEY })).header?.revision);
      await side.watch.reached(wanted);
    });
    const deadline = performance.now() + this.#timeoutMs;
    for (;;) {
      const same = isDeepStrictEqual(left.watch.said, right.watch.said);
      if (same) await delay(SILENCE_MS);
      if (same && isDeepStrictEqual(left.watch.said, right.watch.said)) break;
      if (performance.now() > deadline) break;
      await Promise.race([left.watch.changed(50), right.watch.changed(50)]);
    }
    const [leftSaid, rightSaid] = firstDifference(left.watch.said, right.watch.said);
    return this.#compare({ at, what: "watch stream", left: leftSaid, right: rightSaid });
  }

  #compare({ operation, ...difference }: Difference & { readonly operation?: Operation }): Difference | undefined {
    this.#answers++;
    const { left, right } = difference;
    if (isSame(left, right)) return undefined;
    return operation !== undefined && isAmbiguousValidationError(operation, [left, right]) ? undefined : difference;
  }

  #both<T>(run: (side: Side) => Promise<T>): Promise<[T, T]> {
    return Promise.all([run(this.#pair.left), run(this.#pair.right)]);
  }
}

/**
 * Compares two responses. A lease's remaining TTL may differ by 2 s, because the servers read it at different times.
 */
export function isSame(left: NormalizedResponse, right: NormalizedResponse): boolean {
  if (isDeepStrictEqual(left, right)) return true;
  const { TTL: leftTtl, ...leftRest } = left as AnyMessage;
  const { TTL: rightTtl, ...rightRest } = right as AnyMessage;
  const hasRemaining = "grantedTTL" in leftRest && typeof leftTtl === "number" && typeof rightTtl === "number";
  return hasRemaining && Math.abs(leftTtl - rightTtl) <= 2 && isDeepStrictEqual(leftRest, rightRest);
}

/** Returns an excerpt of each watch transcript, starting at the first message that differs. */
function firstDifference(left: AnyMessage, right: AnyMessage): [AnyMessage, AnyMessage] {
  for (const id of new Set([...Object.keys(left), ...Object.keys(right)])) {
    if (isDeepStrictEqual(left[id], right[id])) continue;
    const [leftList, rightList] = [left[id] ?? [], right[id] ?? []] as [readonly AnyMessage[], readonly AnyMessage[]];
    if (!Array.isArray(leftList) || !Array.isArray(rightList)) return [left, right];
    const at = leftList.findIndex((message, index) => !isDeepStrictEqual(message, rightList[index]));
    const from = at === -1 ? leftList.length : at;
    const cut = (list: readonly AnyMessage[]): AnyMessage => ({
      watch: id,
      message: from,
      is: list.slice(from, from + 2),
    });
    return [cut(leftList), cut(rightList)];
  }
  return [{}, {}];
}
