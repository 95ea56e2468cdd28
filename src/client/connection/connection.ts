// A connection to a cluster: unary calls and streams, with sign-in, sent to the member in use.
import { types } from "node:util";
import {
  create,
  type DescMessage,
  type DescMethodBiDiStreaming,
  type DescMethodServerStreaming,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
  toBinary,
} from "@bufbuild/protobuf";
import { RpcError } from "../../protocol/etcd/index.ts";
import { Auth, Maintenance } from "../../protocol/etcd/proto/index.ts";
import type { ResponseListener } from "../../protocol/http2/index.ts";
import { checkLeniently, checkValue, is, isObject, isOn, type OptionRules, rule } from "../arguments.ts";
import { CONCURRENCY_LIMITS, ConcurrencyLimiter } from "../concurrency-limiter.ts";
import { type Endpoint, endpointOf } from "../endpoint.ts";
import { type Environment, environment } from "../environment.ts";
import { type IndeterminateError, rpcErrorOf } from "../errors.ts";
import { CallStream } from "../grpc/call-stream.ts";
import type { Channel } from "../grpc/channel.ts";
import { SpreadQueue } from "../grpc/spread.ts";
import type { CallOutcome } from "../grpc/unary-call.ts";
import { performance } from "../real-time.ts";
import { SharedIntervals } from "../shared-intervals.ts";
import { TlsConnector } from "../tls/tls-connector.ts";
import { type ClientOptions, type ConnectionOptions, connectionOptionsOf, msOf } from "./connection-options.ts";
import { isSameTarget, type MemberLink } from "./dial.ts";
import { FeatureSupport } from "./feature-support.ts";
import { KeyLeaseSupport } from "./key-lease-support.ts";
import { dialerNetwork, type Network, tcpNetwork } from "./network.ts";
import { PAGE_SIZES, type PageSizes } from "./page-sizes.ts";
import { type CleanupRequest, PickFirst } from "./pick-first.ts";
import { openStream, type Request, sendWithRetries } from "./request.ts";
import { headersOf } from "./request-headers.ts";
import { type Credentials, SignIn, type Token } from "./sign-in.ts";

export interface Cancellable {
  /**
   * Cancels the call. A read then rejects with "cancelled"; a write that was already sent rejects with
   * IndeterminateError.
   */
  readonly signal?: AbortSignal | undefined;
}

export interface CallOptions extends Cancellable {
  /**
   * Decides about retries. Reads and idempotent writes are also retried when their outcome is unknown; other writes
   * only if they were certainly not applied.
   */
  readonly kind: "read" | "idempotent write" | "write";
  /** Overrides the connection's `requestTimeoutMs`. Infinity: no timeout. */
  readonly timeoutMs?: number | undefined;
  /**
   * Whether a member without a leader refuses immediately, so that the call is retried elsewhere. Default: true if the
   * answer needs a leader.
   */
  readonly requireLeader?: boolean | undefined;
  /** Additional gRPC metadata, with names in lower case. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

export type RequestOptions = CallOptions & Pick<Request, "onUnknown">;

interface StreamOptions extends Omit<CallOptions, "kind"> {
  readonly owesAnswer?: boolean | undefined;
  readonly bypass?: boolean | undefined;
}

/** The part of a link that a program passes back. Programs' types must not depend on the rest of a channel. */
interface StreamLink extends Omit<MemberLink, "channel" | "text"> {
  readonly channel: { readonly canOpen: boolean; call(...args: Parameters<Channel["call"]>): void };
}

const CALL_OPTIONS: OptionRules<CallOptions> = {
  kind: is.oneOf("read", "idempotent write", "write"),
  timeoutMs: is.milliseconds,
  requireLeader: is.flag,
  metadata: is.object,
  signal: is.signal,
};
const UNARY_METHOD = rule(
  "a unary one, such as KV.method.range",
  (value) => isObject(value) && Reflect.get(value, "methodKind") === "unary",
);

const DIAL_TIMEOUT_MS = 2000;
const REQUEST_TIMEOUT_MS = 10_000;
const KEEP_ALIVE_TIME_MS = 300;
const KEEP_ALIVE_TIMEOUT_MS = 500;
/** The first version of etcd that reports its version only to root. From 3.5.32 on, all users may ask again. */
const DENYING_VERSION = "3.5.28";

export class Connection {
  readonly #members: PickFirst;
  /** For urgent streams that must not wait behind the calls of `#members`. Connects with the first of them. */
  readonly #bypass: PickFirst;
  readonly #dialTimeoutMs: number;
  /** The default timeout of a call. */
  readonly requestTimeoutMs: number;
  /** @internal An answer that takes longer is late. */
  readonly lateAfterMs: number;
  /** @internal The option of that name. */
  readonly holderName: string | undefined;
  /** @internal The simulation whose cluster it reaches. Undefined: it reaches its own endpoints. */
  readonly simulatedIn: Environment | undefined;
  /** @internal Shared by all leases and watchers of this connection. */
  readonly limiters = {
    renewals: new ConcurrencyLimiter(CONCURRENCY_LIMITS),
    watches: new ConcurrencyLimiter(CONCURRENCY_LIMITS),
  };
  /** @internal The timers of its watchers' progress requests. */
  readonly intervals = new SharedIntervals();
  /** @internal */
  readonly keyLeases = new KeyLeaseSupport();
  /** @internal Whether the cluster grants the leases of locks and claims with their puts, and can bar their ids. */
  readonly barrableLeases = new FeatureSupport();
  /** @internal Chooses the id of the lease of each lock and election. Default: a random one. */
  lockLeaseId: (() => bigint) | undefined;
  /** @internal */
  pageSizes: PageSizes = PAGE_SIZES;
  readonly #streamFailures = new SpreadQueue();
  readonly #signIn: SignIn | undefined;
  readonly #end = new AbortController();
  readonly #cleanups = new Set<() => CleanupRequest>();
  readonly #versions = new WeakMap<StreamLink["channel"], Promise<string | undefined>>();

