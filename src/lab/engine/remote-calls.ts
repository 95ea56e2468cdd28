// Calls from one simulated process to another: a request and a response over the network.
import { addAbortListener } from "node:events";
import { inspect } from "node:util";
import type { Incarnation } from "./incarnation.ts";
import type { PacketLabel, Pipe, VirtualNetwork } from "./network.ts";

/** The connection on which a request is about to be sent. */
export interface CallConnection {
  readonly toServer: Pipe;
  readonly toClient: Pipe;
  /** Resets the caller's end of the connection. Undefined for a reliable connection, which must not lose data. */
  readonly reset: (() => void) | undefined;
}

export interface RemoteOptions {
  /** If true, each call from an app uses its own connection, which may break or time out. */
  readonly isUnreliable?: boolean | undefined;
  readonly sending?: ((wire: CallConnection) => void) | undefined;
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
const INSPECT_OPTIONS = {
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
  breakLength: Infinity,
  compact: true,
};
const SUMMARY_LENGTH_MAX = 120;

/** Makes calls to one server process. */
export class RemoteCalls {
  readonly #network: VirtualNetwork;
  readonly #server: Incarnation;
  readonly #options: RemoteOptions;
  readonly #connections = new WeakMap<Incarnation, CallConnection>();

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
    const wire = mayBreak ? this.#connect(caller, reset) : this.#reliableConnection(caller);
    const answer = (settle: () => void, text: string): void =>
      wire.toClient.sendFrom(server, () => caller.deliver(settle), this.#hashAndLabel(`${name} response`, text));
    const serve = (): void =>
      void execute().then(
        (result) => answer(() => resolve(result), inspect(result, INSPECT_OPTIONS)),
        (error) => answer(() => reject(error), String(error)),
      );
    this.#options.sending?.(wire);
    wire.toServer.sendFrom(
      caller,
      () => server.deliver(serve),
      this.#hashAndLabel(name, inspect(request, INSPECT_OPTIONS)),
    );

    const timeOut = (): void => reject(new ConnectionError("read", "ETIMEDOUT"));
    const timer = mayBreak ? caller.after(TIMEOUT_MS, timeOut) : undefined;
    const listener = signal && addAbortListener(signal, () => reject(signal.reason));
    const removeDeathListener = server.onDeath(() => wire.toClient.send(reset));
    try {
      return await promise;
    } finally {
      timer?.cancel();
      listener?.[Symbol.dispose]();
      removeDeathListener();
    }
  }

  #reliableConnection(caller: Incarnation): CallConnection {
    const wire = this.#connections.get(caller) ?? this.#connect(caller, undefined);
    this.#connections.set(caller, wire);
    return wire;
  }

  #connect({ name }: Incarnation, reset: CallConnection["reset"]): CallConnection {
    const host = this.#server.name;
    return { toServer: this.#network.pipe(name, host), toClient: this.#network.pipe(host, name), reset };
  }

  /** Adds a message to the hash, and returns its label. */
  #hashAndLabel(message: string, content: string): () => PacketLabel[] {
    this.#network.timeline.addToHash(`${message} ${content}`);
    return () => [{ message, summary: content.slice(0, SUMMARY_LENGTH_MAX) }];
  }
}
