// Calls to the Kubernetes API, and local copies of its objects.
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import type { KubeApiServer } from "../../etcd/clients/kube-apiserver.ts";

const RETRIES = 30;
const RETRY_PAUSE_MS = 1000;

export interface ApiObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
  };
}

export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export class Api {
  readonly #server: KubeApiServer;
  readonly #onFailure: (error: unknown) => void;

  /** `onFailure` receives the errors of watches. */
  constructor(server: KubeApiServer, onFailure: (error: unknown) => void) {
    this.#server = server;
    this.#onFailure = onFailure;
  }

  /**
   * Calls the API, and rejects with ApiError on failure. Like a kubelet, it retries when the server is overloaded,
   * except for POST, which is not idempotent.
   */
  async call<T>(method: string, resource: string, body?: object, retries = RETRIES): Promise<T> {
    const response = await this.#server.request(method, resource, body);
    const [status, answer] = [response.statusCode ?? 0, await text(response)];
    if (method !== "POST" && (status === 429 || status >= 500) && retries > 0)
      return delay(RETRY_PAUSE_MS).then(() => this.call(method, resource, body, retries - 1));
    if (status >= 300) throw new ApiError(status, `${method} ${resource}: ${answer}`);
    return JSON.parse(answer);
  }

  /** The objects of a resource by uid, which a watch keeps up to date. `onChange` runs after each event. */
  mirror<T extends ApiObject>(
    resource: string,
    onChange: (object: T, isDeleted: boolean) => void = () => {},
  ): ReadonlyMap<string, T> {
    const objects = new Map<string, T>();
    const follow = async (): Promise<void> => {
      const response = await this.#server.request("GET", `${resource}?watch=true`);
      for await (const line of createInterface({ input: response })) {
        const { type, object }: { readonly type?: string; readonly object: T } = JSON.parse(line);
        if (type === undefined || type === "ERROR") throw new Error(`the watch of ${resource} failed: ${line}`);
        if (type === "DELETED") objects.delete(object.metadata.uid);
        else objects.set(object.metadata.uid, object);
        onChange(object, type === "DELETED");
      }
      throw new Error(`the watch of ${resource} ended`);
    };
    follow().catch(this.#onFailure);
    return objects;
  }
}

/** The path of an object of the core API. */
export function pathOf(kind: string, { namespace, name }: { readonly namespace: string; readonly name: string }) {
  return `/api/v1/namespaces/${namespace}/${kind}/${name}`;
}