  /**
   * Throws EndpointError for an invalid endpoint, and TlsOptionsError for unusable certificates. Connects with the
   * first call.
   */
  constructor(given: ClientOptions | ClientOptions["endpoints"]) {
    const own = connectionOptionsOf(given);
    const options = redirected(own);
    this.simulatedIn = options === own ? undefined : environment;
    const endpoints = options.endpoints.map((text) => endpointOf(text, { hasTls: options.tls !== undefined }));
    this.#dialTimeoutMs = options.dialTimeoutMs ?? DIAL_TIMEOUT_MS;
    this.requestTimeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    const { credentials } = options;
    this.#signIn = credentials && new SignIn(() => this.#authenticate(credentials));
    this.lateAfterMs = options.dialKeepAliveTimeMs ?? KEEP_ALIVE_TIME_MS;
    this.holderName = options.holderName;
    const dialing = {
      endpoints,
      network: networkFor(endpoints, options),
      dialTimeoutMs: this.#dialTimeoutMs,
      pingAfterMs: this.lateAfterMs,
      silentAfterMs: options.dialKeepAliveTimeoutMs ?? KEEP_ALIVE_TIMEOUT_MS,
    };
    this.#members = new PickFirst(dialing);
    this.#bypass = new PickFirst(dialing);
  }

  /** @internal The token of a stream that is opened now. Undefined without credentials. */
  token(): Token | undefined {
    return this.#signIn?.current();
  }

  /**
   * @internal Whether the error says that `token` is invalid. If so, the next call signs in again, unless another has
   * done so already. Default: the current token.
   */
  refusesToken(error: unknown, token?: Token): boolean {
    return this.#signIn?.refuses(error, token) === true;
  }

  /** Aborted by `close()`. After a failure, the reason is an RpcError. */
  get ended(): AbortSignal {
    return this.#end.signal;
  }

  /**
   * Ends all pending calls. Writes that were sent reject with IndeterminateError, all others with "cancelled". Never
   * throws.
   */
  close(): void {
    this.#end.abort();
    this.#members.close(Array.from(this.#cleanups, (encode) => encode()));
    this.#cleanups.clear();
    this.#bypass.close([]);
  }

  /** @internal Closes the connection because its only member has failed. Calls then name `cause`, and watches throw. */
  fail(cause: Error): void {
    this.#end.abort(new RpcError("cancelled", `the client is closed: ${cause.message}`));
    this.close();
  }

  /**
   * @internal Registers a request for `close()` to send, to remove state that would block other clients, such as a key
   * in a lock's queue. Returns the function that unregisters it.
   */
  atClose<I extends DescMessage>(method: DescMethodUnary<I, DescMessage>, request: MessageInitShape<I>): () => void {
    const cleanup = (): CleanupRequest => ({
      path: pathOf(method),
      message: toBinary(method.input, create(method.input, request)),
      metadata: this.#signIn?.lastMetadata,
    });
    this.#cleanups.add(cleanup);
    return () => void this.#cleanups.delete(cleanup);
  }

