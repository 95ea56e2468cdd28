// The torture test's multi-key clients. They run transactions that compare and change a pair of keys, and they read all
// keys with linearizable and serializable reads.
import type { Prng } from "../../src/base/index.ts";
import type { Channel } from "../support/wire/channel.ts";
import type { Message } from "../support/wire/messages.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import { Connection } from "./connection.ts";

export const PAIR_PREFIX = "pair/";
const PAIR_END = "pair0";
const KEYS = 4;

/** The values of the existing keys. */
export type Contents = ReadonlyMap<string, string>;

/** The result of reading all keys. */
export interface WholeRead {
  readonly kind: "read" | "serializable";
  readonly contents: Contents;
}

/** A transaction that applies `changes` if the keys match `expected`. Undefined values mean absent or deleted keys. */
export interface Transaction {
  readonly kind: "transaction";
  readonly mark: string;
  readonly expected: ReadonlyMap<string, string | undefined>;
  readonly changes: ReadonlyMap<string, string | undefined>;
  readonly succeeded: boolean;
}

/** An operation that received a response. Times are in ms. */
export interface Answered {
  readonly operation: WholeRead | Transaction;
  readonly revision: number;
  readonly sentAt: number;
  readonly at: number;
  /** Identifies the connection between one client and one member. */
  readonly connection: string;
}

export interface PairOptions {
  readonly clients: number;
  readonly urls: readonly string[];
  readonly prngOf: (client: number) => Prng;
  readonly timeoutMs: number;
}

/** Runs the multi-key clients and records their responses. */
export class PairLoad {
  readonly answered: Answered[] = [];
  /** The intended changes of every transaction that was sent, by the unique value (`mark`) that it writes. */
  readonly sent = new Map<string, Transaction["changes"]>();
  readonly #options: PairOptions;
  readonly #running: Promise<void>[] = [];
  #stopped = false;

  constructor(options: PairOptions) {
    this.#options = options;
  }

  start(): void {
    for (let client = 0; client < this.#options.clients; client++) this.#running.push(this.#client(client));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
  }

  async #client(number: number): Promise<void> {
    const prng = this.#options.prngOf(number);
    const connection = new Connection(this.#options.urls, number);
    let known: Contents = new Map();
    while (!this.#stopped) {
      const channel = await connection.channel();
      if (channel === undefined) continue;
      const sentAt = performance.now();
      const dice = prng.integer({ from: 0, to: 99 });
      const done =
        dice < 50
          ? await this.#change(channel, prng, known)
          : await this.#read(channel, dice < 80 ? "serializable" : "read");
      if (done === undefined) {
        connection.next();
        continue;
      }
      const at = performance.now();
      this.answered.push({ ...done, sentAt, at, connection: `client ${number}, connection ${connection.count}` });
      if (done.operation.kind !== "transaction") known = done.operation.contents;
    }
    connection.close();
  }

  async #read(channel: Channel, kind: WholeRead["kind"]): Promise<Done | undefined> {
    const request = { key: PAIR_PREFIX, range_end: PAIR_END, serializable: kind === "serializable" };
    const answer = await callRpc(channel, "Range", request, { timeoutMs: this.#options.timeoutMs });
    if (!answer.ok) return undefined;
    const { header, kvs = [] } = answer.response;
    const contents = new Map(kvs.map(({ key = "", value = "" }) => [key, value]));
    return { operation: { kind, contents }, revision: Number(header?.revision ?? 0) };
  }

  async #change(channel: Channel, prng: Prng, known: Contents): Promise<Done | undefined> {
    const [first, second] = prng.shuffle(Array.from({ length: KEYS }, (_, index) => `${PAIR_PREFIX}${index}`));
    if (first === undefined || second === undefined) return undefined;
    const mark = `t${this.sent.size + 1}`;
    const expected = new Map([first, second].map((key) => [key, known.get(key)]));
    const changes = new Map([
      [first, mark],
      [second, prng.chance(0.3) ? undefined : mark],
    ]);
    this.sent.set(mark, changes);
    const request = { compare: [...expected].map(compareOf), success: [...changes].map(requestOf) };
    const answer = await callRpc(channel, "Txn", request, { timeoutMs: this.#options.timeoutMs });
    if (!answer.ok) return undefined;
    const succeeded = answer.response.succeeded === true;
    return {
      operation: { kind: "transaction", mark, expected, changes, succeeded },
      revision: Number(answer.response.header?.revision ?? 0),
    };
  }
}

type Done = Pick<Answered, "operation" | "revision">;

function compareOf([key, value]: readonly [string, string | undefined]): Message<"Compare"> {
  return value === undefined ? { key, result: 0, target: 0, version: 0 } : { key, result: 0, target: 3, value };
}

function requestOf([key, value]: readonly [string, string | undefined]): Message<"RequestOp"> {
  return value === undefined ? { request_delete_range: { key } } : { request_put: { key, value } };
}
