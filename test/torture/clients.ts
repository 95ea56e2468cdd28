// The torture test's single-key clients. Each sends one operation at a time and records the result. Every written value
// is unique, so the store's history shows whether each write took effect.
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../src/base/index.ts";
import type { KeyValueInput, KeyValueOutput, Operation } from "../../src/lab/checker/index.ts";
import type { Request, Response } from "./callers/caller.ts";
import { type Addresses, type Library, openCaller } from "./callers/libraries.ts";
import type { AcknowledgedWrite } from "./outages.ts";

export type RecordedOperation = Operation<KeyValueInput, KeyValueOutput>;

/** Each deletion also puts a unique value under this prefix in the same transaction, which identifies its revision. */
export const MARKER_PREFIX = "deletion/";
export const KEY_PREFIX = "key/";

export interface LoadOptions {
  readonly clients: number;
  readonly keys: number;
  readonly addresses: Addresses;
  /** Returns a separate random number generator for each client. */
  readonly prngOf: (client: number) => Prng;
  /** How long a client waits for a response. */
  readonly timeoutMs: number;
}

const LIBRARY_BY_TURN: readonly Library[] = ["thin", "typed", "thin", "etcd3"];
const PAUSE_AFTER_FAILURE_MS = 20;

/** Runs the clients, and records their operations and the times at which writes were acknowledged. */
export class Load {
  readonly history: RecordedOperation[] = [];
  readonly acknowledged: AcknowledgedWrite[] = [];
  /** The unique value that identifies each write in the store's history. For a deletion, this is the marker's value. */
  readonly marks = new Map<RecordedOperation, string>();
  readonly #options: LoadOptions;
  readonly #running: Promise<void>[] = [];
  /** For each client, when it sent the last request that got a response. */
  readonly #servedAt = new Map<string, number>();
  #stopped = false;
  #unknown = 0;
  #written = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
  }

  /** Operations with an unknown outcome. */
  get unknown(): number {
    return this.#unknown;
  }

  start(): void {
    for (let client = 0; client < this.#options.clients; client++) this.#running.push(this.#client(client));
  }

  /** Stops the clients after their current operations. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  /** The clients that got no response to a request that they sent after this time. */
  unservedSince(time: number): readonly string[] {
    return [...this.#servedAt].filter(([, sentAt]) => sentAt < time).map(([process]) => process);
  }

  async #client(number: number): Promise<void> {
    const { prngOf, keys, timeoutMs, addresses } = this.#options;
    const prng = prngOf(number);
    const library = LIBRARY_BY_TURN[number % LIBRARY_BY_TURN.length] ?? "thin";
    const caller = openCaller(library, addresses, { first: number, timeoutMs });
    const process = `client ${number} (${library})`;
    this.#servedAt.set(process, 0);
    let known: string | null = null;
    while (!this.#stopped) {
      if (!(await caller.connect())) continue;
      const mark = `v${++this.#written}`;
      const request = requestOf(prng, { key: `${KEY_PREFIX}${prng.integer({ from: 1, to: keys })}`, known, mark });
      const invokedAt = performance.now();
      const response = await caller.call(request);
      this.#record({ process, request, invokedAt, response, mark });
      if (response === undefined) await delay(PAUSE_AFTER_FAILURE_MS);
      else if (response.found !== undefined) known = response.found;
    }
    await caller.close();
  }

  #record({ process, request, invokedAt, response, mark }: Performed): void {
    const at = performance.now();
    if (response === undefined && request.kind === "get") return; // a failed read does not affect linearizability
    if (response !== undefined) this.#servedAt.set(process, invokedAt);
    const input = inputOf(request, response);
    const returned = response && { at, output: outputOf(request, response), revision: response.revision };
    const operation: RecordedOperation = { process, input, invokedAt, returned };
    this.history.push(operation);
    if (input.kind !== "get") this.marks.set(operation, mark);
    if (response === undefined) this.#unknown++;
    else if (input.kind !== "get") this.acknowledged.push({ sentAt: invokedAt, at });
  }
}

interface Performed {
  readonly process: string;
  readonly request: Request;
  readonly invokedAt: number;
  readonly response: Response | undefined;
  readonly mark: string;
}

function requestOf(prng: Prng, { key, known, mark }: Choice): Request {
  const dice = prng.integer({ from: 0, to: 99 });
  if (dice < 40) return { kind: "get", key };
  if (dice < 75) return { kind: "put", key, value: mark };
  if (dice < 93) return { kind: "cas", key, from: known, to: mark };
  return { kind: "delete", key, marker: { key: `${MARKER_PREFIX}${key}`, value: mark } };
}

interface Choice {
  readonly key: string;
  /** The value that the client read last. */
  readonly known: string | null;
  readonly mark: string;
}

/** A failed compare-and-set is recorded as a read, because it returns the current value. */
function inputOf(request: Request, response: Response | undefined): KeyValueInput {
  if (response?.found !== undefined) return { kind: "get", key: request.key };
  return request.kind === "delete" ? { kind: "delete", key: request.key } : request;
}

function outputOf(request: Request, { found }: Response): KeyValueOutput {
  if (found !== undefined) return found;
  return request.kind === "cas" ? true : undefined;
}
