// Calls from one simulated process to another: a request and a response over the network.
import { addAbortListener } from "node:events";
import { inspect } from "node:util";
import type { Incarnation } from "./incarnation.ts";
import type { PacketLabel, Pipe, VirtualNetwork } from "./network.ts";

/** The connection on which a request is about to be sent. */
export interface Wire {
  readonly forth: Pipe;
  readonly back: Pipe;
  /** Resets the caller's end of the connection. Undefined for a reliable connection, which must not lose data. */
  readonly reset: (() => void) | undefined;
}

export interface RemoteOptions {
  /** If true, each call from an app uses its own connection, which may break or time out. */
  readonly isUnreliable?: boolean | undefined;
  readonly sending?: ((wire: Wire) => void) | undefined;
}

interface RemoteCall<Result> {
  readonly name: string;
  /** The content of the request, for the hash and the trace. */
  readonly request: unknown;
  /** Runs on the server. */
  readonly execute: () => Promise<Result>;
  /** Aborts the caller's wait. The server may still execute the call. */
  readonly signal?: AbortSignal | undefined;
}

/** A failure of a simulated connection, with the code of Node's system error. */
export class ConnectionError extends Error {
  readonly code: string;
  readonly syscall: string;

  constructor(syscall: "connect" | "read", code: string) {
    super(`${syscall} ${code}`);
    this.code = code;
    this.syscall = syscall;
  }
}

const TIMEOUT_MS = 10_000;
const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true };
const SUMMARY_LENGTH_MAX = 120;

/** Makes calls to one server process. */
export class RemoteCalls {
  readonly #network: VirtualNetwork;
  readonly #server: Incarnation;
  readonly #options: RemoteOptions;
  readonly #connections = new WeakMap<Incarnation, Wire>();

  constructor(network: VirtualNetwork, server: Incarnation, options: RemoteOptions) {
    this.#network = network;
    this.#server = server;
    this.#options = options;
  }

  /** Passes on the result or error of `execute`, or rejects with ConnectionError or the signal's reason. */
  async call<Result>(caller: Incarnation, { name, request, execute, signal }: RemoteCall<Result>): Promise<Result> {
    signal?.throwIfAborted();
    const server = this.#server;
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const reset = (): void => caller.deliver(() => reject(new ConnectionError("read", "ECONNRESET")));
    const mayBreak = this.#options.isUnreliable === true && caller.kind === "app";
    const wire = mayBreak ? this.#connect(caller, reset) : this.#reliableWire(caller);
    const answer = (settle: () => void, text: string): void =>
      wire.back.sendFrom(server, () => caller.deliver(settle), this.#describe(`${name} response`, text));
    const serve = (): void =>
      void execute().then(
        (result) => answer(() => resolve(result), inspect(result, IN_FULL)),
        (error) => answer(() => reject(error), String(error)),
      );
    this.#options.sending?.(wire);
    wire.forth.sendFrom(caller, () => server.deliver(serve), this.#describe(name, inspect(request, IN_FULL)));

    const timeOut = (): void => reject(new ConnectionError("read", "ETIMEDOUT"));
    const timer = mayBreak ? caller.after(TIMEOUT_MS, timeOut) : undefined;
    const listener = signal && addAbortListener(signal, () => reject(signal.reason));
    const forgetDeath = server.atDeath(() => wire.back.send(reset));
    try {
      return await promise;
    } finally {
      timer?.cancel();
      listener?.[Symbol.dispose]();
      forgetDeath();
    }
  }

  #reliableWire(caller: Incarnation): Wire {
    const wire = this.#connections.get(caller) ?? this.#connect(caller, undefined);
    this.#connections.set(caller, wire);
    return wire;
  }

  #connect({ name }: Incarnation, reset: Wire["reset"]): Wire {
    const host = this.#server.name;
    return { forth: this.#network.pipe(name, host), back: this.#network.pipe(host, name), reset };
  }

  /** Adds a message to the hash, and returns its label. */
  #describe(message: string, content: string): () => PacketLabel[] {
    this.#network.timeline.note(`${message} ${content}`);
    return () => [{ message, summary: content.slice(0, SUMMARY_LENGTH_MAX) }];
  }
}
