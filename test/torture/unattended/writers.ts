// The write load of the unattended operation test. Each writer increments its own counter with compare-and-set, and
// overwrites a large value in the same transaction. A writer's next comparison therefore reveals any lost or duplicate
// write.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../src/base/index.ts";
import { base64, type GatewayResponse } from "./pod.ts";
import type { Service } from "./service.ts";

const WRITERS = 4;
const RETRY_MS = 50;
export const VALUE_BYTES = 16 * 1024;
/** The large value. The bit flip event searches the WAL for it. */
export const VALUE = "v".repeat(VALUE_BYTES);
const ENCODED_VALUE = base64(VALUE);

/** A writer's view of its counter. */
export interface Counter {
  /** The last count that is known to be stored. */
  readonly known: number;
  /** An earlier attempt to store the next count has an unknown outcome. */
  readonly isInDoubt: boolean;
  /** Set after all volumes were restored: the lowest count that must have survived. Defaults to `known`. */
  readonly restored?: number | undefined;
}

/** The last known count of each writer, by name. */
export type Counts = ReadonlyMap<string, number>;

/**
 * Checks the count that a failed compare-and-set has found. Returns the violation, or undefined if the count is valid.
 */
export function counterFault({ known, isInDoubt, restored = known }: Counter, stored: number): string | undefined {
  if (stored < restored) return `an acknowledged write is lost: the count is ${stored}, expected at least ${restored}`;
  if (stored < known) return undefined;
  return isInDoubt && stored === known + 1 ? undefined : `the count is ${stored}, which was not written after ${known}`;
}

export class Writers {
  acknowledged = 0;
  /** The number of acknowledged writes that were rolled back by restores. */
  rolledBack = 0;
  /** The number of writes that were rejected with NOSPACE. */
  refusedForSpace = 0;
  readonly #service: Pick<Service, "next">;
  readonly #violate: (text: string) => void;
  readonly #pauseMs: number;
  readonly #counts = new Map<string, number>();
  #restored = new Map<string, number>();
  #hurries = 0;

  constructor(service: Pick<Service, "next">, bytesPerSecond: number, violate: (text: string) => void) {
    this.#service = service;
    this.#violate = violate;
    this.#pauseMs = (1000 * WRITERS * VALUE_BYTES) / bytesPerSecond;
  }

  /** Writes without pauses until the result is disposed. */
  hurry(): Disposable {
    this.#hurries++;
    return { [Symbol.dispose]: () => void this.#hurries-- };
  }

  counts(): Counts {
    return new Map(this.#counts);
  }

  /**
   * Allows each writer's counter to be rolled back once, but not below `counts`. Call this while all members are
   * stopped.
   */
  allowLossAfter(counts: Counts): void {
    this.#restored = new Map(counts);
  }

  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(Array.from({ length: WRITERS }, (_, at) => this.#count(`writer${at + 1}`, signal)));
  }

  async #count(name: string, signal: AbortSignal): Promise<void> {
    let counter: Counter = { known: 0, isInDoubt: false };
    this.#counts.set(name, 0);
    while (!signal.aborted) {
      const dueMs = performance.now() + this.#pauseMs;
      // Read this before sending: a request that was already in flight may have been served before the restore.
      const restored = this.#restored.get(name);
      const response = await this.#increment(name, counter.known);
      if (response === undefined) {
        counter = { ...counter, isInDoubt: true };
        await delay(RETRY_MS);
        continue;
      }
      const stored = response.succeeded === true ? counter.known + 1 : countIn(response);
      const fault = response.succeeded === true ? undefined : counterFault({ ...counter, restored }, stored);
      if (fault !== undefined) this.#violate(`${name}: ${fault}`);
      if (response.succeeded === true) this.acknowledged++;
      if (restored !== undefined) {
        this.rolledBack += Math.max(0, counter.known - stored);
        this.#restored.delete(name);
      }
      counter = { known: stored, isInDoubt: false };
      this.#counts.set(name, stored);
      while (this.#hurries === 0 && !signal.aborted && performance.now() < dueMs)
        await delay(Math.min(RETRY_MS, Math.max(1, dueMs - performance.now())));
    }
  }

  /** Increments the counter if its key's version equals `known`. Returns undefined if the request fails. */
  async #increment(name: string, known: number): Promise<GatewayResponse | undefined> {
    const key = base64(`count/${name}`);
    const request = {
      compare: [{ key, target: "VERSION", version: known }],
      success: [
        { request_put: { key, value: base64(String(known + 1)) } },
        { request_put: { key: base64(`load/${name}`), value: ENCODED_VALUE } },
      ],
      failure: [{ request_range: { key } }],
    };
    try {
      return await this.#service.next()?.call("kv/txn", request);
    } catch (error) {
      if (isNoSpace(error)) this.refusedForSpace++;
      return undefined;
    }
  }
}

export function isNoSpace(error: unknown): boolean {
  return messageOf(error).includes("database space exceeded");
}

function countIn({ responses }: GatewayResponse): number {
  return Number(Buffer.from(responses?.[0]?.response_range?.kvs?.[0]?.value ?? "", "base64"));
}
