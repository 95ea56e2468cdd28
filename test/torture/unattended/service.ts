// Simulates a Kubernetes Service, which probes its pods and routes clients to the ready ones. Reports a violation if
// ready pods belong to different clusters.
import { setTimeout as delay } from "node:timers/promises";
import type { Pod } from "./pod.ts";

const PROBE_MS = 250;

export class Service {
  readonly #pods: () => readonly Pod[];
  readonly #violate: (text: string) => void;
  readonly #ready = new Set<Pod>();
  readonly #probing = new Set<Pod>();
  /** The ID of the first cluster that became ready. A ready pod with any other cluster ID indicates a split brain. */
  #clusterId: string | undefined;
  #turn = 0;

  constructor(pods: () => readonly Pod[], violate: (text: string) => void) {
    this.#pods = pods;
    this.#violate = violate;
  }

  /** Returns the next ready pod in round-robin order, or undefined if no pod is ready. */
  next(): Pod | undefined {
    const ready = this.#pods().filter((pod) => this.#ready.has(pod));
    return ready[this.#turn++ % Math.max(1, ready.length)];
  }

  /** Stops routing to a pod, as Kubernetes does when the pod is deleted. */
  withdraw(pod: Pod): void {
    this.#ready.delete(pod);
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A pod that hangs must not delay the probes of the others.
      for (const pod of this.#pods().filter((each) => !this.#probing.has(each))) void this.#probe(pod);
      await delay(PROBE_MS);
    }
  }

  async #probe(pod: Pod): Promise<void> {
    this.#probing.add(pod);
    const { pid } = pod;
    const status = (await pod.isReady()) ? await pod.call("maintenance/status").catch(() => undefined) : undefined;
    this.#probing.delete(pod);
    if (status === undefined || pid === undefined || pod.pid !== pid) return this.withdraw(pod);
    this.#ready.add(pod);
    const id = status.header.cluster_id;
    this.#clusterId ??= id;
    if (id !== this.#clusterId) this.#violate(`two clusters: ${pod.name} is ready in ${id}, not in ${this.#clusterId}`);
  }
}
