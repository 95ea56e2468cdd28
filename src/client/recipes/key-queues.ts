// The queues in which a client's updates of one key wait for each other, so that they don't conflict.
//
// A timeout that began with each call would fail the end of a long queue that works well. One that began with each
// turn would make the last of 20 calls wait through 20 timeouts in an outage. So a call's timeout covers the time in
// which its queue waits for an answer, and restarts with each answer. With a timeout of 2 s:
//
//   0.0 s   A reads, and gets no answer; B joins the queue
//   0.5 s   C joins
//   2.0 s   A fails. B has no time left, and fails unsent. C reads, with a timeout of 0.5 s
//
// A program's function runs between an answer and the next request, so its time never counts. Waiting calls need no
// timers: the calls before them have earlier deadlines.
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Connection } from "../connection/connection.ts";
import { IndeterminateError, isOutage } from "../errors.ts";
import { performance } from "../real-time.ts";
import { within } from "../within.ts";

/** The requests of a queue since its last answer. */
interface Silence {
  /** When the first was made. Undefined: there has been none. */
  sinceMs?: number | undefined;
  /** Their last failure. */
  outage?: RpcError | undefined;
}

interface Queue {
  /** Resolves when all calls in it have ended their turns. */
  readonly last: Promise<true>;
  readonly silence: Silence;
}

export class KeyQueues {
  readonly #connection: Connection;
  readonly #queues = new Map<string, Queue>();

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Whether a call has its turn for this name. */
  has(name: string): boolean {
    return this.#queues.has(name);
  }

  /**
   * Runs `action` after the earlier turns of this name, or as soon as the signal is aborted or the client is closed. In
   * that case `action` must notice this itself.
   */
  async run<T>(name: string, signal: AbortSignal | undefined, action: (turn: QueueTurn) => Promise<T>): Promise<T> {
    const connection = this.#connection;
    const joinedMs = performance.now();
    const { last: before, silence = {} } = this.#queues.get(name) ?? {};
    const { promise: over, resolve: end } = Promise.withResolvers<void>();
    const last = Promise.all([before, over]).then((): true => {
      if (this.#queues.get(name)?.last === last) this.#queues.delete(name);
      return true;
    });
    this.#queues.set(name, { last, silence });
    const signals = [signal, connection.ended];
    try {
      const isHead = before === undefined || (await within(before, { timeMs: Number.POSITIVE_INFINITY, signals }));
      // A cancelled call runs beside the head, and must not start the others' timeout.
      return await action(new QueueTurn({ connection, silence: isHead ? silence : {}, joinedMs, signals, end }));
    } finally {
      end();
    }
  }
}

interface Place {
  readonly connection: Connection;
  readonly silence: Silence;
  readonly joinedMs: number;
  readonly signals: readonly (AbortSignal | undefined)[];
  readonly end: () => void;
}

/** A call's place at the head of its queue. */
export class QueueTurn {
  readonly #place: Place;

  constructor(place: Place) {
    this.#place = place;
  }

  /** Lets the next call proceed before this one has settled. */
  end(): void {
    this.#place.end();
  }

  /**
   * The rest of this call's timeout; undefined: all of it. Throws RpcError if nothing is left, which is never an
   * IndeterminateError.
   */
  leftMs(): number | undefined {
    const { connection, silence, joinedMs } = this.#place;
    if (silence.sinceMs === undefined) return undefined;
    const leftMs = Math.max(silence.sinceMs, joinedMs) + connection.requestTimeoutMs - performance.now();
    if (leftMs > 0) return leftMs;
    // The failure of an earlier call says more than a timeout would.
    const { code = "deadline-exceeded", message = "context deadline exceeded" } = silence.outage ?? {};
    throw new RpcError(code, message);
  }

  /** Makes a request with the rest of the timeout, and notes for the whole queue whether it was answered. */
  async ask<Answer>(request: (timeoutMs: number | undefined) => Promise<Answer>): Promise<Answer> {
    const { silence } = this.#place;
    let timeoutMs = this.leftMs();
    silence.sinceMs ??= performance.now();
    try {
      if (timeoutMs !== undefined) timeoutMs = await this.#afterSignIn(timeoutMs);
      const answer = await request(timeoutMs);
      this.#answered();
      return answer;
    } catch (error) {
      if (!(error instanceof RpcError) || error instanceof IndeterminateError || error.code === "cancelled")
        throw error;
      if (isOutage(error)) silence.outage = error;
      else this.#answered();
      throw error;
    }
  }

  /** A request's own timeout doesn't cover its sign-in. Returns what is left of `timeoutMs`. */
  async #afterSignIn(timeoutMs: number): Promise<number | undefined> {
    const { connection, signals } = this.#place;
    const token = connection.token();
    if (token !== undefined) await within(token, { timeMs: performance.now() + timeoutMs, signals });
    return this.leftMs();
  }

  #answered(): void {
    Object.assign(this.#place.silence, { sinceMs: undefined, outage: undefined });
  }
}
