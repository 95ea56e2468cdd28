// Failure detection for one connection. It distinguishes a hung server from a slow one, without exceeding the server's
// ping rate limit. In this file, an "answer" is any part of an RPC response, as opposed to a ping acknowledgement.
//
// A hung process keeps its connections open, so only silence shows it. When a response is outstanding and nothing has
// arrived for `pingAfterMs`, the server is pinged. If nothing arrives within `silentAfterMs` after that, it is declared
// silent.
//
// The timer belongs to the connection, not to a call: bytes from the server reset it, but a cancellation doesn't.
// Otherwise calls with short timeouts would never detect a hung server. With `pingAfterMs` 300 and `silentAfterMs` 500:
//
//     0 ms   call 1 is sent
//   200 ms   call 1 is cancelled, and call 2 is sent
//   300 ms   ping
//   800 ms   the server is silent
//
// etcd closes a connection that pings too often, with all calls on it. It always accepts the first ping after an
// answer. It accepts a further ping only while a stream is open, and PING_PAUSE_MS after the previous one. Between two
// answers, it tolerates two pings that break this rule.
//
// The client sends at most one such early ping, and only for a request that follows a ping:
//
//      0 ms   only a watch is open; a routine ping is sent and acknowledged
//     50 ms   the server hangs
//    100 ms   a call is sent
//    400 ms   early ping; a regular one would have to wait until 5000 ms
//    900 ms   the server is silent
//
// The second tolerated ping is a safety margin. An answer and a ping may cross on the wire. The client then counts its
// next ping as the first one after that answer, but the server counts it as the second.

/** What the client is waiting to receive from the server, from most to least urgent. */
export type Owed =
  /** A response that is due promptly, such as the response to a unary call. */
  | "answers"
  /** The first response on a new stream, while other streams are already open. */
  | "start"
  /** Events on open watches, which may never come. */
  | "events"
  | "nothing";

export interface LivenessOptions {
  /** The server is pinged when a response is outstanding for this long. */
  readonly pingAfterMs: number;
  /** A server that sends nothing for this long after a ping is silent. */
  readonly silentAfterMs: number;
}

export interface LivenessVerdict {
  readonly verdict: "fine" | "ping" | "silent";
  /** The delay until `judge` must be called again, or Infinity if no check is needed until the next request. */
  readonly againMs: number;
}

/** etcd's minimum interval between pings (GRPCKeepAliveMinTime). It tolerates two violations. */
const PING_PAUSE_MS = 5000;
/** A connection with nothing but watches is pinged this often. */
const WATCH_PING_MS = 6000;
/** Multiplies `silentAfterMs` while only watches are waiting, because a false alarm makes every watcher reconnect. */
const WATCH_TIMEOUT_FACTOR = 4;
const URGENCY: Readonly<Record<Owed, number>> = { nothing: 0, events: 1, start: 2, answers: 3 };
const AT_REST: LivenessVerdict = { verdict: "fine", againMs: Number.POSITIVE_INFINITY };

/** The failure detector's state machine. It has no timers: the caller supplies all times from one monotonic clock. */
export class Liveness {
  readonly #options: LivenessOptions;
  /** The most urgent response that has been outstanding since the server's last bytes. Cancelled calls count, too. */
  #outstanding: Owed = "nothing";
  /** When the last bytes arrived, or a more urgent response became outstanding. */
  #quietSinceMs: number;
  /** When the server became overdue and was pinged. It is reset to undefined when any data arrives. */
  #suspectedAtMs: number | undefined;
  #isPingPending = false;
  /** When the last ping was sent or acknowledged, unless an answer has arrived since. */
  #pingedAtMs: number | undefined;
  /** The state of the one early ping allowed between two answers. It becomes "due" when a request follows a ping. */
  #earlyPing: "unused" | "due" | "used" = "unused";

  constructor(options: LivenessOptions, nowMs: number) {
    this.#options = options;
    this.#quietSinceMs = nowMs;
  }

  /** Whether the server is overdue, and has sent nothing since it was pinged. */
  get isSuspected(): boolean {
    return this.#suspectedAtMs !== undefined;
  }

