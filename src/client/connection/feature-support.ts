// A client's guess whether its cluster has a feature that etcd and earlier releases lack.
import { performance } from "../real-time.ts";

/** After a refusal, the cluster is tried again after this time, which doubles: it may be new, or being upgraded. */
const RETRY_MS = { first: 1000, last: 60_000 };

export class FeatureSupport {
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #retryMs = RETRY_MS.first;

  /** Whether the next request should use the feature. */
  get isLikely(): boolean {
    return performance.now() >= this.#retryAtMs;
  }

  /** The cluster has refused a request because it lacks the feature. */
  refused(): void {
    if (!this.isLikely) return;
    this.#retryAtMs = performance.now() + this.#retryMs;
    this.#retryMs = Math.min(RETRY_MS.last, 2 * this.#retryMs);
  }
}
