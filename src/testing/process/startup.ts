// Detects an app that never starts. With `restart: true`, such an app does nothing, so it would pass every assertion
// about what must not happen.
//
// An app may fail for a while, for example until another app has finished a migration, and any app may exit because of
// a fault. So an app is suspected only if it fails before the first fault, and is cleared by one successful start.
import type { Incarnation } from "../../lab/engine/index.ts";

/** A start that lasts this long is successful, as in Docker's restart policies. */
const STARTED_MS_MAX = 10_000;
/** A start is also successful if it lasts this much longer than twice the failed starts before the first fault. */
const MARGIN_MS = 1000;

/** The outcomes of one app's starts. */
export class Startup {
  /** The number of starts that ended in a failure, and the text of the last one: "exits with status 1". */
  failures = 0;
  lastFailure = "";
  #current: { readonly incarnation: Incarnation; readonly sinceMs: number } | undefined;
  #longestMs = 0;
  /** The longest start that failed before any fault, or undefined if none did. */
  #longestFailureMs: number | undefined;
  #hasSucceeded = false;

  /** Whether the app has failed without a fault, and has not yet had a successful start. */
  get isSuspect(): boolean {
    if (this.#hasSucceeded || this.#longestFailureMs === undefined) return false;
    const startedMs = Math.min(2 * this.#longestFailureMs + MARGIN_MS, STARTED_MS_MAX);
    return Math.max(this.#longestMs, this.#uptimeMs()) < startedMs;
  }

  noteStart(incarnation: Incarnation): void {
    this.#current = { incarnation, sinceMs: incarnation.now() };
    incarnation.onDeath(() => {
      this.#longestMs = Math.max(this.#longestMs, this.#uptimeMs());
      this.#current = undefined;
    });
  }

  /** Notes an exit that shows that the app works, however soon it comes. */
  noteSuccess(): void {
    this.#hasSucceeded = true;
  }

  /** Must be called before the process is killed. */
  noteFailure(text: string, { isAfterFault }: { readonly isAfterFault: boolean }): void {
    this.failures++;
    this.lastFailure = text;
    if (!isAfterFault) this.#longestFailureMs = Math.max(this.#longestFailureMs ?? 0, this.#uptimeMs());
  }

  #uptimeMs(): number {
    return this.#current === undefined ? 0 : this.#current.incarnation.now() - this.#current.sinceMs;
  }
}
