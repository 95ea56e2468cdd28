// A logical connection to a cluster. It authenticates, and sends unary calls and streams to the currently selected
// member.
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
import { assert } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import { Auth, Maintenance } from "../../protocol/etcd/proto/index.ts";
import type { ResponseListener } from "../../protocol/http2/index.ts";
import { checkOptions, checkValue, is, isObject, isOn, type OptionRules, rule } from "../arguments.ts";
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
import type { Background } from "../within.ts";
import { CallLimiter, type CallSlot, isLimited, QUEUE_OPTIONS } from "./call-limiter.ts";
import { type Cleanup, type CleanupId, CleanupRetries } from "./cleanup-retries.ts";
import { type CallOptions, Connection } from "./connection.ts";
import { type ClientOptions, type ConnectionOptions, connectionOptionsOf, msOf } from "./connection-options.ts";
import { Deadline } from "./deadline.ts";
import { isSameTarget, type MemberLink } from "./dial.ts";
import { FeatureSupport } from "./feature-support.ts";
import { LeaseIds } from "./lease-ids.ts";
import { dialerNetwork, type Network, tcpNetwork } from "./network.ts";
import { PAGE_SIZES, type PageSizes } from "./page-sizes.ts";
import { PickFirst } from "./pick-first.ts";
import { isRelease, ReleaseOrder } from "./release-order.ts";
import { openStream, type Request, sendWithRetries } from "./request.ts";
import { headersOf } from "./request-headers.ts";
import { LOGIN_TIMEOUT, SignIn, type Token } from "./sign-in.ts";
import { type CallTrace, traced } from "./tracing.ts";
import { UnsentWrites } from "./unsent-writes.ts";

export type RequestOptions = CallOptions &
  Pick<Request, "onUnknown" | "onSent" | "onMemberLeft" | "isBackground" | "trace"> & {
    /** Only serves to identify the call in errors. */
    readonly key?: Uint8Array | undefined;
  };

type Login = NonNullable<ConnectionOptions["credentials"]>;

/** `ClusterConnection.duplex` and `ClusterConnection.answers` describe these options. */
interface StreamOptions extends Omit<CallOptions, "kind"> {
  readonly owesAnswer?: boolean | undefined;
  readonly bypass?: boolean | undefined;
  readonly isDownload?: boolean | undefined;
}

/**
 * The subset of MemberLink that callers of `duplex` pass back to `moveOn` and `versionOf`. It is narrow so that
 * applications' types don't depend on the rest of Channel.
 */
interface StreamLink extends Omit<MemberLink, "channel"> {
  readonly channel: { readonly canOpen: boolean; call(...args: Parameters<Channel["call"]>): void };
}

const CALL_OPTIONS: OptionRules<CallOptions> = {
  kind: is.oneOf("read", "idempotent write", "write"),
  timeoutMs: is.milliseconds,
  requireLeader: is.flag,
  metadata: is.object,
  signal: is.signal,
  releaseOwner: { ...is.anything, isInternal: true },
  ...QUEUE_OPTIONS,
};
const UNARY_METHOD = rule(
  "a unary method, such as KV.method.range",
  (value) => isObject(value) && Reflect.get(value, "methodKind") === "unary",
);

const CLEANUP_RETRY: RequestOptions = { kind: "idempotent write", skipsQueue: true, isBackground: true };

const DIAL_TIMEOUT_MS = 2000;
const REQUEST_TIMEOUT_MS = 10_000;
const KEEP_ALIVE_TIME_MS = 300;
const KEEP_ALIVE_TIMEOUT_MS = 500;
/**
 * The version assumed for a member that denies the Status RPC. etcd 3.5.28 restricted that RPC to root, and 3.5.32
 * opened it to all users again.
 */
const STATUS_DENIED_VERSION = "3.5.28";

/** Returns a client's connection with the members that applications do not see. */
export function connectionOf({ connection }: { readonly connection: Connection }): ClusterConnection {
  assert(connection instanceof ClusterConnection, "a client's connection is the one that it created");
  return connection;
}

