// The load of the endurance test: transactions at full speed on a constant amount of live data. Each writer owns its
// keys and has one transaction in flight, so it knows exactly what the cluster must contain.
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../../src/base/index.ts";
import { type Client, compare, op } from "../../../../src/client/index.ts";
import { counterFault, isNoSpace } from "../writers.ts";

const RETRY_MS = 100;
const RANGE_DELETION_CHANCE = 0.01;
const TTL_SECONDS = 2;
/** The prefix of the keys that expire. */
export const EXPIRING = "expiring/";

interface Shape {
  readonly valueBytes: number;
  readonly putsPerTxn: number;
}

/** The writers share the live data equally. A value of 4,200 bytes wastes the most space in a page. */
const SHAPES: readonly Shape[] = [
  { valueBytes: 100, putsPerTxn: 100 },
  { valueBytes: 300, putsPerTxn: 100 },
  { valueBytes: 1000, putsPerTxn: 1 },
  { valueBytes: 4200, putsPerTxn: 10 },
  { valueBytes: 50_000, putsPerTxn: 20 },
  { valueBytes: 1_000_000, putsPerTxn: 1 },
];

interface Writer extends Shape {
  readonly prefix: string;
  readonly keyCount: number;
  /** The number of applied transactions, which is also the version of the writer's counter key. */
  txnCount: number;
  /** For each key that must exist, the number of the transaction that wrote it. */
  readonly expected: Map<string, number>;
}

export interface LoadOptions {
  readonly seed: number;
  readonly liveBytes: number;
  readonly violate: (text: string) => void;
}

export class Load {
  /** The number of acknowledged puts, and the size of their values. */
  puts = 0;
  bytes = 0;
  readonly #client: Client;
  readonly #random: Prng;
  readonly #violate: LoadOptions["violate"];
  readonly #writers: readonly Writer[];
  #activeWriters = 0;
  #state: "running" | "pausing" | "abandoned" = "pausing";

  constructor(client: Client, { seed, liveBytes, violate }: LoadOptions) {
    this.#client = client;
    this.#random = new Prng(seed);
    this.#violate = violate;
    this.#writers = SHAPES.map((shape) => ({
      ...shape,
      prefix: `bulk/${shape.valueBytes}/`,
      keyCount: Math.ceil(liveBytes / SHAPES.length / shape.valueBytes),
      txnCount: 0,
      expected: new Map(),
    }));
  }

  /** Whether the outcome of every transaction is known. */
  get isPaused(): boolean {
    return this.#activeWriters === 0;
  }

  /** Starts the writers, which share `bytesPerSecond` equally. */
  resume(bytesPerSecond = Number.POSITIVE_INFINITY): void {
    this.#state = "running";
    for (const writer of this.#writers) void this.#run(writer, bytesPerSecond / SHAPES.length);
  }

  /** Starts no further transactions. See `isPaused`. */
  pause(): void {
    this.#state = "pausing";
  }

  /** Compares all keys and values with the acknowledged writes. The load must be paused. */
  async verify(): Promise<void> {
    for (const { prefix, valueBytes, expected } of this.#writers) {
      const missing = new Set(expected.keys());
      for await (const { key, value } of this.#client.list(prefix)) {
        const name = Buffer.from(key).toString();
        const txnNumber = expected.get(name);
        if (txnNumber === undefined) this.#violate(`a deleted key below ${prefix} exists again`);
        else if (valueFor(txnNumber, valueBytes).equals(value)) missing.delete(name);
      }
      if (missing.size > 0) this.#violate(`${missing.size} acknowledged writes below ${prefix} are missing`);
    }
  }

  [Symbol.dispose](): void {
    this.#state = "abandoned";
  }

  async #run(writer: Writer, bytesPerSecond: number): Promise<void> {
    this.#activeWriters++;
    while (this.#state === "running") {
      const nextAt = performance.now() + (1000 * writer.putsPerTxn * writer.valueBytes) / bytesPerSecond;
      if (this.#random.chance(RANGE_DELETION_CHANCE)) await this.#deleteRange(writer);
      else await this.#put(writer);
      while (this.#state === "running" && performance.now() < nextAt)
        await delay(Math.min(RETRY_MS, Math.max(1, nextAt - performance.now())));
    }
    this.#activeWriters--;
  }

  async #put(writer: Writer): Promise<void> {
    const { prefix, keyCount, putsPerTxn, valueBytes } = writer;
    const randomKey = (): string => prefix + this.#random.integer({ from: 1, to: keyCount });
    const keys = [...new Set(Array.from({ length: putsPerTxn }, randomKey))];
    const txnNumber = writer.txnCount + 1;
    const value = valueFor(txnNumber, valueBytes);
    await Promise.all([
      this.#commit(
        writer,
        keys.map((key) => op.put(key, value)),
      ),
      this.#putExpiring(prefix + txnNumber),
    ]);
    for (const key of keys) writer.expected.set(key, txnNumber);
    this.puts += keys.length;
    this.bytes += keys.length * valueBytes;
  }

  /** A failure is ignored, because the only check of these keys is that they expire. */
  async #putExpiring(name: string): Promise<void> {
    await this.#client.put(EXPIRING + name, "", { ttlSeconds: TTL_SECONDS }).then(
      () => this.puts++,
      () => undefined,
    );
  }

  /** Deletes the keys whose numbers start with two random digits, which is about 1% of them. */
  async #deleteRange(writer: Writer): Promise<void> {
    const range = writer.prefix + this.#random.integer({ from: 10, to: 99 });
    await this.#commit(writer, [op.delete(range, { prefix: true })]);
    for (const key of writer.expected.keys()) if (key.startsWith(range)) writer.expected.delete(key);
  }

  /** Applies the operations exactly once. A comparison of the writer's counter makes retries safe. */
  async #commit(writer: Writer, operations: readonly ReturnType<typeof op.put | typeof op.delete>[]): Promise<void> {
    const counter = `count/${writer.prefix}`;
    const known = writer.txnCount++;
    const txn = { when: [compare.version(counter, "=", known)], do: [op.put(counter, ""), ...operations] };
    for (let isInDoubt = false; this.#state !== "abandoned"; isInDoubt = true) {
      try {
        const { succeeded } = await this.#client.txn(txn).commit();
        if (succeeded) return;
        const stored = await this.#client.getKey(counter);
        const fault = counterFault({ known, isInDoubt }, stored?.version ?? 0);
        if (fault !== undefined) this.#violate(`${writer.prefix}: ${fault}`);
        return;
      } catch (error) {
        if (isNoSpace(error)) this.#violate("a write failed with NOSPACE, although the live keys fit");
        await delay(RETRY_MS);
      }
    }
  }
}

function valueFor(txnNumber: number, bytes: number): Buffer {
  return Buffer.alloc(bytes, `${txnNumber};`);
}
