// Briefly holds back the increments of a busy counter, so that a compare-and-swap of that counter can succeed.
//
// A compare-and-swap needs a gap between two writes that lasts from its read to its commit. Increments never conflict,
// so they never back off, and a busy counter has no such gap. Every member applies the failed transactions, so all
// members can open a gap at about the same time without exchanging messages:
//
//     0 ms   a compare-and-swap of "n" fails, and each member starts tracking "n"
//     1 ms   an increment of "n" is applied, which shows that "n" is a counter
//   100 ms   the retry fails too (see retry-detector.ts), and each member stops proposing increments of "n"
//   200 ms   the next retry succeeds, and the increments continue
//   500 ms   the cooldown ends, so a further conflict can start another hold
//
// A hold only delays proposals. It is not replicated state, and safety doesn't depend on it. A held increment is
// proposed even if its client has timed out: like any call with an unknown outcome, it may apply after later calls.
import type { Clock } from "../../base/index.ts";
import type { WithPrincipal } from "../auth/index.ts";
import { type Command, type Compare, keyInterval } from "../mvcc/index.ts";
import type { MemberCommand, MemberCommandResult, ReplicaObserver } from "../replica/index.ts";
import type { WriteGate } from "./replicated-member.ts";
import { RetryDetector } from "./retry-detector.ts";
import { sleep } from "./sleep.ts";

/** The longest duration of a hold. It is far below the request timeout. */
const HOLD_MS_MAX = 500;
/** The cooldown is this many times as long as the hold, so a counter is held for at most a quarter of the time. */
const COOLDOWN_FACTOR = 3;
/** How long a key is tracked after a conflict. Longer than a hold plus its cooldown, and than any client backoff. */
const TRACKING_MS = 5000;
/** These limit the memory for tracked keys. */
const TRACKED_KEYS_MAX = 2048;
const KEY_BYTES_MAX = 4096;

interface TrackedKey {
  readonly retries: RetryDetector;
  lastConflictMs: number;
  /** Whether an increment was applied since tracking began, or since the latest hold began. */
  wasIncremented: boolean;
  /** The latest hold, which may have ended. */
  hold: Hold | undefined;
}

export class IncrementHolds {
  readonly #clock: Clock;
  readonly #isPermitted: (command: Command & WithPrincipal) => boolean;
  /** Ordered by `lastConflictMs`. */
  readonly #keys = new Map<string, TrackedKey>();
  #isStopped = false;

  constructor(clock: Clock, isPermitted: (command: Command & WithPrincipal) => boolean) {
    this.#clock = clock;
    this.#isPermitted = isPermitted;
  }

  /**
   * Returns an observer that tracks conflicts, and forwards all events to `observer`. That must be a plain object,
   * because its methods are copied with a spread.
   */
  observing(observer: ReplicaObserver | undefined): ReplicaObserver {
    return {
      ...observer,
      applied: (command, result) => {
        observer?.applied?.(command, result);
        this.#applied(command, result);
      },
    };
  }

  /** Returns a gate at which an increment waits for at most one hold, before it continues to the `next` gate. */
  before(next: WriteGate | undefined): WriteGate {
    return {
      waitToPropose: (command) => {
        const hold = command.type === "increment" ? this.#find(command.request.key)?.hold : undefined;
        if (hold?.isActive) return hold.ended().then(() => next?.waitToPropose(command));
        return next?.waitToPropose(command);
      },
      refused: (command) => next?.refused(command),
    };
  }

