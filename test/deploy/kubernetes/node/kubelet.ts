// A fake kubelet that serves all nodes. It runs the pods that the scheduler has placed, from the built image, and
// serves their logs.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import https from "node:https";
import { NODE_ADDRESS } from "./network.ts";
import type { Pod } from "./pod-spec.ts";
import { type NodeParts, PodWorker } from "./pod-worker.ts";

const NODES = 5;
const PORT = 10250;

interface KubeletOptions extends NodeParts {
  /** Any certificate: the API server doesn't verify it. */
  readonly certificateFiles: { readonly cert: string; readonly key: string };
  readonly onFailure: (error: unknown) => void;
}

export class Kubelet implements AsyncDisposable {
  readonly #options: KubeletOptions;
  /** The workers by pod UID, in start order. They are kept after a pod is deleted, so that its log stays available. */
  readonly #workers = new Map<string, PodWorker>();
  readonly #pods: ReadonlyMap<string, Pod>;
  readonly #server: https.Server;
  #isStopped = false;

  constructor(options: KubeletOptions) {
    const { cert, key } = options.certificateFiles;
    this.#options = options;
    this.#pods = options.api.mirror<Pod>("/api/v1/pods", (pod, isDeleted) => this.#sync(pod, isDeleted));
    this.#server = https.createServer(
      { cert: readFileSync(cert), key: readFileSync(key) },
      ({ url = "" }, response) => {
        const [, namespace, name] = /^\/containerLogs\/([^/]+)\/([^/]+)\//.exec(url) ?? [];
        const worker = this.workersIn(namespace).findLast(({ metadata }) => metadata.name === name);
        response.writeHead(worker === undefined ? 404 : 200).end(worker?.log);
      },
    );
  }

  async registerNodes(): Promise<void> {
    await once(this.#server.listen(PORT, NODE_ADDRESS), "listening");
    for (let number = 1; number <= NODES; number++) {
      const name = `node-${number}`;
      await this.#options.api.call("POST", "/api/v1/nodes", {
        metadata: { name, labels: { "kubernetes.io/hostname": name } },
        status: {
          capacity: { cpu: "16", memory: "64Gi", pods: "110" },
          conditions: [{ type: "Ready", status: "True" }],
          addresses: [{ type: "InternalIP", address: NODE_ADDRESS }],
          daemonEndpoints: { kubeletEndpoint: { Port: PORT } },
        },
      });
    }
  }

  /** The pods that exist now, by name. */
  podsIn(namespace: string): readonly Pod[] {
    const pods = [...this.#pods.values()].filter(({ metadata }) => metadata.namespace === namespace);
    return pods.sort((a, b) => a.metadata.name.localeCompare(b.metadata.name));
  }

  /** Returns the workers of all pods that have ever run in the namespace. */
  workersIn(namespace: string | undefined): readonly PodWorker[] {
    return [...this.#workers.values()].filter(({ metadata }) => metadata.namespace === namespace);
  }

  workerOf({ metadata }: Pod): PodWorker {
    return this.#workers.get(metadata.uid) ?? assert.fail(`the pod ${metadata.name} has not started`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    this.#server.close().closeAllConnections();
    await Promise.allSettled([...this.#workers.values()].map((worker) => worker.terminate(0)));
  }

  #sync(pod: Pod, isDeleted: boolean): void {
    const { uid, deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
    const { onFailure } = this.#options;
    if (pod.spec.nodeName === undefined || this.#isStopped) return;
    if (!this.#workers.has(uid)) {
      const worker = new PodWorker(pod, this.#options);
      worker.finished.catch(onFailure);
      this.#workers.set(uid, worker);
    }
    if (isDeleted || deletionTimestamp !== undefined)
      this.workerOf(pod)
        .terminate(isDeleted ? 0 : deletionGracePeriodSeconds)
        .catch(onFailure);
  }
}
