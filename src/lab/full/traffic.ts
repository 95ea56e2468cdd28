// Intercepts the traffic of a run's clients. It records failed unary calls, and reports outgoing requests so that
// faults can be injected while those requests are pending.

import type { Duplex } from "node:stream";
import type { Prng } from "../../base/index.ts";
import { type Client, type ConnectionOptions, IndeterminateError, RpcError } from "../../client/index.ts";
import { connectionOf } from "../../client/internal/index.ts";
import { currentIncarnation, type SeedRun } from "../engine/index.ts";
import type { FailedCall } from "./evidence.ts";

export interface TrafficOptions extends Partial<ConnectionOptions> {
  /** Unary calls wait at a member without a leader, as those of etcd's clients do by default. */
  readonly waitsForLeader?: boolean;
  /** Unary calls carry this deadline, which the member enforces, as those of gRPC's own clients do. */
  readonly memberTimeoutMs?: number | undefined;
  /** Receives each new connection. */
  readonly opened?: (link: ClientLink) => void;
}

/** A request that its client is about to write. */
export interface OutgoingRequest {
  readonly member: string;
  readonly link: ClientLink;
}

export interface TrafficObserver {
  readonly failed: (call: FailedCall) => void;
  readonly reset: () => void;
}

interface LinkObserver extends Pick<TrafficObserver, "reset"> {
  /** Called before each packet after the handshake. Most such packets are requests. */
  readonly sending: () => void;
}

/** An HTTP/2 frame of 8 bytes and type 7, on stream 0. It names no last stream and no error. */
const GOAWAY = Uint8Array.of(0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

export class ClientTraffic {
  /** Each listener receives a sample of the requests, and runs in the process that sends the request. */
  readonly listeners = new Set<(request: OutgoingRequest) => void>();
  /**
   * Maps substrings to delays in ms. The first attempt of the next idempotent write that contains the substring is
   * delayed, as if by a proxy, so that its retry overtakes it.
   */
  readonly firstAttemptDelays = new Map<string, number>();
  readonly #run: SeedRun;
  readonly #random: Prng;
  readonly #observer: TrafficObserver;
  readonly #callsByMethod = new Map<string, number>();

  constructor(run: SeedRun, observer: TrafficObserver) {
    this.#run = run;
    this.#random = run.random("traffic");
    this.#observer = observer;
  }

  /** Creates a client in the calling process. */
  connect({ waitsForLeader = false, memberTimeoutMs, opened, ...options }: TrafficOptions): Client {
    let isSampled = false;
    const client = this.#run.client(options, (socket) => {
      const member = String(Reflect.get(socket, "remoteAddress"));
      const sending = (): void => {
        if (!isSampled) return;
        isSampled = false;
        for (const listener of this.listeners) listener({ member, link });
      };
      const link = new ClientLink(socket, { sending, reset: this.#observer.reset });
      opened?.(link);
    });
    const connection = connectionOf(client);
    const request = connection.request.bind(connection);
    const duplex = connection.duplex.bind(connection);
    const canPause = currentIncarnation()?.kind === "app";
    const overrides = {
      ...(waitsForLeader && { requireLeader: false }),
      ...(memberTimeoutMs !== undefined && { metadata: { "grpc-timeout": `${memberTimeoutMs}m` } }),
    };
    connection.duplex = (method, call) => {
      isSampled ||= this.#sample(method.name);
      return duplex(method, call);
    };
    connection.request = (path, message, call) => {
      isSampled ||= this.#sample(`${path} ${call.kind}`);
      const invokedAt = this.#run.nowMs;
      const delayMs = call.kind === "idempotent write" ? this.#takeDelay(message) : undefined;
      if (delayMs !== undefined) {
        call.onUnknown?.();
        const arrive = () => request(path, message, { kind: "write" }).catch(() => undefined);
        void this.#run.sleep(delayMs).then(arrive);
      }
      const answer = request(path, message, { ...call, ...overrides });
      answer.catch((error: unknown) => {
        if (!(error instanceof RpcError)) return; // its caller fails the run
        this.#observer.failed({
          path,
          kind: call.kind,
          hasCredentials: options.credentials !== undefined,
          timeoutMs: canPause ? Number.POSITIVE_INFINITY : (call.timeoutMs ?? connection.requestTimeoutMs),
          invokedAt,
          at: this.#run.nowMs,
          code: error.code,
          message: error.message,
          isIndeterminate: error instanceof IndeterminateError,
        });
      });
      return answer;
    };
    return client;
  }

  #takeDelay(message: Uint8Array): number | undefined {
    const [text = "", delayMs] = [...this.firstAttemptDelays].find(([one]) => Buffer.from(message).includes(one)) ?? [];
    this.firstAttemptDelays.delete(text);
    return delayMs;
  }

  /** Prefers methods that are seldom called. Otherwise nearly all faults would hit gets. */
  #sample(method: string): boolean {
    const calls = (this.#callsByMethod.get(method) ?? 0) + 1;
    this.#callsByMethod.set(method, calls);
    return this.#random.chance(Math.min(1, 2 / Math.sqrt(calls)));
  }
}

/** The client's end of a connection, with the faults that it can suffer. */
export class ClientLink {
  readonly #socket: Duplex;
  readonly #observer: LinkObserver;
  #packetsLeft = Number.POSITIVE_INFINITY;
  #hasReceived = false;
  #isGoAwayDue = false;

  constructor(socket: Duplex, observer: LinkObserver) {
    this.#observer = observer;
    this.#socket = socket;
    const push = socket.push.bind(socket);
    const write = socket.write.bind(socket);
    socket.push = (bytes) => {
      this.#hasReceived = true;
      if (this.#packetsLeft-- > 0) return push(bytes);
      this.reset();
      return false;
    };
    socket.write = (bytes: Uint8Array) => {
      if (this.#hasReceived && socket.writableLength === 0) observer.sending();
      const packet = this.#isGoAwayDue ? Buffer.concat([GOAWAY, bytes]) : bytes;
      this.#isGoAwayDue = false;
      return write(packet);
    };
  }

  reset(): void {
    if (this.#socket.destroyed) return;
    this.#observer.reset();
    this.#socket.destroy(Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET", syscall: "read" }));
  }

  /** Delivers this many more packets, and then resets the connection. Pass Infinity to cancel the reset. */
  resetAfter(packets: number): void {
    this.#packetsLeft = packets;
  }

  /** Makes the member reject the outgoing request and all later requests, as a draining proxy does. */
  refuseStreams(): void {
    this.#isGoAwayDue = true;
  }

  /** Delays all further data from the member by `ms`. */
  delayAnswers(ms: number): void {
    const socket = this.#socket;
    const push = socket.push.bind(socket);
    socket.push = (bytes) => {
      currentIncarnation()?.after(ms, () => {
        if (!socket.destroyed) push(bytes);
      });
      return true;
    };
  }

  /** Holds back all further requests. */
  blockRequests(): void {
    this.#socket.cork();
  }

  /** Holds back data from the member until the returned function is called. Requests still reach the member. */
  stall(): () => void {
    this.#socket.pause();
    return () => void this.#socket.resume();
  }
}