  /** Records that a request was sent. Returns the delay in milliseconds until `judge` must be called. */
  began(nowMs: number, owed: Owed = "answers"): number {
    if (this.#pingedAtMs !== undefined && this.#earlyPing === "unused") this.#earlyPing = "due";
    if (URGENCY[owed] > URGENCY[this.#outstanding]) {
      this.#outstanding = owed;
      this.#quietSinceMs = nowMs;
      this.#suspectedAtMs = undefined;
    }
    return Math.max(0, this.#overdueAtMs() - nowMs);
  }

  /**
   * Records that data has arrived. `isAnswer` is true if the data includes part of an RPC response, and `isPingPending`
   * is true if a ping is still unacknowledged.
   */
  received(
    nowMs: number,
    { isAnswer, isPingPending = false }: { readonly isAnswer: boolean; readonly isPingPending?: boolean },
  ): void {
    this.#outstanding = "nothing";
    this.#quietSinceMs = nowMs;
    this.#suspectedAtMs = undefined;
    const isPingAcknowledged = this.#isPingPending && !isPingPending;
    if (isAnswer) {
      this.#pingedAtMs = undefined;
      this.#earlyPing = "unused";
    } else if (isPingAcknowledged && this.#pingedAtMs !== undefined) {
      // Measure the ping interval from the acknowledgement, because the server may have read the ping late.
      this.#pingedAtMs = nowMs;
    }
    this.#isPingPending = isPingPending;
  }

  /**
   * Returns whether the server's rate limit allows a ping now, and if so, records the ping as sent. `open` is the most
   * urgent response that an open stream is waiting for.
   */
  takePing(nowMs: number, open: Owed): boolean {
    if (nowMs < this.#nextPingAtMs(open)) return false;
    if (this.#earlyPing === "due") {
      // If a regular ping is allowed by now, the early ping remains available.
      const isEarly = nowMs < this.#regularPingAtMs(open);
      this.#earlyPing = isEarly ? "used" : "unused";
    }
    this.#pingedAtMs = nowMs;
    this.#isPingPending = true;
    return true;
  }

  /** Decides whether to wait, to ping, or to declare the server silent. `open` is as for `takePing`. */
  judge(nowMs: number, open: Owed): LivenessVerdict {
    // Any data from the server clears `#outstanding`, even if other streams are still waiting. Restore it for them.
    if (URGENCY[open] > URGENCY[this.#outstanding]) this.#outstanding = open;
    if (this.#outstanding === "nothing") return AT_REST;
    const { silentAfterMs } = this.#options;
    if (this.#suspectedAtMs !== undefined) {
      const timeoutMs = this.#outstanding === "answers" ? silentAfterMs : silentAfterMs * WATCH_TIMEOUT_FACTOR;
      const leftMs = this.#suspectedAtMs + timeoutMs - nowMs;
      return leftMs <= 0 ? { verdict: "silent", againMs: 0 } : { verdict: "fine", againMs: leftMs };
    }
    const needsPing = !this.#isPingPending;
    const pingAllowedAtMs = needsPing ? this.#nextPingAtMs(open) : 0;
    const leftMs = Math.max(this.#overdueAtMs(), pingAllowedAtMs) - nowMs;
    if (leftMs > 0) return { verdict: "fine", againMs: leftMs };
    this.#suspectedAtMs = nowMs;
    if (needsPing && this.takePing(nowMs, open)) return { verdict: "ping", againMs: silentAfterMs };
    // An earlier ping is still unacknowledged, so wait for that one.
    return { verdict: "fine", againMs: silentAfterMs };
  }

  /** Returns the time at which a server that stays quiet should be pinged. */
  #overdueAtMs(): number {
    return this.#quietSinceMs + (this.#outstanding === "events" ? WATCH_PING_MS : this.#options.pingAfterMs);
  }

  /** Returns the earliest time for the next ping, early or regular. 0 means immediately. */
  #nextPingAtMs(open: Owed): number {
    return this.#earlyPing === "due" ? 0 : this.#regularPingAtMs(open);
  }

  /** Returns the earliest time for a ping that obeys etcd's rule. 0 means immediately, and Infinity never. */
  #regularPingAtMs(open: Owed): number {
    if (this.#pingedAtMs === undefined) return 0;
    return open === "nothing" ? Number.POSITIVE_INFINITY : this.#pingedAtMs + PING_PAUSE_MS;
  }
}
