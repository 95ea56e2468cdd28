// The backoff of `update` and `transaction` after a conflict.
//
// Without a backoff, each success makes all other writers fail and retry immediately: 20 workers needed nine attempts
// per change.
//
// Backing off doesn't help against increments, which never conflict and so never pause. Instead, members briefly hold
// back a counter's increments after repeated conflicts (db/member/increment-holds.ts). A long pause would miss that
// opportunity, so a call that has read a counter makes one quick retry before each long pause.
import { addToCounter } from "../../base/index.ts";
import { warnOnce } from "../arguments.ts";
import { abortedError } from "../errors.ts";
import type { KeyValue } from "../kv/key-value.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";
import type { KvClient } from "./recipe-client.ts";

const PAUSE_MS_MAX = 2000;
/** The maximum pause before a quick retry. It is well below the time for which a member holds back increments. */
const QUICK_PAUSE_MS_MAX = 100;
/** A call emits a warning when it has lasted this long and has had this many conflicts. */
const WARN_AFTER = { ms: 10_000, conflicts: 5 };

/** Whether the key's value is an integer that `client.increment` could add to. */
function isCounter({ value }: KeyValue): boolean {
  // `addToCounter` returns either the sum, or a string that says why the addition is impossible.
  return typeof addToCounter(value, 0) === "number";
}

/** The pauses between the attempts of one call. Create it immediately before the first attempt. */
export class ConflictBackoff {
  readonly #client: KvClient;
  readonly #method: string;
  readonly #signal: AbortSignal | undefined;
  readonly #callBeganMs = performance.now();
  #attemptBeganMs = this.#callBeganMs;
  #conflicts = 0;
  #exponent = 1;
  #wasLastRetryQuick = false;
  #hasWarned = false;

  constructor(client: KvClient, method: string, signal: AbortSignal | undefined) {
    this.#client = client;
    this.#method = method;
    this.#signal = signal;
  }

  /**
   * Pauses after a conflict, for a random time whose limit is proportional to the failed attempt's duration and grows
   * exponentially. `reads` are the existing keys that the attempt has read. Rejects if the signal is aborted; closing
   * the client only ends the pause.
   */
  async pause(reads: readonly KeyValue[]): Promise<void> {
    const signal = this.#signal;
    const nowMs = performance.now();
    const counter = reads.find(isCounter);
    this.#conflicts++;
    const isProlonged = this.#conflicts >= WARN_AFTER.conflicts && nowMs - this.#callBeganMs >= WARN_AFTER.ms;
    // The warning suggests passing a signal or draining the counter, so skip it if neither would help.
    const adviceApplies = signal === undefined || counter !== undefined;
    if (isProlonged && adviceApplies) this.#warn(counter ?? reads[0]);

    let limitMs = Math.min(PAUSE_MS_MAX, (nowMs - this.#attemptBeganMs) * 2 ** this.#exponent);
    const isLongPause = limitMs > QUICK_PAUSE_MS_MAX;
    const isQuickRetry = counter !== undefined && isLongPause && !this.#wasLastRetryQuick;
    this.#wasLastRetryQuick = isQuickRetry;
    if (isQuickRetry) limitMs = QUICK_PAUSE_MS_MAX;
    else this.#exponent++;
    const timeMs = nowMs + Math.random() * limitMs;
    await within(undefined, { timeMs, signals: [signal, this.#client.connection.ended] });
    if (signal?.aborted) throw abortedError(signal, "the call was aborted while retrying after a write conflict");
    this.#attemptBeganMs = performance.now();
  }

  #warn(read: KeyValue | undefined): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const detail = read === undefined ? "" : ` (it reads ${JSON.stringify(read.keyText)})`;
    warnOnce(
      `${this.#method}: a call has conflicted with other writes for ${WARN_AFTER.ms / 1000} s and is still retrying`,
      () =>
        `${detail}; pass a signal to limit the wait, or drain a busy counter with client.increment(key, { by: -n })`,
    );
  }
}