/** The implementation of Connection. Its other members are for the client library, the CLI and the simulator. */
export class ClusterConnection extends Connection {
  /** Selects the member that receives calls, and owns the HTTP/2 connections ("links") to it. */
  readonly #members: PickFirst;
  /** A second connection, opened on first use, for urgent streams that must not wait behind calls on `#members`. */
  readonly #secondConnection: PickFirst;
  /** A third connection, opened on first use, for `#retries`. It does not keep the process alive. */
  readonly #background: PickFirst;
  readonly #dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** The time after which a response is overdue. It is set by the `dialKeepAliveTimeMs` option. */
  readonly lateAfterMs: number;
  /** See `ConnectionOptions.holderName`. */
  readonly holderName: string | undefined;
  /** The simulation to whose cluster this connection is redirected, or undefined if it is not redirected. */
  readonly simulatedIn: Environment | undefined;
  readonly #end = new AbortController();
  /** Shared by all calls, leases and watchers of this connection. */
  readonly limiters = {
    calls: new CallLimiter(this.#end.signal),
    renewals: new ConcurrencyLimiter(CONCURRENCY_LIMITS),
    watches: new ConcurrencyLimiter(CONCURRENCY_LIMITS),
  };
  /** The writes that a release must wait for. */
  readonly unsentWrites = new UnsentWrites();
  readonly #releases = new ReleaseOrder(this);
  /** The timers that this connection's watchers share for their progress requests. */
  readonly intervals = new SharedIntervals();
  readonly leaseIds = new LeaseIds();
  /** Tracks whether the cluster supports puts with a TTL. */
  readonly keyLeases = new FeatureSupport();
  /**
   * Tracks whether the cluster supports barrable leases, which `lock` and `once` use. Such a lease is granted
   * by the put that uses it. Revoking it can bar (block) its id, so that a delayed put cannot grant it again.
   */
  readonly barrableLeases = new FeatureSupport();
  /** Chooses the id of the lease of each lock and election. Default: the next of `leaseIds`. */
  lockLeaseId: (() => bigint) | undefined;
  pageSizes: PageSizes = PAGE_SIZES;
  /** Delivers stream errors in batches, so that losing thousands of streams does not block the event loop. */
  readonly #streamFailures = new SpreadQueue();
  readonly #signIn: SignIn | undefined;
  /** Separate from `#signIn`, because the process must stay alive while an ordinary call waits for a token. */
  readonly #backgroundSignIn: SignIn | undefined;
  /** Why the latest attempt of any call has failed, unless a leader has responded since. */
  #obstacle: RpcError | undefined;
  readonly #onObstacle = (error: RpcError | undefined): void => {
    this.#obstacle = error;
  };
  /** Each function encodes a request that `close` sends (see `atClose`). */
  readonly #cleanups = new Set<() => Cleanup>();
  readonly #retries = new CleanupRetries(
    ({ path, message }, signal) => this.request(path, message, { ...CLEANUP_RETRY, signal }),
    this.#end.signal,
  );
  readonly #versions = new WeakMap<StreamLink["channel"], Promise<string | undefined>>();

  /**
   * Creates a connection, which does not dial until the first call. Throws EndpointError for an invalid endpoint, and
   * TlsOptionsError for unusable certificates.
   */
  constructor(given: ClientOptions | ClientOptions["endpoints"]) {
    super();
    const requested = connectionOptionsOf(given);
    const options = redirected(requested);
    const isRedirected = options !== requested;
    this.simulatedIn = isRedirected ? environment : undefined;
    const endpoints = options.endpoints.map((text) => endpointOf(text, { hasTls: options.tls !== undefined }));
    this.#dialTimeoutMs = options.dialTimeoutMs ?? DIAL_TIMEOUT_MS;
    this.requestTimeoutMs = options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
    const { credentials } = options;
    this.#signIn = credentials && new SignIn(() => this.#authenticate(credentials, { isBackground: false }));
    this.#backgroundSignIn = credentials && new SignIn(() => this.#authenticate(credentials, { isBackground: true }));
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
    this.#secondConnection = new PickFirst(dialing);
    this.#background = new PickFirst({ ...dialing, isBackground: true });
  }

  /** Returns the current auth token, authenticating if necessary. Returns undefined without credentials. */
  token(): Token | undefined {
    return this.#signIn?.current();
  }

  /**
   * Returns whether `error` means that `token` (default: the current token) is invalid. If so, the token is
   * discarded and the next call authenticates again, unless another call has already replaced the token.
   */
  discardTokenIfRejected(error: unknown, token?: Token): boolean {
    return this.#signIn?.discardTokenIfRejected(error, token) === true;
  }

  get ended(): AbortSignal {
    return this.#end.signal;
  }

  close(): void {
    this.#end.abort();
    this.limiters.calls.close();
    const cleanups = [
      ...Array.from(this.#cleanups, (encode) => encode()),
      ...this.#releases.pending,
      ...this.#retries.pending,
    ];
    const metadata = this.#signIn?.lastMetadata;
    this.#members.close(cleanups.map(({ path, message }) => ({ path, message, metadata })));
    this.#cleanups.clear();
    this.#secondConnection.close([]);
    this.#background.close([]);
  }

  /**
   * Closes the connection because its only member has failed. Calls then reject with an error that includes
   * the message of `cause`, and watches throw instead of ending normally.
   */
  fail(cause: Error): void {
    this.#end.abort(new RpcError("cancelled", `the client is closed: ${cause.message}`));
    this.close();
  }

  /**
   * Registers a request for `close()` to send, to remove state that would block other clients, such as a key
   * in a lock's queue. Returns the function that unregisters it.
   */
  atClose<I extends DescMessage>(method: DescMethodUnary<I, DescMessage>, request: MessageInitShape<I>): () => void {
    const cleanup = (): Cleanup => cleanupOf(method, request);
    this.#cleanups.add(cleanup);
    return () => void this.#cleanups.delete(cleanup);
  }

  /**
   * Retries a failed cleanup request in the background (see cleanup-retries.ts). If it is still pending when
   * the client is closed, `close()` sends it.
   */
  retryCleanup<I extends DescMessage>(
    id: CleanupId,
    method: DescMethodUnary<I, DescMessage>,
    request: MessageInitShape<I>,
  ): void {
    this.#retries.add(id, cleanupOf(method, request));
  }

  /** Stops the retries that `retryCleanup` has started for `id`, if there are any. */
  stopRetryingCleanup(id: CleanupId): void {
    this.#retries.cancel(id);
  }

  async unary<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    options: CallOptions = { kind: "write" },
  ): Promise<MessageShape<O>> {
    checkRequest(method, request);
    checkOptions("connection.unary", options, CALL_OPTIONS);
    const message = toBinary(method.input, create(method.input, request));
    const requireLeader = isOn(options.requireLeader ?? needsLeader(method, request));
    const key = "key" in request && types.isUint8Array(request.key) ? request.key : undefined;
    // JavaScript callers may omit `kind`. Assume a write, which is never sent again if its outcome is unknown.
    const call = { ...options, kind: options.kind ?? "write", timeoutMs: msOf(options.timeoutMs), requireLeader, key };
    const path = pathOf(method);
    try {
      return fromBinary(method.output, await this.#releases.send({ path, message, options: call }));
    } catch (error) {
      const label = describeCall(path, key);
      throw error instanceof RpcError && error.call !== label ? labelWithCall(error, label) : error;
    }
  }

  /**
   * Like `unary`, but takes the method's path ("/package.Service/Method") and an encoded request, and
   * resolves with the encoded response.
   */
  request(path: string, message: Uint8Array, options: RequestOptions): Promise<Uint8Array> {
    return traced(path, (trace) => this.#request(path, message, options, trace));
  }

  async #request(path: string, message: Uint8Array, options: RequestOptions, trace?: CallTrace): Promise<Uint8Array> {
    const deadline = options.deadline ?? new Deadline(this, options.timeoutMs);
    const { calls } = this.limiters;
    let slot: CallSlot | undefined;
    let failure: RpcError | undefined;
    const delaysReleases = options.kind !== "read" && !options.isBackground && !isRelease(path);
    // A caller that passes `onSent` has registered the write already.
    const onSent = options.onSent ?? (delaysReleases ? this.unsentWrites.add() : undefined);
    try {
      if (isLimited(path, options))
        slot = calls.tryAcquire(message.length, options) ?? (await calls.enqueue(message.length, options, deadline));
      // If the token is rejected, `withToken` calls this again. `earlier` is then the error of a previous attempt that
      // may have been applied, if there was one.
      const call = (metadata: CallOptions["metadata"], earlier?: IndeterminateError) =>
        this.#send(this.#requestOf(path, message, { ...options, metadata, deadline, onSent, trace }), earlier);
      const signIn = options.isBackground ? this.#backgroundSignIn : this.#signIn;
      if (!signIn) return await call(options.metadata);
      return await signIn.withToken({ ...options, deadline }, call);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      failure = labelWithCall(this.#withObstacle(error), describeCall(path, options.key));
      Error.captureStackTrace(failure); // it may have been created in a timer, far from the application's code
      throw failure;
    } finally {
      onSent?.();
      if (slot !== undefined) calls.release(slot, failure);
    }
  }

  /**
   * Opens a bidirectional stream to the current member. If it fails, pass the returned `endpoint` to
   * `moveOn`.
   *
   * Set `owesAnswer` if the member must respond as promptly as to a unary call; the client switches members if it does
   * not. Such a stream also has priority while it waits for a connection. Set `bypass` to use the second connection,
   * which carries no unary calls.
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

  /**
   * Sends a server-streaming request to the current member, and returns the stream of responses. Set
   * `isDownload` if the stream cannot resume on another member. It then survives a short pause of the current member.
   */
  async answers<I extends DescMessage, O extends DescMessage>(
    method: DescMethodServerStreaming<I, O>,
    request: MessageInitShape<I>,
    options: Pick<CallOptions, "signal" | "metadata" | "requireLeader"> & { readonly isDownload?: boolean } = {},
  ): Promise<CallStream<MessageShape<I>, MessageShape<O>>> {
    const { stream } = await this.#stream(method, { requireLeader: false, ...options });
    stream.end(create(method.input, request));
    return stream;
  }

  /**
   * Returns the etcd version of the member behind `link`, or undefined if it cannot be determined. A known
   * version is cached per HTTP/2 connection.
   */
  versionOf(link: StreamLink): Promise<string | undefined> {
    const known = this.#versions.get(link.channel);
    if (known !== undefined) return known;
    // A failure, such as a response that cannot be decoded, leaves the version unknown.
    const version = this.#fetchVersion(link).catch(() => undefined);
    this.#versions.set(link.channel, version);
    void version.then((text) => {
      // Don't cache a failure: the next request may succeed, for example with a new token.
      if (text === undefined) this.#versions.delete(link.channel);
    });
    return version;
  }

  async #fetchVersion(link: StreamLink): Promise<string | undefined> {
    const { status } = Maintenance.method;
    const token = this.token(); // the token that `metadata` will contain
    const metadata = await this.#signIn?.metadata({ deadline: new Deadline(this) });
    const request = this.#requestOf(pathOf(status), new Uint8Array(0), {
      kind: "read",
      requireLeader: false,
      metadata,
    });
    const ask = ({ channel, endpoint }: StreamLink): Promise<CallOutcome> =>
      new Promise((finished) => {
        // A movable call fails as soon as the member is found to be unresponsive.
        channel.call(headersOf({ ...request, endpoint }), request.message, { isMovable: true, finished });
      });
    // `link` may not accept another stream: watchers can use all its streams, or keep it open after a GOAWAY. In that
    // case, send the request on another connection, provided that it leads to the same address.
    const askOther = (other: MemberLink) => (isSameTarget(other, link) ? ask(other) : undefined);
    const outcome = await (link.channel.canOpen ? ask(link) : openStream(this.#members, request, askOther));
    if (outcome === undefined) return undefined; // the other connection leads to a different address
    if (types.isUint8Array(outcome)) return fromBinary(status.output, outcome).version;
    const refusal = rpcErrorOf(outcome);
    this.discardTokenIfRejected(refusal, token);
    return refusal.code === "permission-denied" ? STATUS_DENIED_VERSION : undefined;
  }

  /** Switches away from a member that failed, unless that has happened already. */
  moveOn(endpoint: StreamLink): void {
    this.#members.leave(endpoint);
    this.#secondConnection.leave(endpoint);
  }

  async #stream<I extends DescMessage, O extends DescMessage>(
    method: DescMethodBiDiStreaming<I, O> | DescMethodServerStreaming<I, O>,
    { owesAnswer = false, isDownload = false, bypass: useSecondConnection = false, ...options }: StreamOptions,
  ): Promise<{ readonly stream: CallStream<MessageShape<I>, MessageShape<O>>; readonly link: MemberLink }> {
    const deadline = new Deadline(this, options.timeoutMs);
    const metadata = (await this.#signIn?.metadata({ ...options, deadline })) ?? options.metadata;
    // Opening a stream sends only headers, so it has no message and counts as a read.
    const request = this.#requestOf(pathOf(method), new Uint8Array(0), {
      ...options,
      metadata,
      deadline,
      kind: "read",
    });
    const codec = {
      encode: (message: MessageShape<I>) => toBinary(method.input, message),
      decode: (bytes: Uint8Array) => fromBinary(method.output, bytes),
    };
    const members = useSecondConnection ? this.#secondConnection : this.#members;
    return await openStream(members, { ...request, isUrgent: owesAnswer }, (link) => {
      const headers = headersOf({ ...request, endpoint: link.endpoint });
      environment?.sending(link.channel.socket, request.path);
      const open = (listener: ResponseListener) => link.channel.stream(headers, listener, { owesAnswer, isDownload });
      return { stream: new CallStream(codec, open, this.#streamFailures), link };
    });
  }

  async #authenticate({ user: name, password }: Login, { isBackground }: Background): Promise<string> {
    const { authenticate } = Auth.method;
    const message = toBinary(authenticate.input, create(authenticate.input, { name, password }));
    const request = this.#requestOf(pathOf(authenticate), message, { kind: "read", isBackground });
    return fromBinary(authenticate.output, await this.#send(request)).token;
  }

  /** Adds the last known obstacle to an error that has no reason of its own. An abort is often a timeout. */
  #withObstacle(error: RpcError): RpcError {
    const lacksReason = error.code === "cancelled" || error.message === LOGIN_TIMEOUT;
    if (!lacksReason || this.#obstacle === undefined || this.ended.aborted) return error;
    return copyOf(error, `${error.message}; the client's last attempt failed with: ${this.#obstacle.message}`);
  }

  #send(request: Request, earlier?: IndeterminateError): Promise<Uint8Array> {
    return sendWithRetries(request.isBackground ? this.#background : this.#members, request, earlier);
  }

  #requestOf(path: string, message: Uint8Array, options: RequestOptions): Request {
    const { deadline = new Deadline(this) } = options;
    // While a release waited for earlier writes, they were dialing for it.
    const dialedMs = isRelease(path) ? Math.min(deadline.elapsedMs, this.#members.unreachableForMs) : 0;
    const dialMs = Math.max(0, this.#dialTimeoutMs - dialedMs);
    return {
      path,
      message,
      kind: options.kind,
      requireLeader: options.requireLeader ?? true,
      metadata: options.metadata,
      dialDeadlineMs: Math.min(deadline.timeMs, performance.now() + dialMs),
      deadline,
      trace: options.trace,
      signal: options.signal,
      onUnknown: options.onUnknown,
      onSent: options.onSent,
      onMemberLeft: options.onMemberLeft ?? options.onSent,
      onNoLeader: this.limiters.calls.markStuck,
      onObstacle: this.#onObstacle,
      isBackground: options.isBackground,
      closed: this.#end.signal,
    };
  }
}

/**
 * Inside a simulation, returns options for the simulated cluster, which has neither TLS nor authentication. Otherwise
 * returns `options` itself.
 */
function redirected(options: ConnectionOptions): ConnectionOptions {
  const redirection = environment?.redirection();
  return redirection ? { ...options, tls: undefined, credentials: undefined, ...redirection } : options;
}

function networkFor(endpoints: readonly Endpoint[], { dialer, tls }: ConnectionOptions): Network {
  if (dialer === undefined) {
    const needsTls = endpoints.some(({ isSecure }) => isSecure);
    if (tls !== undefined && !needsTls)
      throw new TypeError("new Client: tls is set, but every endpoint begins with http://; use https://, or omit tls");
    return tcpNetwork(needsTls ? new TlsConnector(tls ?? {}) : undefined);
  }
  if (tls !== undefined)
    throw new TypeError("the dialer and tls options are mutually exclusive: a dialer replaces TLS");
  return dialerNetwork(dialer);
}

/**
 * Validates the arguments of `unary`, and throws TypeError if they are invalid. A string in a bytes field is caught
 * here because the protobuf encoder would misreport it as an invalid number.
 */
function checkRequest(method: DescMethodUnary, request: object): void {
  checkValue("connection.unary", "the method", method, UNARY_METHOD);
  checkValue("connection.unary", "the request", request, is.object);
  for (const { scalar, localName } of method.input.fields) {
    if (scalar !== ScalarType.BYTES || typeof Reflect.get(request, localName) !== "string") continue;
    throw new TypeError(`connection.unary: ${localName} must be bytes; convert the string with Buffer.from()`);
  }
}

function cleanupOf<I extends DescMessage>(
  method: DescMethodUnary<I, DescMessage>,
  request: MessageInitShape<I>,
): Cleanup {
  return { path: pathOf(method), message: toBinary(method.input, create(method.input, request)) };
}

/** Returns the gRPC path of a method: "/package.Service/Method". */
function pathOf(method: { readonly name: string; readonly parent: { readonly typeName: string } }): string {
  return `/${method.parent.typeName}/${method.name}`;
}

/**
 * Records in `error.call` which call failed. Calls that wait for the same authentication or connection attempt share
 * one error object, so an error that is already labelled is copied.
 */
function labelWithCall(error: RpcError, call: string): RpcError {
  return Object.assign(error.call === undefined ? error : copyOf(error, error.message), { call });
}

/** Copies an error, and preserves its subclass, such as UnreachableError. */
function copyOf(error: RpcError, message: string): RpcError {
  return Object.setPrototypeOf(Object.assign(new RpcError(error.code, message), error), Object.getPrototypeOf(error));
}

/** Describes a call by its method and key, for example `Put "greeting"`. */
function describeCall(path: string, key: Uint8Array | undefined): string {
  const method = path.slice(path.lastIndexOf("/") + 1);
  return key === undefined ? method : `${method} ${JSON.stringify(Buffer.from(key).toString())}`;
}

/** Whether the request needs a leader. Members serve maintenance calls and serializable reads locally. */
function needsLeader(method: DescMethodUnary, request: object): boolean {
  if (method.parent.typeName === "etcdserverpb.Maintenance") return false;
  const isSerializable = "serializable" in request && request.serializable === true;
  return !isSerializable;
}