  /**
   * Makes a unary call with etcd's own messages.
   * @throws RpcError with the member's answer, "unavailable" if no endpoint could be reached, "deadline-exceeded" or
   * "cancelled".
   * @throws IndeterminateError if the write may have been applied.
   */
  async unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = { kind: "write" },
  ): Promise<MessageShape<O>> {
    checkRequest(method, request);
    checkLeniently("connection.unary", options, CALL_OPTIONS);
    const message = toBinary(method.input, create(method.input, request));
    const requireLeader = isOn(options.requireLeader ?? needsLeader(method, request));
    const key = "key" in request && types.isUint8Array(request.key) ? request.key : undefined;
    // Without a kind, the call must not be repeated.
    const call = { ...options, kind: options.kind ?? "write", timeoutMs: msOf(options.timeoutMs), requireLeader, key };
    return fromBinary(method.output, await this.request(pathOf(method), message, call));
  }

  /**
   * @internal Like `unary`, with a method's path ("/package.Service/Method") and encoded messages. Errors name `key`.
   */
  async request(
    path: string,
    message: Uint8Array,
    options: RequestOptions & { readonly key?: Uint8Array | undefined },
  ): Promise<Uint8Array> {
    const call = (metadata: CallOptions["metadata"], earlier?: IndeterminateError) =>
      sendWithRetries(this.#members, this.#requestOf(path, message, { ...options, metadata }), earlier);
    try {
      return await (this.#signIn?.withToken(options, call) ?? call(options.metadata));
    } catch (error) {
      throw error instanceof RpcError ? namedAfter(error, nameOf(path, options.key)) : error;
    }
  }

  /**
   * @internal Opens a bidirectional stream at the member in use. If it fails, pass the returned `endpoint` to `moveOn`.
   *
   * `owesAnswer`: the member must answer as promptly as it answers a call, or the client switches. Such a stream goes
   * first among the calls that wait for a connection. `bypass`: use a second connection, which carries no calls.
   */
  async duplex<I extends DescMessage, O extends DescMessage>(
    method: DescMethodBiDiStreaming<I, O>,
    options: Pick<CallOptions, "signal" | "metadata"> & {
      readonly requireLeader: boolean;
      readonly owesAnswer?: boolean | undefined;
      readonly bypass?: boolean | undefined;
    },
  ): Promise<{ readonly stream: CallStream<MessageShape<I>, MessageShape<O>>; readonly endpoint: MemberLink }> {
    const { stream, link } = await this.#stream(method, options);
    return { stream, endpoint: link };
  }

  /** @internal Opens a server stream at the member in use. */
  async answers<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageInitShape<I>,
    options: Pick<CallOptions, "signal" | "metadata" | "requireLeader"> = {},
  ): Promise<CallStream<MessageShape<I>, MessageShape<O>>> {
    const { stream } = await this.#stream(method, { requireLeader: false, ...options });
    stream.end(create(method.input, request));
    return stream;
  }

  /**
   * @internal The etcd version that a connection's member reports, or undefined if it reports none. A reported version
   * is cached per connection.
   */
  versionOf(link: StreamLink): Promise<string | undefined> {
    const known = this.#versions.get(link.channel);
    if (known !== undefined) return known;
    const version = this.#askVersion(link).catch(() => undefined); // the response can't be decoded
    this.#versions.set(link.channel, version);
    void version.then((text) => text ?? this.#versions.delete(link.channel)); // the next token may be accepted
    return version;
  }

  async #askVersion(link: StreamLink): Promise<string | undefined> {
    const { status } = Maintenance.method;
    const token = this.token();
    const metadata = await this.#signIn?.metadata({});
    const request = this.#requestOf(pathOf(status), new Uint8Array(0), {
      kind: "read",
      requireLeader: false,
      metadata,
    });
    const ask = ({ channel, endpoint }: StreamLink): Promise<CallOutcome> =>
      new Promise((finished) => {
        channel.call(headersOf({ ...request, endpoint }), request.message, { isMovable: true, finished });
      });
    // Watchers may take all streams of their connection, and keep it open after a GOAWAY. Another connection to that
    // address answers for it.
    const askOther = (other: MemberLink) => (isSameTarget(other, link) ? ask(other) : undefined);
    const outcome = await (link.channel.canOpen ? ask(link) : openStream(this.#members, request, askOther));
    if (outcome === undefined) return undefined;
    if (types.isUint8Array(outcome)) return fromBinary(status.output, outcome).version;
    const refusal = rpcErrorOf(outcome);
    this.refusesToken(refusal, token);
    return refusal.code === "permission-denied" ? DENYING_VERSION : undefined;
  }

  /** @internal Switches away from a member that failed, unless that has happened already. */
  moveOn(endpoint: StreamLink): void {
    this.#members.leave(endpoint);
    this.#bypass.leave(endpoint);
  }

  async #stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodBiDiStreaming<I, O> | DescMethodServerStreaming<I, O>,
    { owesAnswer = false, bypass = false, ...options }: StreamOptions,
  ): Promise<{ readonly stream: CallStream<MessageShape<I>, MessageShape<O>>; readonly link: MemberLink }> {
    const metadata = (await this.#signIn?.metadata(options)) ?? options.metadata;
    const request = this.#requestOf(pathOf(method), new Uint8Array(0), { ...options, metadata, kind: "read" });
    const codec = {
      encode: (message: MessageShape<I>) => toBinary(method.input, message),
      decode: (bytes: Uint8Array) => fromBinary(method.output, bytes),
    };
    return await openStream(bypass ? this.#bypass : this.#members, { ...request, isUrgent: owesAnswer }, (link) => {
      const headers = headersOf({ ...request, endpoint: link.endpoint });
      environment?.sending(link.channel.socket, request.path);
      const open = (listener: ResponseListener) => link.channel.stream(headers, listener, { owesAnswer });
      return { stream: new CallStream(codec, open, this.#streamFailures), link };
    });
  }

  async #authenticate({ user: name, password }: Credentials): Promise<string> {
    const { authenticate } = Auth.method;
    const message = toBinary(authenticate.input, create(authenticate.input, { name, password }));
    const request = this.#requestOf(pathOf(authenticate), message, { kind: "read" });
    return fromBinary(authenticate.output, await sendWithRetries(this.#members, request)).token;
  }

  #requestOf(path: string, message: Uint8Array, options: RequestOptions): Request {
    const nowMs = performance.now();
    const deadlineMs = nowMs + (options.timeoutMs ?? this.requestTimeoutMs);
    return {
      path,
      message,
      kind: options.kind,
      requireLeader: options.requireLeader ?? true,
      metadata: options.metadata,
      dialDeadlineMs: Math.min(deadlineMs, nowMs + this.#dialTimeoutMs),
      deadlineMs,
      signal: options.signal,
      onUnknown: options.onUnknown,
      closed: this.#end.signal,
    };
  }
}

/** A simulated cluster has neither TLS nor users. */
function redirected(options: ConnectionOptions): ConnectionOptions {
  const redirection = environment?.redirection();
  return redirection ? { ...options, tls: undefined, credentials: undefined, ...redirection } : options;
}

function networkFor(endpoints: readonly Endpoint[], { dialer, tls }: ConnectionOptions): Network {
  if (dialer === undefined) {
    return tcpNetwork(endpoints.some(({ isSecure }) => isSecure) ? new TlsConnector(tls ?? {}) : undefined);
  }
  if (tls !== undefined) throw new TypeError("the options dialer and tls exclude each other: a dialer replaces TLS");
  return dialerNetwork(dialer);
}

/** Throws TypeError for a string in the place of bytes, which the encoder would report as an invalid number. */
function checkRequest(method: DescMethodUnary, request: object): void {
  checkValue("connection.unary", "the method", method, UNARY_METHOD);
  checkValue("connection.unary", "the request", request, is.object);
  for (const { scalar, localName } of method.input.fields) {
    if (scalar !== ScalarType.BYTES || typeof Reflect.get(request, localName) !== "string") continue;
    throw new TypeError(`connection.unary: ${localName} must be bytes; convert the string with Buffer.from()`);
  }
}

/** gRPC's name of a method. */
function pathOf(method: { readonly name: string; readonly parent: { readonly typeName: string } }): string {
  return `/${method.parent.typeName}/${method.name}`;
}

/** Sets `call`. Calls that wait for one sign-in or connection fail with one error, so all but the first get a copy. */
function namedAfter(error: RpcError, call: string): RpcError {
  if (error.call === undefined) return Object.assign(error, { call });
  const copy = Object.assign(new RpcError(error.code, error.message), error, { call });
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(error));
}

/** `Put "greeting"`. */
function nameOf(path: string, key: Uint8Array | undefined): string {
  const method = path.slice(path.lastIndexOf("/") + 1);
  return key === undefined ? method : `${method} ${JSON.stringify(Buffer.from(key).toString())}`;
}

/** Whether the answer needs a leader. Maintenance calls and serializable reads are answered locally. */
function needsLeader(method: DescMethodUnary, request: object): boolean {
  if (method.parent.typeName === "etcdserverpb.Maintenance") return false;
  return !("serializable" in request && request.serializable === true);
}