  /** Releases all increments, so that they can finish before the member stops. */
  stop(): void {
    this.#isStopped = true;
    for (const { hold } of this.#keys.values()) hold?.release();
  }

  #applied(command: MemberCommand, result: MemberCommandResult): void {
    if (this.#isStopped || "refused" in result) return;
    if (command.type === "increment" && result.type === "increment") {
      const tracked = this.#find(command.request.key);
      if (tracked === undefined) return;
      tracked.wasIncremented = true;
      tracked.retries.recordIncrement(result.value - command.request.delta);
    }
    if (command.type !== "txn" || result.type !== "txn") return;
    if (result.succeeded && this.#keys.size === 0) return; // no hold to release
    this.#forgetOldKeys();
    const comparisons = command.request.compare
      .filter(expectsUnchangedKey)
      // Only a user who could increment a key may affect its increments.
      .filter(({ key }) => this.#isPermitted({ ...command, type: "increment", request: { key, delta: 0 } }));
    if (result.succeeded) {
      for (const { key } of comparisons) this.#find(key)?.hold?.release();
    } else {
      this.#conflicted(comparisons);
    }
  }

  /** Handles a failed transaction. If it is a retry, starts a hold on the compared keys that are being incremented. */
  #conflicted(comparisons: readonly Compare[]): void {
    const counters: TrackedKey[] = [];
    let isRetry = false;
    for (const comparison of comparisons) {
      const tracked = this.#track(comparison.key);
      if (tracked === undefined) continue;
      const wasReadAgain = tracked.retries.recordFailure(comparison);
      if (!tracked.wasIncremented) continue;
      counters.push(tracked);
      isRetry ||= wasReadAgain;
    }
    if (!isRetry) return;
    // The transaction needs a gap in all of its counters at once, so holding only some of them would not help.
    if (counters.some(({ hold }) => hold?.isCoolingDown)) return;
    for (const counter of counters) {
      if (counter.hold?.isActive) continue;
      counter.hold = new Hold(this.#clock);
      counter.wasIncremented = false;
    }
  }

  /** Records a conflict. Returns undefined if tracking the key would exceed a limit. */
  #track(key: Uint8Array): TrackedKey | undefined {
    if (key.length > KEY_BYTES_MAX) return undefined;
    const name = nameOf(key);
    const tracked = this.#keys.get(name) ?? {
      retries: new RetryDetector(),
      lastConflictMs: 0,
      wasIncremented: false,
      hold: undefined,
    };
    this.#keys.delete(name); // inserting the key again moves it to the end of the map's order
    if (this.#keys.size >= TRACKED_KEYS_MAX) return undefined;
    tracked.lastConflictMs = this.#clock.now();
    this.#keys.set(name, tracked);
    return tracked;
  }

  #forgetOldKeys(): void {
    for (const [name, { lastConflictMs }] of this.#keys) {
      if (this.#clock.now() - lastConflictMs < TRACKING_MS) return;
      this.#keys.delete(name);
    }
  }

  #find(key: Uint8Array): TrackedKey | undefined {
    return this.#keys.size === 0 ? undefined : this.#keys.get(nameOf(key));
  }
}

/** One period in which a key's increments wait, and the cooldown after it. The timer is created on first use. */
class Hold {
  readonly #clock: Clock;
  readonly #released = new AbortController();
  readonly #beginMs: number;
  #endMs: number;
  #ended: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#beginMs = clock.now();
    this.#endMs = this.#beginMs + HOLD_MS_MAX;
  }

  get isActive(): boolean {
    return this.#clock.now() < this.#endMs;
  }

  get isCoolingDown(): boolean {
    const cooldownMs = COOLDOWN_FACTOR * (this.#endMs - this.#beginMs);
    return !this.isActive && this.#clock.now() < this.#endMs + cooldownMs;
  }

  ended(): Promise<void> {
    this.#ended ??= sleep(this.#clock, Math.max(0, this.#endMs - this.#clock.now()), this.#released.signal);
    return this.#ended;
  }

  release(): void {
    this.#endMs = Math.min(this.#endMs, this.#clock.now());
    this.#released.abort();
  }
}

/** Whether an increment makes this comparison fail. "Create if absent" is excluded, because callers don't retry it. */
function expectsUnchangedKey({ target, result, operand, rangeEnd }: Compare): boolean {
  const isRange = rangeEnd !== undefined && rangeEnd.length > 0;
  const expectsAbsentKey = operand === 0; // only an absent key has a version or revision of 0
  if (isRange || result !== "equal" || expectsAbsentKey) return false;
  return target === "mod" || target === "version" || target === "value";
}

/** Converts a key to a string, for use in a Map. */
function nameOf(key: Uint8Array): string {
  return keyInterval(key, undefined).from;
}
