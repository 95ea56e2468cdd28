// Tracks whether the cluster is likely to support a feature that etcd lacks.
import { performance } from "../real-time.ts";

/**
 * The initial and maximum delay before a rejected feature is tried again. The delay doubles with each rejection.
 * Support can appear later, because the cluster may have just started or may be in the middle of an upgrade.
 */
const RETRY_MS = { initial: 1000, max: 60_000 };

export class FeatureSupport {
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #retryMs = RETRY_MS.initial;

  /** Whether the next request should use the feature. */
  get isLikely(): boolean {
    return performance.now() >= this.#retryAtMs;
  }

  /** Records that the cluster rejected a request because it lacks the feature. Does nothing during a backoff delay. */
  refused(): void {
    if (!this.isLikely) return;
    this.#retryAtMs = performance.now() + this.#retryMs;
    this.#retryMs = Math.min(RETRY_MS.max, 2 * this.#retryMs);
  }
}
